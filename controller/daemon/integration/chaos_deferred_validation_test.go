package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

func TestInvalidPlannedExperimentIsRejectedEarly(t *testing.T) {
	unable := func(nodes ...string) func(*world) {
		return func(w *world) {
			for _, n := range nodes {
				w.agents.nodes[n].reply.Capabilities = []*agentpb.Capability{{Name: "freeze", Detail: "no freezer here"}}
			}
		}
	}
	for name, c := range map[string]struct {
		edit func(*world)
		says string // empty where it is taken
	}{
		"no rule allows it": {func(w *world) {
			w.configured(v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Faults: []string{"networkDelay"}}}})
		}, "no rule in spec.chaos.allow of MooringConfig allows freeze"},
		"it lasts too long for the cluster": {func(w *world) {
			most := crdtypes.Duration("30s")
			w.configured(v1alpha1.ChaosConfig{MaxDuration: &most})
		}, "exceeds spec.chaos.maxDuration of MooringConfig"},
		"no node can do it": {unable("n0", "n1", "n2"), "no freezer here"},
		"one node can":      {unable("n0", "n1"), ""},
		"one does not answer": {func(w *world) {
			unable("n0", "n1")(w)
			w.agents.nodes["n2"].err = &fleet.Error{Node: "n2", Reason: fleet.Unreachable}
		}, ""},
		"none begins now": {func(w *world) { w.configured(v1alpha1.ChaosConfig{Halt: true}) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c.edit(w)
			w.drills()
			s, _, _ := w.drill()
			w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
			for _, r := range []*admissionv1.AdmissionResponse{w.ask(s, nil), w.ask(w.payday(), nil)} {
				require.Equal(t, c.says == "", r.Allowed, "%v", r.Result)
				require.Empty(t, r.Warnings)
				if c.says != "" {
					require.Contains(t, r.Result.Message, c.says)
				}
			}

			if c.says != "" {
				o, _ := w.march()
				requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
					"not started: ", c.says)
				require.Empty(t, w.born())
			}
		})
	}
}
