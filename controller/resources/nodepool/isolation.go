package nodepool

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// addIsolation records whether a node has the pool's isolation settings, and what it cannot enforce.
func (t *statusBuilder) addIsolation(node string, sent *agentpb.IsolationRules, s *agentpb.StatusReply) {
	want := inventory.PoolIsolation(t.p)
	if want == nil {
		return
	}

	// Grades depend on the node's pods, and the kill switch turns throttling off.
	want.Grades = sent.GetGrades()
	want.Throttle = want.GetThrottle() && sent.GetThrottle()
	if proto.Equal(want, sent) && s.GetIsolationPool() == t.p.Name {
		t.isolated++
	}

	for _, in := range s.GetInstances() {
		for _, problem := range in.GetIsolation().GetUnenforced() {
			t.unenforced = append(t.unenforced, fmt.Sprintf("%s/%s on %q: %s", in.GetNamespace(), in.GetPod(), node, problem))
		}
	}
}

// concludeIsolation sets the Isolated condition, and reports whether a node has yet to apply the settings.
func (t *statusBuilder) concludeIsolation() (pending bool) {
	st := &t.p.Status
	if t.p.Spec.Isolation == nil {
		meta.RemoveStatusCondition(&st.Conditions, v1alpha1.ConditionIsolated)
		return false
	}

	status := metav1.ConditionFalse
	reason := "NotInForce"
	message := fmt.Sprintf("the agents on %d of %d nodes have applied spec.isolation", t.isolated, st.Nodes)
	pending = t.isolated < st.Nodes
	switch {
	case len(t.unenforced) > 0:
		reason = "NotEnforced"
		message = message + ", except: " + strings.Join(kube.ClipList(t.unenforced, 8), "; ")
	case pending:
		message += "; if this lasts, check the Applied condition"
	default:
		status = metav1.ConditionTrue
		reason = "Enforced"
	}

	meta.SetStatusCondition(&st.Conditions,
		kube.Condition(v1alpha1.ConditionIsolated, status, t.p.Generation, reason, kube.Clip(message)))
	return pending
}
