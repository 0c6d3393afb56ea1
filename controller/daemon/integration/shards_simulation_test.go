package integration

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	lossSeeds = 12
	lossTicks = 200
	lossTick  = 5 * time.Second
	// After a node is lost, the database fails over sooner than Kubernetes marks the pod.
	failoverDelay = 10 * time.Second
	notReadyDelay = 45 * time.Second
	// stopWithin is how long a fault may continue after it has come to affect a shard's last copy.
	stopWithin = 30 * time.Second
	// newPrimaries have joined without slots, so they do not vote.
	newPrimaries = 2
)

// nodeLosses runs the real reconcilers against a sharded database, whose true state only the simulation knows.
type nodeLosses struct {
	*world
	upkeep
	draw    *rand.Rand
	primary [shardCount]int
	// lostAt is zero for a node that runs.
	lostAt [shardedPods]time.Time
	// lacks is why a replica could not take over, or "".
	lacks [shardedPods]v1alpha1.CopyState
	// keepsQuorum is false if the policy overrides the default limits.
	keepsQuorum     bool
	drill, resizing bool
	// seen counts the situations that the checks are about.
	seen map[string]int
}

func TestNodeLossesDuringResizesAndDrills(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(lossSeeds) {
		t.Log("seed", seed)
		s := newNodeLosses(t, seed, seen)
		for tick := range lossTicks {
			s.changeNodes()
			s.changeCopies()
			s.changeMaintenance()
			s.runDatabase()
			s.reportDurability()
			if s.oneIn(50) {
				s.fresh(newInstallation) // a new leader
			}

			s.r.Liveness.Nodes = s
			s.storeShards()
			s.runDrill(tick)
			s.runResize(tick)
			s.after(lossTick)
			for len(s.events.Events) > 0 {
				<-s.events.Events
			}
		}
	}

	t.Log(seen)
	for _, situation := range []string{
		"failover", "fault", "copy lost during a fault", "decrease", "survivor grew",
		"fault on a voter", "drill with a lagging member", "drill with an empty member",
		"removal", "removal of a primary", "silent lag", "drill on a synchronous standby", "fault stopped by maintenance",
		"drill during a rollout", "drill during a drain", "drill during a backup", "resize during maintenance",
		"kill", "kill without persistence",
	} {
		require.Positive(t, seen[situation], situation)
	}
}

func newNodeLosses(t *testing.T, seed uint64, seen map[string]int) *nodeLosses {
	s := &nodeLosses{world: shardedWorld(t), draw: rand.New(rand.NewPCG(seed, 0)), primary: [...]int{0, 1, 2}, seen: seen}
	newKubelets(s.world)

	s.keepsQuorum = seed%2 == 0
	if !s.keepsQuorum {
		mayHitTwo(s.world)
	}

	for i := range newPrimaries {
		s.addMember(shardedPods + i)
	}
	for i := range shardedPods {
		pod := s.pod(i)
		pod.Status.PodIP = fmt.Sprint("10.0.0.", i)
		s.update(pod)
		agent := &corev1.Pod{Spec: pod.Spec, Status: pod.Status}
		agent.Namespace = "mooring-system"
		agent.Name = "agent-" + pod.Spec.NodeName
		agent.Labels = map[string]string{"app.kubernetes.io/name": "mooring-agent"}
		require.NoError(t, s.kube.Create(t.Context(), agent))
	}
	s.startUpkeep()
	s.agents.reach = func(string, string) (bool, error) { return true, nil }
	s.agents.witness = func(r *agentpb.ReachRequest) *agentpb.ReachReply {
		if s.Knock(t.Context(), r.GetAddress()) {
			return &agentpb.ReachReply{Outcome: agentpb.ReachAnswered}
		}
		return &agentpb.ReachReply{Outcome: agentpb.ReachUnreachable}
	}
	return s
}

// Address and Knock implement policy.Nodes. A node has the IP address of its pod.
func (s *nodeLosses) Address(node string) string { return "10.0.0." + node[1:] + ":9751" }

func (s *nodeLosses) Knock(_ context.Context, address string) bool {
	return !s.lost(int(netip.MustParseAddrPort(address).Addr().As4()[3]))
}

func otherCopy(i int) int { return (i + shardCount) % shardedPods }

func (s *nodeLosses) oneIn(n int) bool     { return s.draw.IntN(n) == 0 }
func (s *nodeLosses) lost(i int) bool      { return !s.lostAt[i].IsZero() }
func (s *nodeLosses) node(i int) *fakeNode { return s.agents.nodes[fmt.Sprint("n", i)] }

func (s *nodeLosses) lostFor(i int, d time.Duration) bool {
	return s.lost(i) && s.clock.Sub(s.lostAt[i]) >= d
}

func (s *nodeLosses) faulted(i int) bool {
	return slices.ContainsFunc(s.node(i).reply.Faults, func(f *agentpb.Fault) bool { return f.Phase == "active" })
}

func (s *nodeLosses) changeNodes() {
	for i := range shardedPods {
		switch {
		case !s.lost(i) && s.oneIn(70):
			s.lostAt[i] = s.clock
			s.loseAgent(i)
		case s.lost(i) && s.oneIn(14):
			s.lostAt[i] = time.Time{}
			s.node(i).err = nil
			s.node(i).session++
			if !s.votes(i) && s.oneIn(2) {
				s.lacks[i] = v1alpha1.CopyEmpty
			}
			pod := s.pod(i)
			pod.Status.Conditions[0].Status = corev1.ConditionTrue
			s.update(pod)
		case s.clock.Sub(s.lostAt[i]) == notReadyDelay:
			notReady(i)(s.world)
		}
	}
}

// changeCopies lets replicas fall behind and catch up. They stay ready and answer their probes.
func (s *nodeLosses) changeCopies() {
	for i := range shardedPods {
		switch {
		case s.votes(i), s.lost(i):
		case s.lacks[i] == "" && s.oneIn(40):
			s.lacks[i] = v1alpha1.CopyBehind
			s.silent[i] = s.oneIn(2)
		case s.lacks[i] != "" && !s.lost(otherCopy(i)) && s.oneIn(10):
			s.lacks[i] = ""
		}
	}
}

func (s *nodeLosses) votes(i int) bool { return s.primary[i%shardCount] == i }

// couldTakeOver reports whether a member is a real copy.
func (s *nodeLosses) couldTakeOver(i int) bool {
	return !s.lost(i) && !s.faulted(i) && s.lacks[i] == ""
}

func (s *nodeLosses) runDatabase() {
	for shard, i := range s.primary {
		if s.lostFor(i, failoverDelay) && !s.lost(otherCopy(i)) && s.lacks[otherCopy(i)] == "" {
			s.primary[shard] = otherCopy(i)
			s.seen["failover"]++
		}
	}

	for i := shardedPods; i < shardedPods+newPrimaries; i++ {
		s.inRedisCluster(i, i, v1alpha1.CopyNoData)
	}

	shards := s.policyObject().Status.Shards
	for i := range shardedPods {
		require.Equal(s, fmt.Sprint("pg-", i%shardCount), shards[fmt.Sprint("pg-", i)], "a shard keeps its name")
		s.inRedisCluster(i, s.primary[i%shardCount], cmp.Or(s.lacks[i], v1alpha1.CopyCurrent))
		for _, f := range s.node(i).reply.Faults {
			if s.lost(i) || s.clock.After(f.Deadline.AsTime()) {
				s.agents.endFault(f, "deadline")
			}
		}
	}
}

// runDrill checks that no fault starts on a shard's last real copy or takes the quorum, and that none stays on the last
// running copy.
func (s *nodeLosses) runDrill(tick int) {
	if !s.drill && s.oneIn(6) {
		s.drill = true
		var pods []string
		for _, i := range s.draw.Perm(shardedPods)[:1+s.draw.IntN(2)] {
			pods = append(pods, fmt.Sprint("pg-", i))
			switch s.lacks[otherCopy(i)] {
			case v1alpha1.CopyBehind:
				s.seen["drill with a lagging member"]++
			case v1alpha1.CopyEmpty:
				s.seen["drill with an empty member"]++
			}
		}

		s.experiment(anyRole, named(pods...), count(int32(len(pods))), s.randomFault, func(e *v1alpha1.ChaosExperiment) {
			e.UID = types.UID(fmt.Sprint("drill-", tick))
		})
	}

	if !s.drill {
		return
	}

	var before [shardedPods]bool
	for i := range before {
		before[i] = s.faulted(i)
	}

	s.chaos("lag")
	s.countRejection(s.lag())
	s.checkKills(tick)
	for i := range before {
		if s.faulted(i) && !s.lost(i) {
			s.checkYields(tick)
		}

		switch other := otherCopy(i); {
		case !s.faulted(i):
		case !before[i]:
			s.seen["fault"]++
			s.checkNeeds(tick, i)
			require.True(s, s.couldTakeOver(other), "tick %d: pg-%d is the last copy", tick, i)
			if s.votes(i) && s.keepsQuorum {
				s.seen["fault on a voter"]++
				left := slices.DeleteFunc(slices.Clone(s.primary[:]), func(i int) bool { return !s.couldTakeOver(i) })
				require.Greater(s, 2*len(left), shardCount, "tick %d: the fault on pg-%d takes the quorum", tick, i)
			}
		case s.lost(other):
			s.seen["copy lost during a fault"]++
			require.False(s, s.lostFor(other, stopWithin), "tick %d: the fault stays on the last copy, pg-%d", tick, i)
		}
	}

	if e := s.lag(); lifecycle.Finished(e.Status.Phase) && len(e.Finalizers) == 0 {
		require.NoError(s, s.kube.Delete(s.Context(), e))
		s.drill = false
	}
}

// runResize checks that a member loses nothing while its other copy is lost.
func (s *nodeLosses) runResize(tick int) {
	if !s.resizing && s.oneIn(10) {
		s.resizing = true
		s.newResize(s.randomResize)
	}
	if !s.resizing {
		return
	}

	var cpu, memory [shardedPods]int64
	for i := range shardedPods {
		r := s.node(i).reply.Instances[0].Resources
		cpu[i] = r.CpuMillicores
		memory[i] = r.MemoryLimitBytes
	}

	waiting := !lifecycle.ResizeInProgress(s.resized("grow"))
	s.resizeTurn("grow")
	z := s.resized("grow")
	if waiting && s.underMaintenance() {
		s.seen["resize during maintenance"]++
		for _, x := range z.Status.Targets {
			decreases := x.State != crdtypes.TargetPending && x.State != crdtypes.TargetSkipped && !lifecycle.Grows(z, &x)
			require.False(s, decreases && lifecycle.ResizeInProgress(z), "tick %d: %s shrinks during a %s", tick, x.Pod, s.maintenance)
		}
	}

	for i := range shardedPods {
		survivor := !s.lost(i) && s.lost(otherCopy(i))
		switch r := s.node(i).reply.Instances[0].Resources; {
		case r.CpuMillicores < cpu[i] || r.MemoryLimitBytes < memory[i]:
			s.seen["decrease"]++
			require.False(s, survivor, "tick %d: the survivor pg-%d has shrunk: %+v", tick, i, z.Status)
		case survivor && (r.CpuMillicores > cpu[i] || r.MemoryLimitBytes > memory[i]):
			s.seen["survivor grew"]++
		}
	}

	if lifecycle.ResizeFinished(z.Status.Phase) {
		require.NoError(s, s.kube.Delete(s.Context(), z))
		s.resizing = false
	}
}

func (s *nodeLosses) randomResize(z *v1alpha1.InstanceResize) {
	factor := int64(1) << s.draw.IntN(4)
	z.Spec.Resources = v1alpha1.ResizeResources{CPU: resource.NewMilliQuantity(300*factor, resource.DecimalSI)}
	if s.oneIn(2) {
		z.Spec.Resources = v1alpha1.ResizeResources{Memory: resource.NewQuantity(factor*gi/2, resource.BinarySI)}
	}
	for _, i := range s.draw.Perm(shardedPods)[:1+s.draw.IntN(shardCount)] {
		z.Spec.Target.Pods = append(z.Spec.Target.Pods, fmt.Sprint("pg-", i))
	}
}
