package integration

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestPoolSuggestsMoveCandidates(t *testing.T) {
	w := newWorld(t)
	pooled(w)
	w.measured("core", 9500, 2500)
	w.tellNodes()
	in := w.agents.nodes["n0"].reply.Instances[0]
	in.Resources = &agentpb.Resources{CpuMillicores: 3000, MemoryLimitBytes: 1 << 30}
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolBelowYellow, metav1.ConditionFalse, "AboveYellow",
		`"n0": no other node`)
	w.addSpare("spare") // n1 has another member of the shard
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolBelowYellow, metav1.ConditionFalse, "AboveYellow",
		`"n0": db/pg-0 could run on "spare"`)
	w.measured("core", 2500, 2500)
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolBelowYellow, metav1.ConditionTrue, "BelowYellow")
}
