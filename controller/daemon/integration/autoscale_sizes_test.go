package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// grownCluster has grown from 1Gi to 1536Mi, and no longer fits its template.
func grownCluster(t *testing.T) *modeledCluster {
	c := newModeledCluster(t)
	c.nodes[0].memory = gi
	c.run(8)
	c.nodes[0].memory = gi * 5 / 4
	c.run(2)
	c.requireServing("1536Mi")
	return c
}

func TestRecreatedPodsGetTheStoredSizeBeforeTheyStart(t *testing.T) {
	for name, lose := range map[string]func(*modeledCluster){
		"without resizes": (*modeledCluster).deleteResizes,
		"after an upgrade": func(c *modeledCluster) {
			c.deleteStoredSizes()
			p := c.policyObject()
			p.Status.Sizes = nil
			require.NoError(c, c.kube.Status().Update(c.Context(), p))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := grownCluster(t)
			lose(c)
			c.fresh()
			c.recreate(0, 1, 2)
			c.run(1)
			c.requireServing("1536Mi")
			require.Zero(t, c.exits(0))
			require.Equal(t, "NearLimit", c.policyObject().Status.Sizes[0].Memory.Reason)
			require.Contains(t, c.row(0).Memory.Warning, "raise memory in the pod template to 1536Mi")
		})
	}
}

func TestRestoreReachesTheAgentBeforeItsResizeStarts(t *testing.T) {
	c := grownCluster(t)
	c.agent(0).reply.LimitsWriter = "kubelet"
	c.recreate(0)
	c.reconcile(kindAutoscale, "pg")
	require.EqualValues(t, gi*3/2, c.nodes[0].podMemory)
}

func TestRestoreOutlastsASlowImagePull(t *testing.T) {
	c := grownCluster(t)
	c.recreate(0)
	for range 6 {
		c.scaling.run(1) // without the kubelet
		c.after(time.Minute)
		require.Equal(t, "1536Mi/1536Mi", c.memory(0))
	}
	c.run(2)
	require.Zero(t, c.exits(0))
}

func TestExperimentDelaysARestoreOnlyOnItsOwnPod(t *testing.T) {
	for _, samePod := range []bool{false, true} {
		c := grownCluster(t)
		c.experiment()
		c.chaos("lag")
		c.recreate(0)
		e := c.lag()
		require.NotEmpty(t, e.Status.Targets, "%+v", e.Status)
		if samePod {
			e.Status.Targets[0].UID = string(c.pod(0).UID)
			require.NoError(t, c.kube.Status().Update(t.Context(), e))
		}

		c.wantsCPU(state.DemandExperiment, 0, 1)
		c.run(1)
		require.Equal(t, samePod, c.exits(0) > 0, "%+v", c.row(0).Memory)
	}
}

func TestChangedTemplateWinsUnlessBelowNeed(t *testing.T) {
	for _, tc := range []struct {
		grown          bool
		used           int64
		template, want string
	}{
		{false, gi / 4, "512Mi", "512Mi"},
		{false, gi * 3 / 4, "512Mi", "903Mi"},
		{true, gi / 4, "512Mi", "512Mi"},
		{true, gi / 4, "1Gi", "1536Mi"},
		{true, gi * 5 / 4, "1100Mi", "1536Mi"},
		{true, gi * 5 / 4, "2Gi", "2Gi"},
	} {
		c := newModeledCluster(t)
		if tc.grown {
			c = grownCluster(t)
		}

		c.nodes[0].memory = tc.used
		c.run(2)
		c.setTemplate(tc.template)
		for i := range c.nodes {
			c.recreate(i)
			c.run(2)
		}

		c.requireServing(tc.want)
		require.Zero(t, c.exits(0))
	}
}

func TestManualResizeReplacesTheDesiredSize(t *testing.T) {
	c := grownCluster(t)
	c.nodes[0].memory = gi / 4
	c.newResize(shrinking, soaks("30s"))
	c.run(18)
	c.requireServing("512Mi")
	require.Equal(t, "Requested", c.policyObject().Status.Sizes[0].Memory.Reason)
}

func TestRecreatedPodGetsTheStoredCache(t *testing.T) {
	c := newModeledCluster(t, "autoscale: {cache: Follow, memory: {min: 2Gi}}")
	c.run(6)
	c.nodes[0].memory = 2 * gi // this growth leaves the cache alone
	c.run(8)
	c.requireMemory(3072, 256)
	c.recreate(0)
	c.run(2)
	c.instance(0).Autoscale.Memory = demand(state.DemandCacheFull, 4*gi) // the template's cache is too small
	c.run(3)
	c.requireMemory(3072, 256)
	count := len(c.allResizes())
	c.run(3)
	require.Len(t, c.allResizes(), count)
}

func TestAutomaticDecreaseEvictsKeysOnlyOnRequest(t *testing.T) {
	s := newCacheScaling(t, "engine: redis", `autoscale: {schedule: [{from: "12:00", to: "13:00", memory: 2Gi}]}`)
	s.run(8)
	s.after(time.Hour)
	s.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		if f := r.GetFit(); f.GetKeepKeys() && f.GetCacheBytes() > 0 {
			return agentRejection(codes.FailedPrecondition, agentpb.Rejection_WOULD_EVICT, "any text", "")
		}
		return nil
	}
	s.run(4)
	require.Equal(t, "WouldEvict", s.row(0).Memory.Obstacle)
	s.requireMemory(2048, 1024)
	s.configure("autoscale: {evictKeys: true}")
	s.run(20)
	s.requireMemory(1024, 512)
}

func TestManualSizeIsReappliedToACrashLoopingPod(t *testing.T) {
	c := newModeledCluster(t, "autoscale: null", "resize: {reapply: true}")
	c.newResize(soaks("30s"))
	c.run(18)
	c.nodes[0].memory = gi * 3 / 2
	c.recreate(0)
	c.sync(0) // its server starts before the controller has seen the pod
	require.Equal(t, 1, c.exits(0))
	c.run(2)
	require.True(t, kube.PodReady(c.pod(0)))
}
