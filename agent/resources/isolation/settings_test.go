package isolation

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const fakePod = "/kubepods/poddb"

func onFakeNode(t *testing.T, stateDir string, protect ...string) *fixture {
	n := fakenode.NewNode(t)
	fakenode.Write(t, n.Root+"/sys/dev/block/8:0/dev", "8:0\n")
	f := newFixture(t, n.Host(t, stateDir, kernel.BootTime), cgroup.Files{Write: fakecgroup.Write}, fakePod)
	for _, dir := range []string{"/kubepods", fakePod, fakePod + "/main"} {
		for file, value := range map[string]string{
			"cpu.weight": "39", "cpu.max": "100000 100000", "memory.max": "max", "memory.low": "0", "io.max": "",
		} {
			f.write(dir, file, value)
		}
	}

	f.rules.Protect = protect
	f.db.DataDevice = state.Device{Major: 8}
	return f
}

func TestSettingsOutlastTheAgentAndAreRestored(t *testing.T) {
	f := onFakeNode(t, t.TempDir(), "CPU", "Memory")
	require.Empty(t, f.apply())
	require.Equal(t, map[string]uint64{
		"poddb CPUWeight": 10000, "main MemoryLow": 64 << 20, "poddb MemoryLow": 64 << 20, "kubepods MemoryLow": 64 << 20,
	}, f.units)

	f.restart()
	instances := f.snap.Instances
	f.snap.Instances = nil
	f.apply()
	require.Equal(t, "10000", f.read(fakePod, "cpu.weight"), "while the server restarts")

	f.snap.Instances = instances
	f.rules.Grades["db"] = state.GradeImportant
	require.Empty(t, f.apply())
	require.Equal(t, "33554432", f.read("/kubepods", "memory.low"))

	f.restart()
	require.NoError(t, f.RestoreAll(io.Discard))
	require.Equal(t, []string{"39", "0"}, []string{f.read(fakePod, "cpu.weight"), f.read("/kubepods", "memory.low")})
	require.Equal(t, map[string]uint64{"poddb CPUWeight": 39, "main MemoryLow": 0, "poddb MemoryLow": 0, "kubepods MemoryLow": 0}, f.units)
}

func TestARestoredWeightMatchesTheCurrentSize(t *testing.T) {
	for _, byKubelet := range []bool{false, true} {
		f := onFakeNode(t, t.TempDir(), "CPU")
		f.apply()

		f.write(fakePod, "cpu.max", "200000 100000")
		if byKubelet {
			f.write(fakePod, "cpu.weight", "79")
		}

		require.Empty(t, f.apply())
		require.Equal(t, "10000", f.read(fakePod, "cpu.weight"))
		f.rules.Protect = nil
		f.apply()
		require.Equal(t, "79", f.read(fakePod, "cpu.weight"))
	}
}

// underKubelet restarts the agent on a node whose kubelet resizes pods. With "", the API server has not answered.
func (f *fixture) underKubelet(version string) {
	f.api = fakenode.APIServer{}
	if version != "" {
		f.api = fakenode.APIServer{Kubelet: version, ServesResize: new(true)}
	}
	f.restart()
}

func TestAWeightThatTheKubeletReportsStaysAtTheRequest(t *testing.T) {
	for grade, weight := range map[state.Grade]string{state.GradeCore: "10000", state.GradeImportant: "2500", state.GradeLongTail: "10"} {
		f := onFakeNode(t, t.TempDir(), "CPU", "Memory")
		f.rules.Grades["db"] = grade

		f.underKubelet("")
		require.Contains(t, f.apply(), "the kubelet's version")
		require.Equal(t, "39", f.read(fakePod, "cpu.weight"))

		f.underKubelet("v1.35.1")
		require.Empty(t, f.apply())
		require.Equal(t, weight, f.read(fakePod, "cpu.weight"))

		f.underKubelet("")
		f.apply()
		require.Equal(t, weight, f.read(fakePod, "cpu.weight"), "an outage of the API server removes no protection")

		f.write(fakePod, "cpu.max", "200000 100000") // a resize that bypasses the kubelet keeps the request
		f.underKubelet("v1.37.2")
		require.Regexp(t, "^CPU protection: .* as the pod's CPU request.*$", f.apply())
		require.Equal(t, "39", f.read(fakePod, "cpu.weight"))
		require.EqualValues(t, 39, f.units["poddb CPUWeight"])
	}
}

func TestTheLowestGradeNeverGainsWeight(t *testing.T) {
	f := onFakeNode(t, t.TempDir(), "CPU")
	f.write(fakePod, "cpu.weight", "4")
	f.apply()
	f.rules.Grades["db"] = state.GradeLongTail
	require.Empty(t, f.apply())
	require.Equal(t, "4", f.read(fakePod, "cpu.weight"))
}

func TestSettingsYieldToOtherPrograms(t *testing.T) {
	for _, file := range []string{"memory.low", "memory.min"} {
		f := onFakeNode(t, t.TempDir(), "Memory")
		f.write(fakePod, file, "4096")
		require.Contains(t, f.apply(), "another program")
		require.Equal(t, []string{"4096", "0"}, []string{f.read(fakePod, file), f.read(fakePod+"/main", "memory.low")})
	}

	f := onFakeNode(t, t.TempDir(), "CPU")
	for range 4 {
		require.Empty(t, f.apply())
		f.write(fakePod, "cpu.weight", "50")
	}

	for range 2 {
		require.Contains(t, f.apply(), "left alone until")
		require.Equal(t, "50", f.read(fakePod, "cpu.weight"))
	}
}

func TestMemoryProtectionOutlastsUpdatesOfTheContainer(t *testing.T) {
	for file, format := range map[string]string{
		"cpu.max": "%d0000 100000", "cpu.weight": "%d", "memory.max": "%d00000000", "cpuset.cpus": "0-%d", "cpuset.mems": "%d",
	} {
		for _, passBetween := range []bool{false, true} {
			f := onFakeNode(t, t.TempDir(), "Memory")
			f.underKubelet("v1.37.2")
			require.Empty(t, f.apply())

			for stage := 7; stage > 0; stage-- {
				f.write(fakePod+"/main", file, fmt.Sprintf(format, stage))
				if passBetween { // a pin tells the runtime only after the memory has migrated
					require.Empty(t, f.apply())
				}
				f.write(fakePod+"/main", "memory.low", "0")
				require.Empty(t, f.apply(), file)
				require.Equal(t, "67108864", f.read(fakePod+"/main", "memory.low"))
			}
		}
	}
}

func TestMemoryProtectionYieldsToResetsWithoutAnUpdate(t *testing.T) {
	f := onFakeNode(t, t.TempDir(), "Memory")
	f.underKubelet("v1.37.2")
	for range 4 {
		require.Empty(t, f.apply())
		f.write(fakePod+"/main", "memory.low", "0")
	}
	require.Contains(t, f.apply(), "left alone until")
}

func TestUnsafeLimitsAreReported(t *testing.T) {
	for problem, change := range map[string]func(*fixture){
		"shared file system":    func(f *fixture) { f.users[f.db.DataDevice] = "etcd" },
		"cannot verify":         func(f *fixture) { f.users = nil },
		"not on a block device": func(f *fixture) { f.db.DataDevice = state.Device{Minor: 40} },
		"other processes":       func(f *fixture) { f.db.Cgroup.Shared = "other processes" },
		"hostNetwork": func(f *fixture) {
			f.db.HostNetwork = true
			f.declared[0].Limits = state.IOLimits{Egress: 1e6}
		},
	} {
		f := onFakeNode(t, t.TempDir())
		f.declared[0].Limits.ReadIOPS = 100
		change(f)
		require.Contains(t, f.apply(), problem)
		require.False(t, f.db.Isolation.Limits[0].Applied)
		require.Empty(t, f.read(fakePod, "io.max"))
	}
}

func TestALimitIsRemovedWhileItsServerIsDown(t *testing.T) {
	f := onFakeNode(t, t.TempDir())
	f.declared[0].Limits.ReadIOPS = 10
	require.Empty(t, f.apply())
	f.snap.Instances = nil
	f.declared[0].Limits.ReadIOPS = 0
	f.apply()
	require.NotContains(t, f.read(fakePod, "io.max"), "riops=10")
}

func TestARejectedSettingCanBeRemoved(t *testing.T) {
	f := onFakeNode(t, t.TempDir(), "CPU")
	f.files.Write = func(int, string, string) error { return io.ErrShortWrite }
	f.restart()
	require.Contains(t, f.apply(), "short write")
	require.NoError(t, f.RestoreAll(io.Discard))
}

func TestTheLowestGradeAloneDoesNotEnableIOCost(t *testing.T) {
	p := planner{rules: &state.IsolationRules{Protect: []string{"Disk"}}, version: 2}
	low := database{grade: state.GradeLongTail, container: "/a/b", disks: []string{"8:0"}}
	require.Empty(t, p.plan([]database{low}))
	require.Len(t, p.plan([]database{low, {grade: state.GradeCore, container: "/c/d", disks: low.disks}}), 2)
}

func TestAPolicysNameDoesNotIdentifyACluster(t *testing.T) {
	f := onFakeNode(t, t.TempDir())
	f.declared[0].Namespace = "bank"
	f.declared[0].Policy = "bank/db"
	require.Empty(t, f.observe(&f.snap, &f.rules, f.declared)["db"].Cluster)
}

func TestDiskProtectionReportsWhereItCannotWork(t *testing.T) {
	for problem, files := range map[string][]string{
		"bio-based": nil, "RAID 4, 5 and 6": {"mq/0", "md/level"}, "nothing else on the node": {"mq/0"},
	} {
		f := onFakeNode(t, t.TempDir(), "Disk")
		for _, file := range files {
			fakenode.Write(t, f.host.SysRoot()+"/dev/block/8:0/"+file, "raid5\n")
		}
		require.Contains(t, f.apply(), problem)
		require.Empty(t, f.enforcer.ledger.Entries)

		f.addPod("job", "/kubepods/podjob")
		f.write("/kubepods/podjob", "io.stat", "8:0 rios=5")
		require.NotContains(t, f.apply(), "nothing else on the node")
	}
}

func TestMultipathDeviceCountsAsTheDisk(t *testing.T) {
	volume := t.TempDir()
	for file, content := range map[string]string{
		"dev": "253:1", "slaves/dm-0/dev": "253:0", "slaves/dm-0/mq/0": "", "slaves/dm-0/slaves/sda/dev": "8:0",
	} {
		fakenode.Write(t, volume+"/"+file, content)
	}
	require.Equal(t, []string{"253:1", "253:0"}, stackAt(volume))
}

func TestAncestorsProtectOnlyUsedMemory(t *testing.T) {
	f := onFakeNode(t, t.TempDir(), "Memory")
	for _, c := range []struct{ used, protected int64 }{{10, 16}, {3, 16}, {64, 64}} {
		f.db.Resources.MemoryUsageBytes = c.used << 20
		require.Empty(t, f.apply())
		require.EqualValues(t, c.protected<<20, number(f.read("/kubepods", "memory.low")))
		require.EqualValues(t, 64<<20, number(f.read(fakePod, "memory.low")))
	}
}

func TestTimeAtALimit(t *testing.T) {
	f := onFakeNode(t, t.TempDir())
	f.declared[0].Limits.ReadIOPS = 100
	f.apply()
	for _, reads := range []string{"490", "600", "1100"} {
		f.write(fakePod, "io.stat", "7:0 8:0 rbytes=1 wbytes=0 rios="+reads+" wios=0")
		f.snap.Time = f.snap.Time.Add(enforceInterval)
		f.enforce(t.Context(), &f.snap)
	}
	f.Report(&f.snap)
	require.Equal(t, 2*enforceInterval, f.db.Isolation.Limits[0].AtLimit)
}

func TestFaultsAndResizesDisturbAPodForAWhile(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"resize": func(f *fixture) { f.db.Resources.CPUMillicores = 500 },
		"limit":  func(f *fixture) { f.db.Declared = &state.Declared{Limits: state.IOLimits{ReadIOPS: 100}} },
		"fault": func(f *fixture) {
			f.snap.Faults = []state.Fault{{Instance: "db", Phase: state.FaultEnded, Ended: f.snap.Time}}
		},
	} {
		f := onFakeNode(t, t.TempDir())
		f.apply()
		var intervals trendbook.Intervals
		disturbedAfter := func(d time.Duration) bool {
			f.snap.Time = f.snap.Time.Add(d)
			intervals.Report(&f.snap)
			return f.observe(&f.snap, &f.rules, f.declared)["db"].Disturbed
		}
		require.False(t, disturbedAfter(0), name)
		change(f)
		require.True(t, disturbedAfter(time.Second), name)
		require.False(t, disturbedAfter(neighbor.RecoveryTime), name)
	}
}

func TestCompatStateFile(t *testing.T) {
	contract.Fixture(t, StateFile, func(t *testing.T, dir string) {
		stateDir := t.TempDir()
		onFakeNode(t, stateDir, "CPU").apply()
		contract.Write(t, dir, StateFile, contract.Read(t, stateDir, StateFile))
	}, func(t *testing.T, dir string) {
		e := onFakeNode(t, dir).enforcer.ledger.Entries[setting{Cgroup: fakePod, File: "cpu.weight"}.key()]
		require.Equal(t, []any{"10000", "39", int64(1000)}, []any{e.Value, e.Original, e.Millicores})
	})
}

func TestAStepIncludesTheTicksOfRequests(t *testing.T) {
	f := onFakeNode(t, t.TempDir())
	f.apply()
	f.step(t.Context(), &f.snap)
	f.db.Interval = state.Interval{Length: minStep / 2, HasStatements: true, Calls: 3}
	for _, calls := range []uint64{6, 3} {
		f.snap.Time = f.snap.Time.Add(minStep / 2)
		f.step(t.Context(), &f.snap)
		require.Equal(t, calls, f.observe(&f.snap, &f.rules, f.declared)["db"].Interval.Calls)
	}
}
