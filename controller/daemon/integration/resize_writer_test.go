package integration

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var ownerAPIs = map[string]string{
	"StatefulSet": "apps/v1", "InstanceSet": "workloads.kubeblocks.io/v1", "TiKV": "core.pingcap.com/v1alpha1",
	"OBServer": "oceanbase.oceanbase.com/v1alpha1", "VitessShard": "planetscale.com/v2", "Database": "example.com/v1",
}

func TestManualAndAutomaticResizesChooseTheSameWriter(t *testing.T) {
	for _, c := range []struct{ owner, settings, method, rejection string }{
		{"StatefulSet", "allowAgent: true", methodKubelet, ""},
		{"InstanceSet", "allowAgent: true", methodAgent, ""},
		{"OBServer", "allowAgent: true", methodAgent, ""},
		{"TiKV", "allowAgent: true", methodAgent, ""},
		{"VitessShard", "allowAgent: true", methodAgent, ""},
		{"Database", "allowAgent: true", methodAgent, ""},
		{"Database", "operatorReaction: Ignore", methodKubelet, ""},
		{"InstanceSet", "operatorReaction: Ignore, allowAgent: true", methodKubelet, ""},
		{"StatefulSet", "operatorReaction: Revert, allowAgent: true", methodAgent, ""},
		{"StatefulSet", "operatorReaction: Restart", "", "the policy declares that the operator"},
		{"Database", "operatorReaction: Fail", "", "fails to reconcile"},
		{"InstanceSet", "", "", "Set spec.resize.allowAgent"},
		{"TiKV", "", "", "TiDB Operator v2 fails to reconcile"},
		{"TiKV", "operatorReaction: Ignore", "", "TiDB Operator v2 fails to reconcile"},
	} {
		t.Run(c.owner+" "+c.settings, func(t *testing.T) {
			s := newScaling(t, "resize: {"+c.settings+"}")
			s.agents.nodes["n2"].reply.LimitsWriter = methodAgent // its feature gate is on
			s.ownPods(ownerAPIs[c.owner], c.owner)
			s.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.IgnoreOperator = c.owner == "TiKV" })
			manual := s.resizeAll()
			s.wantsCPU(state.DemandThrottled, 2000, 0)
			s.run(8)

			require.Equal(t, c.method == methodKubelet, len(s.kubelets.order) > 0, "whether a pod's spec has changed")
			if c.rejection != "" {
				requireResizeRejected(t, manual, "WouldRestart", c.rejection)
				require.Contains(t, s.row(0).CPU.Message, c.rejection)
				s.requireCPU(1000)
				return
			}
			s.requireCPU(2000)
			s.requireMemory(2048, 0)
			if c.method == methodAgent {
				require.Contains(t, manual.Status.Targets[0].Warning, "the request stays at memory 1Gi, so the scheduler")
				require.Contains(t, s.row(0).CPU.Warning, "the request stays at cpu 1,")
			}
		})
	}
}

func TestKubeletDoesNotOverwriteTheLimitsOfAnAgent(t *testing.T) {
	for _, allowed := range []bool{true, false} {
		s := newScaling(t, fmt.Sprintf("resize: {allowAgent: %t}", allowed))
		s.agents.nodes["n1"].reply.KubeletBypass.PodUids = []string{string(s.pod(1).UID)}
		s.newResize()
		z := s.resizeAll()
		if allowed {
			require.Equal(t, []string{"pg-2", "pg-0"}, s.kubelets.order)
			require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
		} else {
			requireResizeRejected(t, z, "SizedByAgent", "pg-1")
		}
	}
}

func TestOldKubeletWithTheFeatureGateWritesTheLimits(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.agents.nodes["n1"].reply.LimitsWriter = methodAgent
	w.newResize()
	require.Equal(t, methodKubelet, w.resizeAll().Status.Targets[0].Method)
}
