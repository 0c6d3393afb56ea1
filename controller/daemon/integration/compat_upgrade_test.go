package integration

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// In these tests, a released controller has started some work, and today's controller continues it.

func TestCompatAutomaticGrowthContinues(t *testing.T) {
	const name = "automatic-growth.yaml"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		s := newScaling(t)
		s.wantsCPU(state.DemandThrottled, 2000, 0)
		s.run(1)
		s.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		s := newScaling(t)
		s.loadCluster(dir, name)
		s.requireCPU(2000, 1000, 1000)
		s.run(10)
		s.requireCPU(2000)
		require.Equal(t, []string{"pg-1", "pg-2"}, s.kubelets.order)
	})
}

func TestCompatIneffectiveGrowthIsNotRepeated(t *testing.T) {
	const name = "reverted-growth.yaml"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		s := newCacheScaling(t)
		s.instance(0).Autoscale.Memory = demand(state.DemandCacheTooSmall, 1536<<20)
		s.run(8)
		s.instance(0).Autoscale.Memory = demand(state.DemandCacheIneffective, 0)
		s.run(20)
		s.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		s := newCacheScaling(t)
		s.loadCluster(dir, name)
		s.instance(0).Autoscale.Memory = demand(state.DemandCacheTooSmall, 1536<<20)
		s.run(2)
		require.Equal(t, "CacheIneffective", s.row(0).Memory.Obstacle)
		s.requireMemory(1024, 512)
	})
}

func TestCompatStoredSizesAreRestored(t *testing.T) {
	const name = "stored-sizes.yaml"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		c := grownCluster(t)
		c.deleteResizes()
		c.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		c := newModeledCluster(t)
		c.loadCluster(dir, name)
		c.nodes[0].memory = gi * 5 / 4
		c.recreate(0, 1, 2) // neither a pod nor a resize has the size now
		c.run(1)
		c.requireServing("1536Mi")
		require.Zero(t, c.exits(0))
		require.Equal(t, "NearLimit", c.policyObject().Status.Sizes[0].Memory.Reason)
	})
}

// The DatabaseSize is all that remains after GitOps has pruned the policy, or a restore has dropped its status.
func TestCompatDatabaseSizeAloneRestoresSizes(t *testing.T) {
	const name = "size-without-status.yaml"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		c := grownCluster(t)
		c.deleteResizes()
		p := c.policyObject()
		p.Status = v1alpha1.DatabasePolicyStatus{}
		require.NoError(t, c.kube.Status().Update(t.Context(), p))
		c.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		c := newModeledCluster(t)
		c.loadCluster(dir, name)
		require.Empty(t, c.policyObject().Status.Sizes)
		c.nodes[0].memory = gi * 5 / 4
		c.recreate(0, 1, 2)
		c.run(1)
		c.requireServing("1536Mi")
		require.Equal(t, "NearLimit", c.policyObject().Status.Sizes[0].Memory.Reason)
	})
}

func TestCompatMemberIncidentContinues(t *testing.T) {
	const name = "member-incident.yaml"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		w := newWitnessed(t)
		w.losesNode()
		w.stateAfter(time.Minute)
		w.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		w := newWitnessed(t)
		w.losesNode()
		w.loadCluster(dir, name)
		stored := w.stored().Status.Incidents
		require.Len(t, stored, 1)
		require.Equal(t, v1alpha1.MemberDead, w.stateAfter(20*time.Second))
		require.NotContains(t, strings.Join(w.warnings(), "\n"), "FindingStarted", "it is the same incident")

		w.recovers()
		require.Equal(t, v1alpha1.MemberUp, w.stateAfter(0))
		ended := w.stored().Status.Incidents
		require.Len(t, ended, 1)
		require.Equal(t, "pg-1 member-down", ended[0].Pod+" "+ended[0].Kind)
		require.Equal(t, stored[0].Since, ended[0].Since)
		require.True(t, w.clock.Equal(ended[0].Until.Time))
	})
}

// A member that is down reports no upstream, so only the stored status knows its shard.
func TestCompatLostMemberKeepsItsShard(t *testing.T) {
	const name = "shards.yaml"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		w := shardedWorld(t)
		w.loseNode(3)
		w.storeShards()
		w.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		for pod, refusal := range map[string]string{"pg-0": `in shard "pg-0"`, "pg-1": ""} {
			w := shardedWorld(t)
			w.loseNode(3)
			w.loadCluster(dir, name)
			w.experiment(anyRole, named(pod), count(1))
			w.chaos("lag")
			resolved := meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.TargetsResolved)
			require.Equal(t, refusal == "", w.lag().Status.Phase == v1alpha1.ExperimentActive, resolved.Message)
			require.Contains(t, resolved.Message, refusal)
		}
	})
}

func TestCompatResizeKeepsItsApprovals(t *testing.T) {
	const name = "approved-resize.yaml"
	approve := func(w *world, user string, pods ...string) *v1alpha1.InstanceResize {
		changeAs(w, user, w.resized("grow"), func(z *v1alpha1.InstanceResize) {
			z.Spec.Approved = append(z.Spec.Approved, pods...)
		})
		return w.turnsOf("grow")
	}
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		w := fourEyesWorld(t)
		newKubelets(w)
		w.newResize()
		w.submit("alice", nil, w.resized("grow"))
		w.turnsOf("grow")
		approve(w, "bob", "pg-1", "pg-0")
		w.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		w := newWorld(t)
		k := newKubelets(w)
		w.loadCluster(dir, name)
		require.Equal(t, "pg-2", w.turnsOf("grow").Status.Next)
		require.Empty(t, k.order)

		z := approve(w, "carol", "pg-2")
		require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
		require.Equal(t, "alice", z.Status.RequestedBy)
		approvers := map[string]string{}
		for _, x := range z.Status.Targets {
			approvers[x.Pod] = x.ApprovedBy
		}
		require.Equal(t, map[string]string{"pg-0": "bob", "pg-1": "bob", "pg-2": "carol"}, approvers)
	})
}

func TestCompatWorkflowKeepsItsApproval(t *testing.T) {
	const (
		name       = "approved-workflow.yaml"
		experiment = "payday.go.slow"
	)
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		w := fourEyesWorld(t)
		w.workflow(approvedSteps)
		w.submit("alice", nil, w.payday())
		o, _ := w.march()
		changeAs(w, "bob", o, func(o *v1alpha1.ChaosWorkflow) { o.Spec.Approved = []string{"look"} })
		w.march()
		e := w.born()[experiment]
		e.UID = experimentUID
		w.update(e)
		w.saveCluster(dir, name)
	}, func(t *testing.T, dir string) {
		w := newWorld(t)
		w.loadCluster(dir, name)
		w.march()
		require.Equal(t, v1alpha1.ExperimentActive, w.phase(experiment))
		status := w.born()[experiment].Status
		require.Equal(t, "ChaosWorkflow payday of alice", status.RequestedBy)
		require.Equal(t, []string{"bob (step look)"}, status.ApprovedBy)
	})
}

// storedCluster is the content of the API server at one time.
type storedCluster struct {
	Time  time.Time         `json:"time"`
	Items []json.RawMessage `json:"items"`
}

func (w *world) saveCluster(dir, name string) {
	stored := storedCluster{Time: w.clock}
	for _, list := range []client.ObjectList{
		&corev1.PodList{}, &v1alpha1.DatabasePolicyList{}, &v1alpha1.InstanceResizeList{}, &v1alpha1.DatabaseSizeList{},
		&v1alpha1.ChaosTemplateList{}, &v1alpha1.ChaosWorkflowList{}, &v1alpha1.ChaosExperimentList{},
	} {
		require.NoError(w, w.kube.List(w.Context(), list))
		require.NoError(w, meta.EachListItem(list, func(o runtime.Object) error {
			kind, err := w.kube.GroupVersionKindFor(o)
			o.GetObjectKind().SetGroupVersionKind(kind)
			stored.Items = append(stored.Items, encode(w, o.(client.Object)))
			return err
		}))
	}

	text, err := yaml.Marshal(stored)
	require.NoError(w, err)
	contract.Write(w.T, dir, name, text)
}

// loadCluster restores the objects and the time, and makes the agents report the sizes of the restored pods.
func (w *world) loadCluster(dir, name string) {
	var stored storedCluster
	require.NoError(w, yaml.UnmarshalStrict(contract.Read(w.T, dir, name), &stored))
	w.clock = stored.Time
	for _, item := range stored.Items {
		o := compatObject(w.T, item).(client.Object)
		o.SetResourceVersion("")
		require.NoError(w, client.IgnoreNotFound(w.kube.Delete(w.Context(), o)))
		require.NoError(w, w.kube.Create(w.Context(), o)) // the fake API server keeps the status
		if pod, ok := o.(*corev1.Pod); ok {
			limits := pod.Spec.Containers[0].Resources.Limits
			size := w.agents.nodes[pod.Spec.NodeName].reply.Instances[0].Resources
			size.CpuMillicores = limits.Cpu().MilliValue()
			size.MemoryLimitBytes = limits.Memory().Value()
		}
	}
	w.fresh()
}
