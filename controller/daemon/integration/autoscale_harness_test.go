package integration

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// scaling is a world whose policy autoscales.
type scaling struct {
	*world
	kubelets *kubelets
	// crashes replaces the controller after an error.
	crashes bool
}

func newScaling(t *testing.T, specs ...string) *scaling {
	s := &scaling{world: newWorld(t)}
	s.kubelets = newKubelets(s.world)
	s.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		h, err := past(time.Time{}, time.Time{})(node, r)
		for _, step := range h.Steps {
			step.Waits["throttled"] = durationpb.New(0)
		}
		return h, err
	}
	s.events.Events = make(chan string, 4096)
	for i := range 3 {
		steady := demand(state.DemandSteady, 0)
		s.instance(i).Autoscale = &agentpb.Autoscale{Cpu: steady, Memory: steady, Volume: steady}
	}

	s.configure("autoscale: {mode: Auto, cpu: {min: 500m, max: 4}, memory: {min: 1Gi, max: 4Gi}}")
	for _, spec := range specs {
		s.configure(spec)
	}
	return s
}

func demand(reason state.DemandReason, wanted int64) *agentpb.Demand {
	return &agentpb.Demand{Wanted: wanted, Reason: string(reason), Evidence: "measured"}
}

// configure merges YAML into the policy's spec.
func (s *scaling) configure(spec string) {
	p := s.policyObject()
	require.NoError(s, yaml.UnmarshalStrict([]byte(spec), &p.Spec))
	p.Generation++
	s.update(p)
}

func (s *scaling) instance(i int) *agentpb.Instance {
	return s.agents.nodes[fmt.Sprint("n", i)].reply.Instances[0]
}

func (s *scaling) wantsCPU(reason state.DemandReason, millicores int64, pods ...int) {
	for _, i := range pods {
		s.instance(i).Autoscale.Cpu = demand(reason, millicores)
	}
}

func (s *scaling) allResizes() []v1alpha1.InstanceResize {
	var list v1alpha1.InstanceResizeList
	require.NoError(s, s.kube.List(s.Context(), &list))
	return list.Items
}

func (s *scaling) reconcile(k wiring.Kind, name string) {
	if _, err := s.r.reconcile(s.Context(), key{k, "db", name}); s.crashes && errors.Is(err, errCrash) {
		s.fresh()
	} else {
		require.NoError(s, err)
	}
}

// run reconciles the policy and its resizes every 10 seconds.
func (s *scaling) run(rounds int) {
	for range rounds {
		s.reconcile(kindAutoscale, "pg")
		for _, z := range s.allResizes() {
			if z.UID == "" { // the fake API server sets neither
				z.UID = types.UID(z.Name)
				z.CreationTimestamp = metav1.NewTime(s.clock)
				s.update(&z)
			}
			if !lifecycle.ResizeFinished(z.Status.Phase) {
				s.reconcile(kindResize, z.Name)
			}
		}
		s.after(10 * time.Second)
	}
}

func (s *scaling) row(i int) v1alpha1.AutoscaleStatus { return s.policyObject().Status.Autoscale[i] }

func (s *scaling) requireCPU(want ...int64) {
	s.Helper()
	for i := range 3 {
		require.Equal(s, want[i%len(want)], s.instance(i).Resources.CpuMillicores, "pod %d: %+v", i, s.row(i).CPU)
	}
}

func (s *scaling) requireMemory(limitMi, cacheMi int64) {
	s.Helper()
	for i := range 3 {
		require.Equal(s, limitMi, s.instance(i).Resources.MemoryLimitBytes>>20, "pod %d: %+v", i, s.row(i).Memory)
		require.InDelta(s, cacheMi<<20, s.agents.nodes[fmt.Sprint("n", i)].cache, 1)
	}
}

// redLine rejects CPU limits above a value on a node.
func (s *scaling) redLine(node string, millicores int64) {
	s.agents.hook = func(on string, r *agentpb.ApplyRequest) error {
		if on == node && r.GetSize().GetCpuMillicores() > millicores {
			return noRoom(agentpb.Rejection_ABOVE_RED_LINE, "would put the node above its red line")
		}
		return nil
	}
}
