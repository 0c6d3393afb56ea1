package requester

import (
	"context"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// keyGroups has the name of the user who is responsible for an object, and then that user's groups, one on each line.
// The policy mooring-users lets a request write only its own. The name keeps one user from inheriting another's groups.
const keyGroups = kube.UserPrefix + "groups"

// maxGroupsBytes is well below the limit of an object's annotations.
const maxGroupsBytes = 32 << 10

// groupsValue returns the value of keyGroups, or "" if the groups cannot be stored.
func groupsValue(user string, groups []string) string {
	lines := append([]string{user}, groups...)
	value := strings.Join(lines, "\n")
	if len(groups) == 0 || len(value) > maxGroupsBytes || strings.Count(value, "\n") != len(groups) {
		return ""
	}
	return value
}

// needsGroups reports whether a request makes its user responsible for an object that can cause a node fault.
func (r *record) needsGroups(created, changed bool) bool {
	switch r.Kind {
	case "ChaosExperiment":
		f := &r.Spec.Fault
		return created && (f.NodeIsolate != nil || f.NodeRestart != nil || f.NodePowerOff != nil)
	case "ChaosWorkflow":
		return created
	}
	return r.Kind == "ChaosSchedule" && changed
}

// Responsible returns the user who requested an experiment or a workflow, also through a workflow or a schedule. The
// groups are those at the time of that request. The name is "" if the user is unknown.
func (reg *Registry) Responsible(ctx context.Context, o client.Object) (authenticationv1.UserInfo, error) {
	if !ownedByDrill(o) {
		return withGroups(person(reg.user(o, keyCreated)), o), nil
	}

	by := metav1.GetControllerOfNoCopy(o)
	var owner client.Object = &v1alpha1.ChaosWorkflow{}
	if by.Kind == "ChaosSchedule" {
		owner = &v1alpha1.ChaosSchedule{}
	}
	exists, err := reg.kube.Fetch(ctx, by.Kind, client.ObjectKey{Namespace: o.GetNamespace(), Name: by.Name}, owner)
	if !exists || owner.GetUID() != by.UID {
		return authenticationv1.UserInfo{}, err
	}

	s, scheduled := owner.(*v1alpha1.ChaosSchedule)
	if !scheduled {
		return reg.Responsible(ctx, owner)
	}
	reg.AttributeSchedule(s)
	return withGroups(s.Status.RequestedBy, s), nil
}

func withGroups(name string, o client.Object) authenticationv1.UserInfo {
	lines := strings.Split(o.GetAnnotations()[keyGroups], "\n")
	if name == "" || lines[0] != name {
		return authenticationv1.UserInfo{Username: name}
	}
	return authenticationv1.UserInfo{Username: name, Groups: lines[1:]}
}
