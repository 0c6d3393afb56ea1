package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAKubeletThatGivesCPUsAwayFromNowOnIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, in := fourNodes(t, state.NUMASingleNode)
		in.Source = "kubernetes"
		node := filepath.Join(f.Root, "sys/devices/system/node")
		cpuState := filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState)
		fakenode.Write(t, filepath.Join(node, "node0/cpulist"), "0-2\n")
		fakenode.Write(t, filepath.Join(node, "node1/cpulist"), "3\n")
		f.SetCpuset(t, "0-2", "0")
		fakenode.Write(t, cpuState, `{"policyName":"none","defaultCpuSet":""}`)
		cpus := filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus")
		cg, err := json.Marshal(in.Cgroup)
		require.NoError(t, err)
		fakenode.Write(t, filepath.Join(f.Root, "state", placement.PinsFile), fmt.Sprintf(
			`[{"instance":%q,"cgroup":%s,"bootId":"boot-1","files":[{"path":%q,"cgroupId":%d,"old":"0-2","new":"0-2"}]}]`,
			in.ID, cg, cpus, in.Cgroup.ID))
		a := f.agent(t)
		a.kubelet.Refresh()
		ctx, cancel := context.WithCancel(t.Context())
		go a.reconcile(ctx)
		go a.snapshots.Run(ctx, a.cfg.Tick, a.tick)
		time.Sleep(kubelet.RefreshInterval)
		fakenode.RequireFile(t, cpus, "0-2")
		require.NotContains(t, a.Snapshot().Capability("pin").Detail, "static")

		// It is started again with another policy, and gives a CPU to a pod alone.
		require.NoError(t, os.Remove(cpuState))
		time.Sleep(kubelet.RefreshInterval)
		fakenode.RequireFile(t, cpus, "0-2")
		fakenode.Write(t, cpuState, `{"policyName":"static","defaultCpuSet":"0-1,3-7","entries":{"u2":{"db":"2"}}}`)
		time.Sleep(kubelet.RefreshInterval + 2*a.cfg.Tick)
		fakenode.RequireFile(t, cpus, "0-1")
		require.Contains(t, a.Snapshot().Capability("pin").Detail, "pods are limited to CPUs 0-1,3-7")
		cancel()
		synctest.Wait()
	})
}

// crowded is a node with two declared instances on NUMA node 0, which is too small for both,
// and a NodePool that has moves carried out.
func crowded(t *testing.T) (*fixture, *Agent) {
	t.Helper()
	f := newFixture(t)
	for _, name := range []string{"orders", "ledger"} {
		f.AddInstance(t, "/db/"+name, name).Declared = &state.Declared{
			Namespace: "db",
			Pod:       name,
			PodUID:    name,
			Policy:    "db/postgres",
			NUMA:      state.NUMASingleNode,
			Role:      state.RoleReplica,
		}
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "memory.max"), "2147483648\n")
		f.Confine(t, name, 0)
	}

	a := f.agent(t)
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Lines: &pool.Rules{
		Class: "standard", CPU: pool.Default().CPU, Memory: pool.Default().Memory, From: "core", Rebalance: true,
	}}, false))
	a.tick(t.Context())
	return f, a
}

// week lets all instances have worked hard for more than a week, but for the hours of the day
// from one on.
func week(a *Agent, quiet, hours int) {
	now := time.Now()
	used := time.Duration(0)
	for m := 170 * 60; m >= 0; m-- {
		at := now.Add(-time.Duration(m) * time.Minute)
		if (at.UTC().Hour()-quiet+24)%24 >= hours {
			used += time.Minute
		}
		s := &state.Snapshot{Time: at}
		for _, in := range a.Snapshot().Instances {
			in.Resources.CPUUsage = used
			s.Instances = append(s.Instances, in)
		}
		a.profiles.Book().Add(s)
	}
}

// pass lets time pass, of which the last minute is measured by the next tick.
func pass(t *testing.T, a *Agent, d time.Duration) {
	t.Helper()
	time.Sleep(d - time.Minute)
	a.tick(t.Context())
	time.Sleep(time.Minute)
}

func TestAMoveForANodePoolWaitsForAQuietHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // at midnight UTC
		f, a := crowded(t)
		move := func() state.PoolMove {
			a.tick(t.Context())
			require.Len(t, a.Snapshot().Pool.Moves, 1)
			return a.Snapshot().Pool.Moves[0]
		}
		require.Contains(t, move().NotNow, "until a week of data is collected (0 of 168")
		_, err := a.Rebalance(t.Context(), "orders", 1, placement.Options{})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.Nil(t, a.Snapshot().Pool.Last)

		week(a, 2, 4)
		require.Contains(t, move().NotNow, "its next quiet hour starts on Saturday at 02:00 UTC")
		require.Equal(t, 2, move().QuietFrom.UTC().Hour())
		require.False(t, rpc.SnapshotToPB(a.Snapshot()).GetPool().GetMoves()[0].GetNow())
		pass(t, a, 3*time.Hour)
		require.Empty(t, move().NotNow)
		pb := rpc.SnapshotToPB(a.Snapshot()).GetPool()
		require.True(t, pb.GetRebalance())
		require.True(t, pb.GetMoves()[0].GetNow())

		_, err = a.Rebalance(t.Context(), "ledger", 1, placement.Options{})
		require.ErrorContains(t, err, "would no longer improve the balance", "the other one was proposed")
		before := f.Content(t)
		out, err := a.Rebalance(t.Context(), "orders", 1, placement.Options{DryRun: true})
		require.NoError(t, err)
		require.NotEmpty(t, out.Changes)
		require.Equal(t, before, f.Content(t))
		a.tick(t.Context())
		require.Nil(t, a.Snapshot().Pool.Last)

		reply, err := NewServer(a, a.log).Execute(t.Context(), &agentpb.ApplyRequest{
			Instance: "orders",
			Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: new(int32(1)), Rebalance: true}},
		})
		require.NoError(t, err)
		require.NotEmpty(t, reply.GetChanges())
		synctest.Wait()
		fakenode.RequireFile(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus"), "2-3")
		f.Confine(t, "orders", 1)
		a.tick(t.Context())
		p := a.Snapshot().Pool
		require.Empty(t, p.Moves)
		require.Equal(t, &state.PoolMoved{Instance: "/db/orders", From: 0, To: 1, Began: p.Last.Began}, p.Last)

		// The node is too full once more. The pause holds for the next agent, too.
		f.Confine(t, "orders", 0)
		require.NoError(t, a.profiles.Save())
		a.Close()
		a = f.agent(t)
		require.Contains(t, move().NotNow, "the last move on this node started at 03:00 UTC")
		_, err = a.Rebalance(t.Context(), "orders", 1, placement.Options{})
		require.ErrorIs(t, err, reject.ErrRefused)
		pass(t, a, time.Hour)
		require.Empty(t, move().NotNow)
		a.Close()
	})
}

func TestAnInstanceLargerThanANodeIsConfinedToSeveral(t *testing.T) {
	f, _ := fourNodes(t, "")
	f.SetMemoryByNode(t, 300, 60, 40, 0)
	a := f.agent(t)
	require.Nil(t, a.Snapshot().Instances[0].Placement, "it may be anywhere")
	before := f.Content(t)
	for _, policy := range []string{"", "pack", "spread"} {
		_, err := a.Place(t.Context(), "orders", policy, nil, placement.Options{})
		require.ErrorContains(t, err, "no NUMA node fits")
	}
	require.Equal(t, before, f.Content(t))

	out, err := a.Place(t.Context(), "orders", state.NUMAMinimalNodes, nil, placement.Options{})
	require.NoError(t, err)
	require.Equal(t, []string{"0-3", "0-1"}, []string{out.Resources.CPUs, out.Resources.MemoryNodes})
	a.tick(t.Context())
	placed := a.Snapshot().Instances[0]
	require.Equal(t, &state.Placement{Policy: state.NUMAMinimalNodes, Node: 0, Others: []int{1}}, placed.Placement)
	pb := rpc.InstanceToPB(&placed)
	require.Nil(t, pb.NumaNode, "an older caller would take it for a single one")
	require.Equal(t, "0-1", pb.GetNumaNodes())
	require.InDelta(t, 0.9, pb.GetLocalShare(), 1e-9)
	require.NotContains(t, fakenode.Read(t, filepath.Join(a.cfg.StateDir, placement.PinsFile)), "unfinished")

	a.Close()
	said, err := f.uninstall(t, a.cfg)
	require.NoError(t, err)
	require.Contains(t, said, `cpuset.cpus: "0-3" -> "0-7"`)
	require.Contains(t, said, `cpuset.mems: "0-1" -> "0-3"`)
}
