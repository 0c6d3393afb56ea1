package autoscale

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const gi = int64(1 << 30)

// newCluster has one steady member with 2Gi, which may grow to 8Gi.
func newCluster() *cluster {
	m := &member{}
	m.Pod = &corev1.Pod{}
	m.Pod.Name = "db-0"
	m.Pod.UID = "uid"
	m.instance.Instance = &agentpb.Instance{Resources: &agentpb.Resources{MemoryLimitBytes: 2 * gi}}
	c := &cluster{name: "db", policy: &v1alpha1.DatabasePolicy{}, members: []*member{m}, now: time.Unix(1e9, 0)}
	c.policy.Spec.Autoscale = &v1alpha1.Autoscale{
		Mode: v1alpha1.AutoscaleAuto, Memory: &v1alpha1.MemoryBounds{Min: *memory.quantity(gi), Max: *memory.quantity(8 * gi)},
	}
	report(c, state.DemandSteady, 0)
	return c
}

func report(c *cluster, reason state.DemandReason, wanted int64) {
	c.members[0].instance.Autoscale = &agentpb.Autoscale{Memory: &agentpb.Demand{Reason: string(reason), Wanted: wanted}}
}

// completeGrowth adds a finished resize, and lets an hour pass.
func completeGrowth(c *cluster, reason state.DemandReason, to int64) {
	m := c.members[0]
	g := &goal{member: m, dimension: memory, current: c.sizeOf(m, memory), Demand: state.Demand{Reason: reason, Wanted: to}}
	z := c.newResize(g, to, []string{m.Pod.Name})
	z.Status.Phase = v1alpha1.ResizeDone
	z.Status.Targets = []v1alpha1.ResizeTargetStatus{{
		UID: string(m.Pod.UID), State: crdtypes.TargetVerified, FinishedAt: kube.MicroTime(c.now),
		From: &v1alpha1.ResizeResources{Memory: memory.quantity(g.current)},
	}}
	m.instance.Resources.MemoryLimitBytes = to
	c.resizes = append(c.resizes, z)
	c.now = c.now.Add(time.Hour)
	c.updateSize()
}

func TestKillBlocksDecreasesAfterALostStatusWrite(t *testing.T) {
	for reason, want := range map[state.DemandReason]int64{state.DemandOOMKilled: 4 * gi, state.DemandNearLimit: 3 * gi} {
		c := newCluster()
		completeGrowth(c, reason, 4*gi)
		report(c, state.DemandLowUsage, 3*gi)
		require.Equal(t, want, c.goals(memory)[0].Wanted, reason)
	}
}

// A server's last report before a kill often asks for a little more, and can arrive before the pod's status.
func TestASmallGrowthDoesNotSettleAKill(t *testing.T) {
	for _, tt := range []struct {
		reason   state.DemandReason
		to, want int64
	}{
		{state.DemandNearLimit, 5 * gi / 2, 4 * gi},
		{state.DemandCacheFull, 5 * gi / 2, 4 * gi},
		{state.DemandNearLimit, 3 * gi, 0},
		{state.DemandOOMKilled, 5 * gi / 2, 0}, // the node had no more room
		{reasonFollow, 5 * gi / 2, 0},
	} {
		c := newCluster()
		m := c.members[0]
		completeGrowth(c, tt.reason, tt.to)
		c.resizes[0].Status.Targets[0].Exits = 1
		m.instance.Container = "main"
		m.Pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: "main", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "OOMKilled"}},
		}}
		m.killed = c.killedAtLimit(m)
		need, _ := c.measured(m, memory)
		require.Equal(t, tt.want, need.Wanted, "%+v", tt)
		require.Equal(t, tt.want > 0, need.Evidence == "the container was OOM-killed at its limit of 2Gi", need.Evidence)
	}
}

func TestKillAtTheScheduledSizeKeepsIt(t *testing.T) {
	c := newCluster()
	completeGrowth(c, state.DemandOOMKilled, 4*gi)
	completeGrowth(c, reasonSchedule, 8*gi)
	require.Equal(t, 4*gi, c.goals(memory)[0].Wanted, "the earlier kill already has its growth")
	c.members[0].killed = true
	c.updateSize()
	c.members[0].killed = false
	require.Equal(t, 8*gi, c.goals(memory)[0].Wanted)
}

func TestTemplateMustExceedTheLimitOfAKill(t *testing.T) {
	c := newCluster()
	completeGrowth(c, state.DemandOOMKilled, 3*gi) // the node had no room for 4Gi
	c.followTemplate(memory, gi, 2*gi)
	require.Equal(t, 3*gi, memory.amount(c.size.Memory.Limit))
	c.followTemplate(memory, 2*gi, 5*gi/2)
	require.Nil(t, c.size.Memory.Limit)
}

func TestGrowthAgainstAKillDoesNotDependOnTheCache(t *testing.T) {
	for reason, want := range map[state.DemandReason]v1alpha1.CacheHandling{
		state.DemandNearLimit: v1alpha1.CacheLeave, state.DemandOOMKilled: v1alpha1.CacheLeave,
		state.DemandSteady: v1alpha1.CacheFollow, state.DemandCacheFull: v1alpha1.CacheFollow,
	} {
		c := newCluster()
		a := c.policy.Spec.Autoscale
		a.Cache = v1alpha1.CacheFollow
		a.Memory.Min = a.Memory.Max
		report(c, reason, 4*gi)
		g := c.goals(memory)[0]
		require.True(t, g.grows(), reason)
		require.Equal(t, want, c.cacheHandling(g), reason)
	}
}
