package plugin

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestARoleIsSuggestedOnlyIfItHasTheMissingPermission(t *testing.T) {
	const policy = "ValidatingAdmissionPolicy 'mooring-faults' with binding 'mooring-faults' denied request: " +
		"podKill requires permission to delete pods in this namespace"
	for _, x := range []struct {
		resource, message string
		writing           bool
		end               string
	}{
		{"chaosexperiments.mooring.dev", policy, true, "delete pods in this namespace$"},
		{"chaosexperiments.mooring.dev", "exceeded quota: drills", true, "drills$"},
		{"chaosworkflows.mooring.dev", `cannot patch resource "chaosworkflows"`, true, "mooring-chaos with a RoleBinding"},
		{"nodepools.mooring.dev", `cannot list resource "nodepools"`, false, "mooring-view with a ClusterRoleBinding$"},
		{"mooringconfigs.mooring.dev", `cannot get resource "mooringconfigs"`, false, "mooring-view with a ClusterRoleBinding$"},
		{"pods", `cannot get resource "pods" in API group "" in the namespace "shop"`, false, "ClusterRole view with"},
		{"pods", `cannot get resource "pods/proxy" in API group "" in the namespace "ops"`, false, "mooring-doctor with .* ops$"},
		{"users", `cannot impersonate resource "users"`, false, `"users"$`},
	} {
		c := &Client{SystemNamespace: "ops", Writing: x.writing}
		err := apierrors.NewForbidden(schema.ParseGroupResource(x.resource), "", errors.New(x.message))
		require.Regexp(t, x.end, c.APIError("request", err).Error())
	}

	denied := apierrors.NewForbidden(schema.ParseGroupResource("chaosworkflows.mooring.dev"), "",
		errors.New(`cannot patch resource "chaosworkflows"`))
	require.ErrorContains(t, (&Client{Writing: true, Approving: true}).APIError("approve", denied), "ClusterRole mooring-approver with")

	proxied := apierrors.NewGenericServerResponse(403, "get", schema.GroupResource{Resource: "pods"}, "x", "unknown", 0, true)
	require.ErrorContains(t, (&Client{}).APIError("read metrics", proxied), "mooring-doctor")
}
