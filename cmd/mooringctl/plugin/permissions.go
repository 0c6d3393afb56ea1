package plugin

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// authorizerDenial matches the message of the API server's authorizer. Admission policies and quotas also answer with
// Forbidden, but give their own reason, which no role of Mooring resolves.
var authorizerDenial = regexp.MustCompile(`cannot \w+ resource "[^"]+"(?: in API group "[^"]*" in the namespace "([^"]+)")?`)

// permissionHint returns a suffix that names the role with the missing permission, or "" if no known role has it.
func (c *Client) permissionHint(err error) string {
	var status apierrors.APIStatus
	denial := authorizerDenial.FindStringSubmatch(err.Error())
	// A proxied request loses the message.
	if denial == nil && !apierrors.IsUnexpectedServerError(err) || !errors.As(err, &status) || status.Status().Details == nil {
		return ""
	}

	d := status.Status().Details
	namespace := ""
	if denial != nil {
		namespace = denial[1]
	}

	is := func(resources ...string) bool { return slices.Contains(resources, d.Kind) }
	role := "mooring-view"
	where := "a RoleBinding in the databases' namespace"
	if is("mooringconfigs", "nodepools") {
		where = "a ClusterRoleBinding"
	} else if c.AllNamespaces {
		where = "a ClusterRoleBinding, or use -n and a RoleBinding in that namespace"
	}

	switch {
	case is("pods", "pods/proxy", "daemonsets", "leases", "secrets") && (namespace == "" || namespace == c.SystemNamespace):
		role = "mooring-doctor"
		where = "a RoleBinding in " + c.SystemNamespace + c.NamespaceHint()
	case is("pods", "events", "configmaps"):
		role = "view"
	case d.Group != v1alpha1.GroupName:
		return ""
	case !c.Writing:
	case c.Approving:
		role = "mooring-approver"
	case is("mooringconfigs"):
		role = "mooring-halt"
	case is("chaosexperiments", "chaosworkflows", "chaosschedules"):
		role = "mooring-chaos"
	default:
		role = "mooring-operator"
	}
	return fmt.Sprintf("; to get this permission, bind the ClusterRole %s with %s", role, where)
}
