package placement

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// crowded is a node with two declared instances on NUMA node 0, which is too small for both,
// and a NodePool that has moves carried out.
func crowded(t *testing.T) (*fixture, *testAgent) {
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
func week(a *testAgent, quiet, hours int) {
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
func pass(t *testing.T, a *testAgent, d time.Duration) {
	t.Helper()
	time.Sleep(d - time.Minute)
	a.tick(t.Context())
	time.Sleep(time.Minute)
}

func TestRebalancerSkipsUnmanagedInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := crowded(t)
		week(a, 0, 6)
		why := func(change func()) string {
			change()
			a.discovery.Invalidate()
			a.tick(t.Context())
			in, err := a.Snapshot().Find("/db/orders")
			require.NoError(t, err)
			return a.rebalancer.whyNotNow(a.Snapshot().Instances, in, time.Now(), a.rebalancer.faults.ActiveOn)
		}
		require.Empty(t, why(func() {}))
		d := f.Result.Instances[0].Declared
		require.Contains(t, why(func() { f.Result.Instances[0].Declared = nil }), "no DatabasePolicy")
		require.Equal(t, "/db/ledger", a.Snapshot().Pool.Moves[0].Instance, "the other one can go")
		require.Empty(t, why(func() { f.Result.Instances[0].Declared = d }))
		require.Contains(t, why(func() {
			a.faults["f1"] = &state.Fault{UID: "f1", Kind: "freeze", Instance: "/db/ledger", Phase: state.FaultActive}
		}), `fault "f1" is active on "/db/ledger"`)
		delete(a.faults, "f1")
		require.Contains(t, why(func() { a.resizes["/db/ledger"] = true }), `"/db/ledger" is being resized`)
		delete(a.resizes, "/db/ledger")
		require.Contains(t, why(func() { a.assignments.want(f.Result.Instances[1].Cgroup.ID, new(1)) }), "is being migrated")
		a.assignments.want(f.Result.Instances[1].Cgroup.ID, nil)

		p, err := a.placer.beginPin(t.Context(), "orders", "", new(0), Options{})
		require.NoError(t, err)
		a.migrations.finish(&p.in.Instance, p.migration)
		tx := a.writer.Lock()
		require.NoError(t, a.noteUnfinished(&p.in.Instance, nil))
		tx.Unlock()
		require.Contains(t, why(func() {}), "pinned manually")
		require.Equal(t, "/db/ledger", a.Snapshot().Pool.Moves[0].Instance)

		require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{
			Digest: "d2",
			Lines:  &pool.Rules{Class: "standard", CPU: pool.Default().CPU, Memory: pool.Default().Memory, From: "core"},
		}, false))
		require.Contains(t, why(func() {}), "no NodePool enables rebalancing on this node")
		a.Close()
	})
}

func TestUnmovableInstanceDoesNotBlockOthers(t *testing.T) {
	for why, change := range map[string]func(t *testing.T, f *fixture){
		"node 1 lacks": func(t *testing.T, f *fixture) {
			fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.numa_stat"), "anon N0=419430400 N1=0\nshmem N0=0 N1=0\n")
			fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node1/meminfo"),
				"Node 1 MemTotal: 4194304 kB\nNode 1 MemFree: 460800 kB\n")
		},
		"the kubelet gave its pod CPUs": func(t *testing.T, f *fixture) {
			f.Result.Instances[0].Source = "kubernetes"
			f.Result.Instances[0].PodUID = "orders"
			fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState),
				`{"policyName":"static","defaultCpuSet":"0,2-3","entries":{"orders":{"db":"1"}},"checksum":4}`)
		},
	} {
		t.Run(why, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a := crowded(t)
				week(a, 0, 6)
				change(t, f)
				a.discovery.Invalidate()
				for _, until := range []string{"2000-01-02 00:00 UTC", "2000-01-09 00:00 UTC"} {
					a.tick(t.Context())
					require.Equal(t, "/db/orders", a.Snapshot().Pool.Moves[0].Instance)
					_, err := a.Rebalance(t.Context(), "orders", 1, Options{})
					require.ErrorIs(t, err, reject.ErrRefused)
					require.ErrorContains(t, err, why)
					a.tick(t.Context())
					p := a.Snapshot().Pool
					require.Nil(t, p.Last, "it has not begun")
					require.Equal(t, "/db/ledger", p.Moves[0].Instance)
					require.Empty(t, p.Moves[0].NotNow)
					_, err = a.Rebalance(t.Context(), "orders", 1, Options{})
					require.ErrorContains(t, err, "moves are suspended until "+until)
					pass(t, a, firstCooldown)
				}

				a.Close()
				require.Contains(t, f.agent(t).moves.last.Load().cooldown("/db/orders", time.Now()), why)
			})
		})
	}
}

func TestMoveOutcomeFollowsActualPlacement(t *testing.T) {
	for says, change := range map[string]func(t *testing.T, f *fixture, a *testAgent, id uint64){
		"": func(t *testing.T, f *fixture, a *testAgent, id uint64) {
			f.Confine(t, "orders", 1)
			a.assignments.want(id, nil)
		},
		"its memory is on NUMA nodes 0": func(t *testing.T, f *fixture, a *testAgent, id uint64) {
			f.Confine(t, "orders", 0)
			a.assignments.want(id, nil)
		},
		"the instance stopped during the move": func(t *testing.T, f *fixture, _ *testAgent, _ uint64) {
			require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "cgroup/db/orders")))
		},
	} {
		t.Run(says, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a := crowded(t)
				week(a, 0, 6)
				p, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{rebalance: true})
				require.NoError(t, err)
				finish := p.ended(t, a)
				a.rebalancer.conclude(nil, nil)
				require.True(t, a.moves.last.Load().Moving, "its memory is being moved")
				finish()
				a.Close()

				a = f.agent(t)
				a.rebalancer.conclude(nil, nil)
				a.tick(t.Context())
				require.True(t, a.Snapshot().Pool.Last.Moving, "this agent is to go on with it")
				change(t, f, a, p.in.Cgroup.ID)
				a.rebalancer.conclude(nil, nil)
				a.tick(t.Context())
				last := a.Snapshot().Pool.Last
				require.False(t, last.Moving)
				require.Contains(t, last.Err, says)
				require.Equal(t, says == "", last.Err == "")
				require.Equal(t, says == "", a.moves.last.Load().cooldown("/db/orders", time.Now()) == "")
				a.Close()
			})
		})
	}
}

func TestADamagedRecordOfMovesBeginsThePauseAnew(t *testing.T) {
	f, a := crowded(t)
	a.Close()
	fakenode.Write(t, a.moves.path(), "{")
	a = f.agent(t)
	require.Contains(t, a.Snapshot().Pool.Last.Err, "cannot read the record")
	require.Contains(t, a.Snapshot().Pool.Moves[0].NotNow, "at least one hour apart")
}

func TestMoveRespectsCPUOvercommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := crowded(t)
		f.AddInstance(t, "/db/busy", "busy")
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/busy/cpu.max"), "250000 100000\n") // of two CPUs
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/busy/memory.max"), "536870912\n")
		f.Confine(t, "busy", 1)
		require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d2", Lines: &pool.Rules{
			Class: "dense", CPU: pool.Default().CPU, Memory: pool.Default().Memory, From: "core", Rebalance: true,
		}}, false))
		a.tick(t.Context())
		week(a, 0, 6)
		_, err := a.Rebalance(t.Context(), "orders", 1, Options{})
		require.NoError(t, err)
		a.Close()
	})
}

func TestManualPinSurvivesAContainerRestart(t *testing.T) {
	f := newFixture(t)
	for _, path := range []string{"/pod1/first", "/pod1/second", "/pod2/first"} {
		f.AddInstance(t, path, "server").ID = "db/orders/server"
	}

	a := f.agent(t)
	first := &f.Result.Instances[0]
	second := &f.Result.Instances[1]
	other := &f.Result.Instances[2]
	tx := a.writer.Lock()
	defer tx.Unlock()
	files := func(in *state.Instance) []change.FileChange {
		return []change.FileChange{{Path: filepath.Join(f.Root, "cgroup", in.Cgroup.Path, "cpuset.mems"), CgroupID: in.Cgroup.ID, New: "1"}}
	}
	require.NoError(t, a.pins.record(first, files(first), true))
	require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "cgroup/pod1/first")))
	require.NoError(t, a.pins.record(second, files(second), false))
	require.True(t, a.assignments.isManual(second.Cgroup.ID))
	pins, err := readPins(a.cfg.StateDir)
	require.NoError(t, err)
	require.Len(t, pins, 1)
	require.True(t, pins[0].ByHand)
	require.NoError(t, a.pins.record(other, files(other), false))
	require.False(t, a.assignments.isManual(other.Cgroup.ID), "the pod was recreated")
}
