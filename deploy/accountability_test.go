package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
)

func TestTheChartRecordsUsersByDefault(t *testing.T) {
	defaults, err := common.ReadValuesFile("helm/mooring/values.yaml")
	require.NoError(t, err)
	all, err := chart(t, "mooring-system", defaults)
	require.NoError(t, err)
	requireSameObjects(t, overlay(t, "../components/record-users"), all)
	const name = "ValidatingWebhookConfiguration mooring-users"
	for _, w := range find[*admissionregistrationv1.ValidatingWebhookConfiguration](t, all, name).Webhooks {
		require.Equal(t, admissionregistrationv1.Ignore, *w.FailurePolicy, "a halt must not depend on the controller")
		require.EqualValues(t, 2, *w.TimeoutSeconds)
	}

	const mutating = "MutatingWebhookConfiguration mooring-users"
	w := find[*admissionregistrationv1.MutatingWebhookConfiguration](t, all, mutating).Webhooks[0]
	require.Equal(t, admissionregistrationv1.Ignore, *w.FailurePolicy)
	require.EqualValues(t, 2, *w.TimeoutSeconds)
}

func TestSecureMetricsAreTheSameInChartAndComponent(t *testing.T) {
	enabled := map[string]any{"enabled": true}
	all, err := chart(t, "mooring-system",
		map[string]any{"secureMetrics": true, "serviceMonitor": enabled, "prometheusRule": enabled})
	require.NoError(t, err)
	requireSameObjects(t, overlay(t, "../components/monitoring, ../components/secure-metrics"), all)
}

func TestARequestWritesOnlyItsOwnName(t *testing.T) {
	const none = "metadata: {}"
	named := func(pair string) string { return "metadata: {annotations: {a: b, users.mooring.dev/" + pair + "}}" }
	for _, test := range []struct {
		old, now string
		want     bool
	}{
		{"", none, true},
		{"", named("created: mallory"), true},
		{"", named("created: bob"), false},
		{none, named("created: mallory"), false},
		{named("created: bob"), named("created: mallory"), false},
		{named("created: bob"), named("created: bob"), true},
		{named("created: bob"), none, true},
		{none, named(`groups: "mallory\ndev\nall"`), true},
		{none, named(`groups: "mallory\ndev\nadmins"`), false},
		{none, named(`groups: "bob\ndev\nall"`), false},
		{none, named("approved.1: mallory"), true},
		{none, named("approved.1: bob"), false},
		{named("approved.1: bob"), named("approved.3: bob"), false},
	} {
		require.Equal(t, test.want, allows(t, "mooring-users", "", test.old, test.now), test)
	}
}

func TestApproversApproveButDoNotWiden(t *testing.T) {
	const approver = "approve chaosworkflows/"
	spec := func(fields string) string { return "metadata: {namespace: shop}, spec: {" + fields + "}" }
	require.True(t, allows(t, "mooring-drills", approver, spec("steps: []"), spec("steps: [], approved: [a]")))
	require.False(t, allows(t, "mooring-drills", approver, "", spec("steps: []")))
	require.False(t, allows(t, "mooring-drills", approver, spec("schedule: a"), spec("schedule: b")))
	for _, wide := range []string{"ignoreWindows: true", "onFailure: Continue"} {
		require.False(t, allows(t, "mooring-approvers", approver, spec(""), spec(wide)))
		require.True(t, allows(t, "mooring-approvers", "create chaosexperiments/", spec(""), spec(wide)))
		require.True(t, allows(t, "mooring-approvers", approver, spec(wide), spec(wide+", abort: true")))
		require.True(t, allows(t, "mooring-approvers", approver, spec(wide), spec("")))
	}
}
