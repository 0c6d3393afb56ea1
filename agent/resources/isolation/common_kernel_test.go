//go:build kernel || kernelv1

package isolation

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

const (
	podsRoot = "/mooring-test-pods"
	dbPod    = podsRoot + "/db"
	noisyPod = podsRoot + "/noisy"
	generous = 2 * time.Minute
	briefly  = 50 * time.Millisecond
)

func onKernel(t testing.TB) *fixture {
	tree, err := cgroup.New("/sys/fs/cgroup")
	require.NoError(t, err)
	f := newFixture(t, host.New(host.Config{
		ProcRoot: "/proc", SysRoot: "/sys", CgroupRoot: "/sys/fs/cgroup", StateDir: t.TempDir(), BootID: "boot",
		Cgroups: tree, Clock: kernel.BootTime,
	}), cgroup.Files{}, dbPod)
	f.create(podsRoot, dbPod, dbPod+"/main")
	return f
}

// create creates cgroups, parents first. It writes nothing outside them, because a benchmark runs on the host.
func (f *fixture) create(dirs ...string) {
	for _, dir := range dirs {
		for _, controller := range []string{"cpu", "cpuacct", "memory", "blkio"} {
			require.NoError(f.t, os.MkdirAll(f.host.Cgroups().Dir(controller, dir), 0o755))
		}
		if !kerneltest.CgroupV1() && strings.Count(dir, "/") < 3 {
			f.write(dir, "cgroup.subtree_control", "+cpu +io +memory")
		}
		f.t.Cleanup(func() {
			require.Eventually(f.t, func() bool { return kerneltest.RemoveCgroup(kerneltest.CgroupDir(dir)) == nil }, generous, briefly)
		})
	}
}

// start runs a script in the container of a pod until stop is called or the test ends.
func (f *fixture) start(pod, script string) (pid int, stop func()) {
	join := ""
	for _, controller := range []string{"cpu", "cpuacct", "memory", "blkio"} {
		join += "echo $$ >" + f.host.Cgroups().Dir(controller, pod) + "/main/cgroup.procs; "
	}

	cmd := exec.Command("/bin/sh", "-c", join+script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(f.t, cmd.Start())
	stop = func() {
		if cmd.ProcessState == nil {
			require.NoError(f.t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
			_ = cmd.Wait()
		}
	}
	f.t.Cleanup(stop)
	return cmd.Process.Pid, stop
}

// onVolume gives the database a logical volume, and returns a script that reads it as fast as possible.
func (f *fixture) onVolume() (reader string) {
	v := dbserver.NewVolume(f.t, "isolation")
	f.db.DataDevice = state.Device{Major: v.Major, Minor: v.Minor}
	return "while :; do dd if=" + v.Path + " of=/dev/null bs=4k iflag=direct; done"
}

// requireReadRate checks the volume's own counter. A slow machine can only lower the rate.
func (f *fixture) requireReadRate(limit float64) {
	count := func() float64 {
		return number(strings.Fields(readFile("/sys/dev/block/"+f.db.DataDevice.String(), "stat"))[0])
	}
	// The kernel first grants the unused budget of the previous limit (tg_update_carryover in block/blk-throttle.c).
	for range 6 {
		started := time.Now()
		before := count()
		require.Eventually(f.t, func() bool { return count()-before > limit }, generous, briefly)
		if count()-before <= limit*(time.Since(started).Seconds()+0.4) {
			return
		}
	}
	f.t.Fatalf("the volume serves more than %v reads per second", limit)
}

// testDiskLimits takes the cgroup and the file that hold a limit on reads.
func testDiskLimits(t *testing.T, dir, file string) {
	f := onKernel(t)
	reader := f.onVolume()
	f.declared[0].Limits = state.IOLimits{ReadIOPS: 70, ReadBandwidth: 1e7, WriteIOPS: 100, WriteBandwidth: 2e7}
	problems := f.apply()
	require.Equal(t, kerneltest.CgroupV1(), problems != "", problems)
	for _, l := range f.db.Isolation.Limits {
		require.True(t, l.Applied, problems)
	}
	f.restart()
	f.declared[0].Limits = state.IOLimits{ReadIOPS: 40}
	require.Empty(t, f.apply())
	f.start(dbPod, reader)
	f.requireReadRate(40)
	limited := f.read(dir, file)

	for _, rate := range []int64{20, 5000} {
		name, value := cgroup.DiskLimit(f.host.Cgroups().Version(), f.db.DataDevice.String(), "riops", rate)
		write, err := f.host.Cgroups().PlanWrite(dbPod+"/main", name, value)
		require.NoError(t, err)
		fault := f.enforcer.ledger.operation("fault", write)
		require.NoError(t, f.faults.Prepare(fault))
		fault.Changes[0].File.New = cgroup.Tighten(*fault.Changes[0].File)
		require.NoError(t, f.faults.Apply(t.Context(), fault, true))
		f.apply() // before the fault is visible
		f.faulted = true
		f.declared[0].Limits = state.IOLimits{}
		f.apply()
		f.requireReadRate(float64(min(rate, 40)))
		require.NoError(t, f.faults.Undo(fault))
		require.Equal(t, limited, f.read(dir, file))
		f.faulted = false
		f.declared[0].Limits = state.IOLimits{ReadIOPS: 40}
	}
	f.declared = nil
	f.apply()
	require.Empty(t, f.read(dir, file))
}

func testEgress(t *testing.T) {
	f := onKernel(t)
	dbserver.Run(t, "sh", "-ec", `ip netns add db; ip link add db up type veth peer name eth0 netns db
		ip addr add 10.79.0.1/24 dev db; ip -n db addr add 10.79.0.2/24 dev eth0; ip -n db link set eth0 up`)
	defer dbserver.Run(t, "sh", "-ec", "ip link del db; ip netns del db")
	qdiscs := func() string { return dbserver.Run(t, "tc", "-n", "db", "qdisc") }
	original := qdiscs()
	l, err := net.Listen("tcp", "10.79.0.1:5001")
	require.NoError(t, err)
	defer l.Close()
	f.db.MainPID, _ = f.start(dbPod,
		`exec nsenter --net=/run/netns/db bash -c 'exec 3<>/dev/tcp/10.79.0.1/5001; read <&3; cat /dev/zero >&3'`)
	conn, err := l.Accept()
	require.NoError(t, err)
	defer conn.Close()
	var ns syscall.Stat_t
	require.NoError(t, syscall.Stat("/run/netns/db", &ns))
	f.db.NetNS = ns.Ino
	f.db.MainStarted, err = proc.Started("/proc", f.db.MainPID)
	require.NoError(t, err)

	for _, f.declared[0].Limits.Egress = range []int64{10 << 30, 1e6} {
		require.Empty(t, f.apply())
	}
	started := time.Now()
	fmt.Fprintln(conn)
	_, err = io.CopyN(io.Discard, conn, 1e6)
	require.NoError(t, err)
	require.Greater(t, time.Since(started), 900*time.Millisecond)
	require.Contains(t, qdiscs(), "rate 8Mbit")
	require.Regexp(t, "fq_codel .* parent 6d6c:1 ", qdiscs())
	requireShortRepliesPass(t, f, l, conn)
	for _, sent := range f.enforcer.node.Usage(state.SharedNetwork)["db"] {
		require.Greater(t, sent, 1e6)
	}

	f.restart()
	require.NoError(t, f.RestoreAll(io.Discard))
	require.Equal(t, original, qdiscs())
	dbserver.Run(t, "tc", "-n", "db", "qdisc", "add", "dev", "eth0", "root", "pfifo")
	require.Contains(t, f.apply(), "pfifo qdisc of other software")
}

// requireShortRepliesPass measures a round trip by the bulk bytes that arrive meanwhile. A slow machine delays some
// round trips, so the best one counts. In a single queue, each would wait behind all that is queued.
func requireShortRepliesPass(t *testing.T, f *fixture, l net.Listener, bulk net.Conn) {
	var received atomic.Int64
	go func() {
		for chunk := make([]byte, 1<<16); ; {
			n, err := bulk.Read(chunk)

			received.Add(int64(n))
			if err != nil {
				return
			}
		}
	}()
	f.start(dbPod, `exec nsenter --net=/run/netns/db bash -c 'exec 3<>/dev/tcp/10.79.0.1/5001; cat <&3 >&3'`)
	echo, err := l.Accept()
	require.NoError(t, err)
	defer echo.Close()
	require.Eventually(t, func() bool {
		before := received.Load()
		fmt.Fprintln(echo)
		_, err := echo.Read(make([]byte, 1))
		return err == nil && received.Load()-before < 8<<10
	}, generous, briefly)
}

// tick runs one step in which the database has spent this time. The clock of the snapshots advances by a second.
func (f *fixture) tick(spent state.TimeSplit) {
	for i := range f.snap.Instances {
		f.snap.Instances[i].Interval = state.Interval{Length: time.Second, HasStatements: true, Calls: 10, Time: spent}
	}
	f.snap.Time = f.snap.Time.Add(time.Second)
	f.step(f.t.Context(), &f.snap)
	f.Report(&f.snap)
}

// contended is a node on which the database always waits behind the pod "noisy", and every disk has a queue.
type contended struct {
	*node
	steps float64
}

func (*contended) CPUWaits([]string) (map[string]map[string]float64, error) {
	return map[string]map[string]float64{"db": {"noisy": 1}}, nil
}

func (c *contended) Disks() map[string]neighbor.DiskCounters {
	c.steps++
	all := c.node.Disks()
	for device := range all {
		all[device] = neighbor.DiskCounters{Reads: neighbor.Transfers{Requests: 10 * c.steps, Seconds: 10 * c.steps}}
	}
	return all
}

// testLoop caps a real neighbor in the given cgroup and file. The victim's waits are scripted, and a step lasts until
// the neighbor has done a fixed amount of work, so that the machine's speed does not matter.
func testLoop(t *testing.T, r state.SharedResource, dir, file string) {
	defer func(lease time.Duration) { capLease = lease }(capLease)
	capLease = 10 * time.Minute // nothing renews it between the steps
	f := onKernel(t)
	f.create(noisyPod, noisyPod+"/idle", noisyPod+"/main")
	f.addPod("noisy", noisyPod)
	f.rules.Throttle = true
	f.rules.ThrottleNamespaces = []string{"noisy"}
	f.snap.Time = time.Now()
	script := "while :; do :; done"
	wait := state.TimeSplit{RunQueue: time.Second}
	work := 400.0
	if r == state.SharedDisk {
		script = f.onVolume()
		wait = state.TimeSplit{Disk: time.Second}
		work = 100 * 4096
		// The cap must restore this limit. Without one, Linux 6.1 also counts no requests on cgroup v1.
		_, limit := cgroup.DiskLimit(f.host.Cgroups().Version(), f.db.DataDevice.String(), "riops", 1000)
		f.write(dir, file, limit)
	}
	used := func() (highest float64) {
		for _, n := range f.capper.node.usageOf(r, noisyPod) {
			highest = max(highest, n)
		}
		return highest
	}
	original := f.read(dir, file)
	capNeighbor := func() (stop func()) {
		f.detector = neighbor.NewDetector(&contended{node: f.capper.node}, nil)
		f.tick(state.TimeSplit{})
		_, stop = f.start(noisyPod, script)
		for step := 0; step < 4 && len(f.capper.active) == 0; step++ {
			before := used()
			require.Eventually(t, func() bool { return used()-before >= work }, generous, briefly)
			f.tick(wait)
		}
		first := f.read(dir, file)
		require.NotEqual(t, original, first, "%+v", f.db.Isolation)
		for range 3 {
			f.tick(wait)
		}
		require.NotContains(t, []string{original, first}, f.read(dir, file), "the second cut")
		return stop
	}

	stop := capNeighbor()
	require.Equal(t, "noisy/noisy", f.db.Isolation.Neighbors[0].Pod)
	if r == state.SharedDisk {
		var limit float64
		_, err := fmt.Sscanf(strings.Replace(f.read(dir, file), "rbps=max wbps=max riops=", "", 1), f.db.DataDevice.String()+" %g", &limit)
		require.NoError(t, err)
		f.requireReadRate(limit)
	}
	stop()
	for range 15 {
		f.tick(state.TimeSplit{})
	}
	require.Equal(t, original, f.read(dir, file), "the cap is no longer needed")

	f.restart()
	capNeighbor()
	if r == state.SharedCPU { // the lease runs out
		for _, a := range f.capper.active {
			require.NoError(t, keeper.Extend(f.capper.markers(), a.op.ID, kernel.BootTime()))
		}
		require.Eventually(t, func() bool { return f.read(dir, file) == original }, generous, briefly)
	}
	require.NoError(t, f.Suspend())
	f.tick(wait)
	require.Equal(t, original, f.read(dir, file))
	records, err := f.journal.Records()
	require.NoError(t, err)
	require.Empty(t, records)
	require.NoError(t, os.Remove(f.capper.markers()), "no marker is left")
}
