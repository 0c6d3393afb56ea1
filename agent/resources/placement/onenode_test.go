package placement

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// oneNode is a machine with one NUMA node of four cores with two threads each.
type oneNode struct {
	*fixture
	t *testing.T
	a *testAgent
}

func newOneNode(t *testing.T) *oneNode {
	t.Helper()
	f := pairs(t)
	node := filepath.Join(f.Root, "sys/devices/system/node")
	require.NoError(t, os.RemoveAll(filepath.Join(node, "node1")))
	for file, text := range map[string]string{"online": "0\n", "node0/cpulist": "0-7\n", "node0/distance": "10\n"} {
		fakenode.Write(t, filepath.Join(node, file), text)
	}
	for _, dir := range []string{"", "db"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", dir, "cpuset.mems.effective"), "0\n")
	}
	return &oneNode{fixture: f, t: t}
}

// starts starts a container, or starts it again. Its policy has some numa and cores; without a numa it has none.
func (m *oneNode) starts(name string, cpus int, numa, cores string) *state.Instance {
	m.t.Helper()
	m.stops(name)
	var d *state.Declared
	if numa != "" {
		d = &state.Declared{Namespace: "db", Pod: name, PodUID: name, Policy: "db/" + name, NUMA: numa, Cores: cores}
	}
	m.begins(m.t, name, cpus, d)
	fakenode.Write(m.t, m.file(name, "cpuset.mems"), "0\n")
	fakenode.Write(m.t, m.file(name, "memory.numa_stat"), "anon N0=41943040\nshmem N0=0\n")
	return &m.Result.Instances[len(m.Result.Instances)-1]
}

func (m *oneNode) stops(name string) {
	others := slices.DeleteFunc(slices.Clone(m.Result.Instances), func(in state.Instance) bool { return in.Name == name })
	m.ends(m.t, m.file(name, ""))
	m.Result.Instances = others
}

func (m *oneNode) file(name, file string) string {
	return filepath.Join(m.Root, "cgroup/db", name, file)
}

// restart has another agent take over, or the first one begin.
func (m *oneNode) restart() {
	if m.a != nil {
		m.a.Close()
	}
	m.a = m.agent(m.t)
}

// settles lets the agent work, after which instances run on these CPUs: a name, its list, and so on.
func (m *oneNode) settles(lists ...string) {
	m.t.Helper()
	m.a.discovery.Invalidate()
	for range 3 {
		m.a.tick(m.t.Context())
		m.a.reconciler.Reconcile(m.t.Context(), m.a.Snapshot())
	}
	m.a.tick(m.t.Context())
	for pair := range slices.Chunk(lists, 2) {
		m.runsOn(m.t, pair[0], pair[1])
	}
}

func (m *oneNode) status(name string) *state.InstanceStatus {
	m.t.Helper()
	in, err := m.a.Snapshot().Find(name)
	require.NoError(m.t, err)
	return in
}

func (m *oneNode) pin(name string, o Options) {
	m.t.Helper()
	_, err := m.a.Place(m.t.Context(), name, "", nil, o)
	require.NoError(m.t, err)
}

func TestOnOneNodeNothingIsWrittenWhereNobodyAsksForCores(t *testing.T) {
	m := newOneNode(t)
	m.starts("ledger", 6, state.NUMASingleNode, "")
	m.starts("orders", 6, state.NUMAMinimalNodes, "")
	m.starts("cache", 6, "", "")
	before := m.Content(t)
	m.restart()
	m.settles()
	require.NoFileExists(t, filepath.Join(m.a.cfg.StateDir, PinsFile))
	m.pin("cache", Options{}) // though their limits add up to more than there is
	m.settles()
	require.Equal(t, before, m.Content(t))
	for _, in := range m.a.Snapshot().Instances {
		require.Nil(t, in.Placement, in.ID)
		require.Empty(t, in.PlacementErr+in.CoresErr, in.ID)
	}
	require.EqualValues(t, 8000, m.a.Snapshot().Nodes[0].RoomMillicores)
}

func TestOnOneNodeAPolicyGivesCoresThatOthersLeave(t *testing.T) {
	for cores, own := range map[string]struct{ has, rest string }{"own": {"0-1", "2-7"}, "one-thread": {"0,2", "4-7"}} {
		t.Run(cores, func(t *testing.T) {
			m := newOneNode(t)
			m.starts("ledger", 2, state.NUMAMinimalNodes, "")
			m.starts("cache", 0, "", "")
			m.starts("orders", 2, state.NUMASingleNode, cores)
			m.restart()
			divided := func() {
				t.Helper()
				m.settles("orders", own.has, "ledger", own.rest, "cache", "0-7")
				in := m.status("orders")
				require.Equal(t, own.has, in.OwnCPUs)
				require.Equal(t, []int{0}, in.Placement.Nodes())
				require.Empty(t, in.PlacementErr+in.CoresErr)
			}
			divided()
			m.restart()
			divided()
			m.starts("ledger", 2, state.NUMAMinimalNodes, "")
			divided()
			m.starts("orders", 2, state.NUMASingleNode, cores)
			divided()

			m.mayHave(t, "ledger", 7)
			m.settles("orders", "0-7", "ledger", "0-7")
			require.Contains(t, m.status("orders").CoresErr, "node 0 lacks")
			m.mayHave(t, "ledger", 2)
			divided()

			// The next agent gives back what was left to one that has gone meanwhile.
			m.stops("orders")
			m.restart()
			m.settles("ledger", "0-7")
			require.Nil(t, m.status("ledger").Placement)
			_, err := m.a.pins.find(&m.status("ledger").Instance)
			require.ErrorContains(t, err, "has no entry for it")
		})
	}
}

func TestSingleNodeRestoresAllCPUs(t *testing.T) {
	for name, ends := range map[string]func(m *oneNode){
		"the policy wants no cores any more": func(m *oneNode) {
			d := *m.Result.Instances[1].Declared
			d.Cores = ""
			m.Result.Instances[1].Declared = &d
			m.settles()
		},
		"the policies are gone": func(m *oneNode) {
			m.Result.Instances[0].Declared = nil
			m.Result.Instances[1].Declared = nil
			m.settles()
		},
		"uninstall": func(m *oneNode) {
			m.a.Close()
			_, err := m.uninstall(m.t)
			require.NoError(m.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newOneNode(t)
			m.starts("ledger", 2, state.NUMASingleNode, "")
			m.starts("orders", 2, state.NUMASingleNode, "own")
			before := m.Content(t)
			m.restart()
			m.settles("orders", "0-1", "ledger", "2-7")
			ends(m)
			require.Equal(t, before, m.Content(t))
		})
	}
}

func TestOnOneNodeCoresAreGivenByHand(t *testing.T) {
	m := newOneNode(t)
	m.starts("ledger", 2, state.NUMASingleNode, "")
	m.starts("cache", 5, "", "")
	m.starts("orders", 2, "", "")
	fakenode.Write(t, m.file("orders", "memory.max"), "8589934592\n") // more than there is, which is nothing to cores
	m.restart()
	m.pin("cache", Options{})
	before := m.Content(t)
	_, err := m.a.Place(t.Context(), "orders", "", nil, Options{Cores: "own"})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "node 0 lacks 1000m CPU")
	require.Equal(t, before, m.Content(t))

	m.mayHave(t, "cache", 1)
	m.settles()
	m.pin("orders", Options{Cores: "own"})
	divided := []string{"orders", "0-1", "ledger", "2-7", "cache", "2-7"}
	m.settles(divided...)
	for range 2 { // the second time it is known by what was noted the first time
		m.starts("orders", 2, "", "")
		m.starts("cache", 1, "", "")
		m.settles(divided...)
		m.restart()
	}
	m.pin("ledger", Options{Cores: "one-thread"})
	m.starts("ledger", 2, state.NUMASingleNode, "")
	m.settles("orders", "0-1", "ledger", "2,4", "cache", "6-7")
	m.pin("ledger", Options{Cores: CoresShared})
	m.settles(divided...)
	m.pin("cache", Options{Everywhere: true})
	m.settles("orders", "0-1", "ledger", "2-7", "cache", "0-7")
	m.pin("orders", Options{Everywhere: true})
	m.settles("orders", "0-7", "ledger", "0-7", "cache", "0-7")
}

func TestOnOneNodeAListThatSomebodyChoseStays(t *testing.T) {
	m := newOneNode(t)
	m.starts("ledger", 2, state.NUMASingleNode, "")
	m.starts("orders", 2, state.NUMASingleNode, "own")
	fakenode.Write(t, m.file("ledger", "cpuset.cpus"), "1-2\n")
	m.restart()
	m.settles("orders", "4-5", "ledger", "1-2")
	fakenode.Write(t, m.file("orders", "cpuset.cpus"), "6\n")
	m.settles("orders", "6", "ledger", "1-2")
	require.Equal(t, reasonUnmanagedCpuset, m.status("orders").CoresErr)
}

func TestOnOneNodeCoresAreOfThoseThatTheKubeletShares(t *testing.T) {
	m := newOneNode(t)
	for name, cpus := range map[string]int{"ledger": 2, "cache": 4} {
		in := m.starts(name, cpus, state.NUMASingleNode, "")
		in.Source = "kubernetes"
		in.PodUID = name
	}

	m.starts("orders", 2, state.NUMASingleNode, "own").Source = "kubernetes"
	gives := func(own, shared string) {
		fakenode.Write(t, filepath.Join(m.Root, "proc/1/root", fakenode.CPUManagerState),
			fmt.Sprintf(`{"policyName":"static","defaultCpuSet":%q,"entries":{"cache":{"db":%q}}}`, shared, own))
		for name, list := range map[string]string{"cache": own, "ledger": shared, "orders": shared} {
			fakenode.Write(t, m.file(name, "cpuset.cpus"), list+"\n")
		}
	}
	gives("0-3", "4-7")
	m.restart()
	for range writer.MaxRewrites + 1 { // that is no fight
		m.settles("cache", "0-3", "orders", "4-5", "ledger", "6-7")
		gives("4-7", "0-3")
		m.settles("cache", "4-7", "orders", "0-1", "ledger", "2-3")
		gives("0-3", "4-7")
	}

	m.settles()
	m.stops("orders")
	m.settles("cache", "0-3", "ledger", "4-7")
}

func TestSingleNodeStopsAfterRepeatedOverwrites(t *testing.T) {
	for _, name := range []string{"orders", "ledger"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newOneNode(t)
				m.starts("ledger", 2, state.NUMASingleNode, "")
				m.starts("orders", 2, state.NUMASingleNode, "own")
				m.restart()
				for range writer.MaxRewrites + 1 {
					m.settles("orders", "0-1", "ledger", "2-7")
					time.Sleep(time.Second)
					fakenode.Write(t, m.file(name, "cpuset.cpus"), "0-7\n")
				}

				m.settles("orders", "0-7", "ledger", "0-7")
				require.Contains(t, m.status(name).PlacementErr, "so placement is suspended until")
				require.NotEmpty(t, m.status("orders").CoresErr)
				require.Empty(t, m.status("orders").OwnCPUs)
				time.Sleep(writer.MinSuspension)
				m.settles("orders", "0-1", "ledger", "2-7")
				require.Empty(t, m.status(name).PlacementErr)
			})
		})
	}
}
