package injector

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// throttled is an agent that holds orders to a quarter of a CPU of the half it has.
func throttled(t *testing.T, f *fixture) (a *testAgent, cpu string) {
	t.Helper()
	f.AddInstance(t, "/db/orders", "orders")
	for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
	}

	a = f.agent(t)
	cpu = filepath.Join(f.Root, "cgroup/db/orders/cpu.max")
	got, lines, err := a.faults.Start(t.Context(), throttle("f1"), Options{})
	require.NoError(t, err)
	require.Equal(t, state.FaultActive, got.Phase)
	require.Equal(t, []string{`write ` + cpu + `: "50000 100000" -> "25000 100000"`}, lines)
	require.Equal(t, "25000 100000", fakenode.Read(t, cpu))
	return a, cpu
}

func TestCPUBurnIgnoresALimitSetByAFault(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
	}

	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cpu.max"), "max 100000\n")
	a := f.agent(t)
	_, _, err := a.faults.Start(t.Context(), throttle("f1"), Options{})
	require.NoError(t, err)
	a.tick(t.Context())
	_, _, err = a.faults.Start(t.Context(), chaos.Spec{UID: "f2", Kind: "cpu-burn", Instance: "orders", Duration: time.Hour},
		Options{DryRun: true})
	require.ErrorContains(t, err, "has no CPU limit")
}

func throttle(uid string) chaos.Spec {
	return chaos.Spec{UID: uid, Kind: "cpu-throttle", Instance: "orders", Duration: time.Minute, Params: map[string]string{"cpu": "0.25"}}
}

func TestALimitThatTheKubeletSetDuringAFaultStays(t *testing.T) {
	a, cpu := throttled(t, newFixture(t))
	fakenode.Write(t, cpu, "80000 100000\n")
	got, err := a.faults.Stop("f1")
	require.NoError(t, err)
	require.Equal(t, state.FaultEnded, got.Phase)
	require.True(t, got.Verified)
	require.Empty(t, got.Residue)
	require.Equal(t, `another process set cpu.max to "80000 100000" during the fault; the agent kept that value`, got.Err)
	require.Equal(t, "80000 100000", fakenode.Read(t, cpu))
}

func TestALoweredLimitEndsWithItsContainer(t *testing.T) {
	f := newFixture(t)
	a, cpu := throttled(t, f)
	f.restarted(t, "/db/orders", "orders")
	require.Eventually(t, func() bool { return a.faultNamed(t, "f1").Phase == state.FaultEnded }, fakenode.WaitTimeout, 10*time.Millisecond)
	got := a.faultNamed(t, "f1")
	require.Equal(t, "container ended", got.Reason)
	require.True(t, got.Verified)
	require.Empty(t, got.Residue)
	require.Equal(t, "50000 100000", fakenode.Read(t, cpu), "the next container has a limit of its own")
}

func TestTheNextAgentGivesALimitBack(t *testing.T) {
	f := newFixture(t)
	a, cpu := throttled(t, f)
	records, err := a.journal.Records()
	require.NoError(t, err)
	require.Len(t, records, 1)
	a.Close()
	require.Equal(t, "50000 100000", fakenode.Read(t, cpu), "an agent that stops ends its faults")
	// As an agent leaves it that is killed.
	fakenode.Write(t, cpu, "25000 100000\n")
	b := f.agent(t)
	require.NoError(t, b.journal.Append("f1", records[0].Data))
	b.Close()
	fakenode.Write(t, cpu, "25000 100000\n")

	c := f.agent(t)
	require.Equal(t, "50000 100000", fakenode.Read(t, cpu))
	got := c.faultNamed(t, "f1")
	require.Equal(t, "recovered", got.Reason)
	require.True(t, got.Verified)
	require.Empty(t, got.Residue)
}

func TestIneffectiveFaultsAreRejected(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	before := f.Content(t)
	for _, c := range []struct {
		kind, name, value, says string
	}{
		{"cpu-throttle", "cpu", "0.5", "already limited to 500m CPU"},
		{"thread-limit", "spare", "0", "the pids controller is not enabled"},
		{"disk-throttle", "riops", "5", "the io controller is not enabled"},
		{"process-kill", "signal", "KILL", "is not identified"},
	} {
		spec := chaos.Spec{UID: "f1", Kind: c.kind, Instance: "orders", Duration: time.Minute, Params: map[string]string{c.name: c.value}}
		_, _, err := a.faults.Start(t.Context(), spec, Options{})
		require.ErrorIs(t, err, reject.ErrRefused, c.kind)
		require.ErrorContains(t, err, c.says)
	}
	require.Equal(t, before, f.Content(t))
}

// serving starts a process that stands for the server of orders.
func serving(t *testing.T, f *fixture) (*state.Instance, <-chan error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	require.NoError(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	in := f.AddInstance(t, "/db/orders", "orders")
	in.MainPID = cmd.Process.Pid
	for _, file := range []string{"stat", "status"} {
		name := filepath.Join(strconv.Itoa(in.MainPID), file)
		b, err := os.ReadFile(filepath.Join("/proc", name))
		require.NoError(t, err)
		fakenode.Write(t, filepath.Join(f.Root, "proc", name), string(b))
	}

	var err error
	in.MainStarted, err = proc.Started("/proc", in.MainPID)
	require.NoError(t, err)
	require.NotZero(t, in.MainStarted)
	return in, ended
}

func TestAServerIsSignalledOnce(t *testing.T) {
	f := newFixture(t)
	in, ended := serving(t, f)
	a := f.agent(t)
	kill := chaos.Spec{
		UID:      "k1",
		Kind:     "process-kill",
		Instance: "orders",
		Duration: time.Minute,
		Params:   map[string]string{"signal": "TERM"},
	}
	_, lines, err := a.faults.Start(t.Context(), kill, Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, lines[0], `send signal "TERM" to process `+strconv.Itoa(in.MainPID))
	select {
	case err := <-ended:
		require.Fail(t, "a dry run ended the server", "%v", err)
	default:
	}
	for range 2 {
		got, _, err := a.faults.Start(t.Context(), kill, Options{Lease: 15 * time.Second})
		require.NoError(t, err)
		require.Equal(t, state.FaultEnded, got.Phase)
		require.Equal(t, "done", got.Reason)
		require.EqualValues(t, 1, got.Hits)
		require.False(t, got.Verified, "nothing was compared")
		require.Zero(t, got.LeaseUntil)
	}
	var status *exec.ExitError
	require.ErrorAs(t, <-ended, &status)
	require.Equal(t, syscall.SIGTERM, status.Sys().(syscall.WaitStatus).Signal())
	records, err := a.journal.Records()
	require.NoError(t, err)
	require.Empty(t, records, "nothing is left to be undone")

	kill.UID = "k2"
	_, _, err = a.faults.Start(t.Context(), kill, Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "has exited")
}

func TestReusedPIDIsNotSignalled(t *testing.T) {
	f := newFixture(t)
	in, ended := serving(t, f)
	in.MainStarted--
	a := f.agent(t)
	_, _, err := a.faults.Start(t.Context(), chaos.Spec{UID: "k1", Kind: "process-kill", Instance: "orders", Duration: time.Minute},
		Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "is no longer the server")
	select {
	case err := <-ended:
		require.Fail(t, "it was signalled", "%v", err)
	case <-time.After(50 * time.Millisecond):
	}
}

func TestASignalThatWouldNotArriveIsRefused(t *testing.T) {
	const term = "0000000000004000"
	for name, c := range map[string]struct{ status, says string }{
		"ignored":                      {"NSpid:\t7\nSigIgn:\t" + term + "\nSigCgt:\t0\n", "ignores SIGTERM"},
		"dropped by a container":       {"NSpid:\t7\t1\nSigIgn:\t0\nSigCgt:\t0\n", "the kernel would discard the signal"},
		"handled in a container":       {"NSpid:\t7\t1\nSigIgn:\t0\nSigCgt:\t" + term + "\n", ""},
		"not the first one in a pod":   {"NSpid:\t7\t12\nSigIgn:\t0\nSigCgt:\t0\n", ""},
		"deadly to a plain process":    {"NSpid:\t7\nSigIgn:\t0\nSigCgt:\t0\n", ""},
		"of a kernel that says little": {"Name:\tx\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			fakenode.Write(t, filepath.Join(root, "7/status"), c.status)
			err := signalHandler{root}.checkNotIgnored(&change.SignalSent{PID: 7, Signal: "TERM"})
			if c.says == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.says)
			}
			require.NoError(t, signalHandler{root}.checkNotIgnored(&change.SignalSent{PID: 7, Signal: "KILL"}), "nobody can refuse that")
		})
	}
}

func TestAnInterruptedSignalIsNotSentAgain(t *testing.T) {
	f := newFixture(t)
	in, ended := serving(t, f)
	a := f.agent(t)
	fault := &activeFault{Fault: state.Fault{UID: "k1", Kind: "process-kill", Instance: in.ID, Phase: state.FaultActive}}
	meta, err := fault.meta()
	require.NoError(t, err)
	op := &change.Operation{ID: "k1", Kind: "fault/process-kill", Instance: in.ID, BootID: "boot-1", Meta: meta, Changes: []change.Change{
		{Class: change.Signal, Signal: &change.SignalSent{PID: in.MainPID, Started: in.MainStarted, Signal: "KILL"}},
	}}
	record, err := op.Encode()
	require.NoError(t, err)
	require.NoError(t, a.journal.Append("k1", record))
	a.Close()
	got := f.agent(t).faultNamed(t, "k1")
	require.Equal(t, state.FaultEnded, got.Phase)
	require.False(t, got.Verified)
	require.Contains(t, got.Err, "its outcome is unknown")
	select {
	case err := <-ended:
		require.Fail(t, "it was signalled", "%v", err)
	case <-time.After(50 * time.Millisecond):
	}
}

func TestThePartitionsDiskIsFound(t *testing.T) {
	sys := t.TempDir()
	for file, content := range map[string]string{
		"devices/pci/sda/dev":            "8:0\n",
		"devices/pci/sda/sda2/dev":       "8:2\n",
		"devices/pci/sda/sda2/partition": "2\n",
		"devices/virtual/dm-1/dev":       "253:1\n",
	} {
		fakenode.Write(t, filepath.Join(sys, file), content)
	}

	require.NoError(t, os.MkdirAll(filepath.Join(sys, "dev/block"), 0o755))
	for number, dir := range map[string]string{"8:0": "pci/sda", "8:2": "pci/sda/sda2", "253:1": "virtual/dm-1"} {
		require.NoError(t, os.Symlink(filepath.Join("../../devices", dir), filepath.Join(sys, "dev/block", number)))
	}

	for d, want := range map[state.Device]string{{Major: 8, Minor: 2}: "8:0", {Major: 8}: "8:0", {Major: 253, Minor: 1}: "253:1"} {
		got, err := wholeDisk(sys, d)
		require.NoError(t, err)
		require.Equal(t, want, got.String())
	}

	_, err := wholeDisk(sys, state.Device{Minor: 45})
	require.ErrorContains(t, err, "0:45, which is not a block device")
	_, err = wholeDisk(sys, state.Device{Major: 9})
	require.ErrorContains(t, err, "9:0")
}

func TestDirectIOIsDetected(t *testing.T) {
	proc := t.TempDir()
	volume := state.Device{Major: 253, Minor: 1}
	fakenode.Write(t, filepath.Join(proc, "7/mountinfo"), "1 0 253:1 / /data rw - xfs /dev/dm-1 rw\n2 0 8:1 / /log rw - xfs /dev/sda1 rw\n")
	open := func(fd, flags, mount string) {
		fakenode.Write(t, filepath.Join(proc, "7/fdinfo", fd), "pos:\t0\nflags:\t"+flags+"\nmnt_id:\t"+mount+"\n")
	}
	direct := func(access int) string { return strconv.FormatInt(int64(syscall.O_DIRECT|access), 8) }
	open("3", direct(syscall.O_RDONLY), "1")
	open("4", "0100002", "2") // buffered, on another volume
	require.False(t, writesDirectly(proc, 7, volume))
	require.False(t, writesDirectly(proc, 8, volume))
	open("5", direct(syscall.O_RDWR), "1")
	open("6", "0110002", "1") // O_DSYNC
	require.True(t, writesDirectly(proc, 7, volume))
	open("7", "0100002", "1")
	require.False(t, writesDirectly(proc, 7, volume), "a buffered file would bypass the limit")
}

func TestABlkioCgroupWithChildrenIsNotThrottled(t *testing.T) {
	dir := t.TempDir()
	fakenode.Write(t, filepath.Join(dir, "tasks"), "7\n")
	require.NoError(t, checkBlkioLeaf(dir))
	fakenode.Write(t, filepath.Join(dir, "workers/tasks"), "8\n")
	require.ErrorContains(t, checkBlkioLeaf(dir), `child cgroup "workers": use disk-delay`)
}

func TestAProcessIsChosenByItsTitle(t *testing.T) {
	f := newFixture(t)
	in, _ := serving(t, f)
	proc := filepath.Join(f.Root, "proc", strconv.Itoa(in.MainPID))
	for file, text := range map[string]string{
		"comm":    "postgres\n",
		"cmdline": "postgres: walwriter \x00\x00",
		"task/" + strconv.Itoa(in.MainPID) + "/stat": fakenode.Read(t, filepath.Join(proc, "stat")),
	} {
		fakenode.Write(t, filepath.Join(proc, file), text)
	}

	other := filepath.Join(f.Root, "proc/99999999")
	fakenode.Write(t, filepath.Join(other, "stat"), fakenode.Read(t, filepath.Join(proc, "stat")))
	fakenode.Write(t, filepath.Join(other, "comm"), "postgres\n")
	fakenode.Write(t, filepath.Join(other, "cmdline"), "/usr/lib/postgresql/15/bin/postgres\x00-D\x00password\x00")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cgroup.procs"), strconv.Itoa(in.MainPID)+"\n99999999\n")
	a := f.agent(t)
	hang := chaos.Spec{
		UID:      "h1",
		Kind:     "process-hang",
		Instance: "orders",
		Duration: time.Minute,
		Params:   map[string]string{"process": "walwriter"},
	}
	_, lines, err := a.faults.Start(t.Context(), hang, Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, lines[0], "suspend process "+strconv.Itoa(in.MainPID)+" (")
	require.Contains(t, lines[0], `"postgres: walwriter"`)
	hang.Params["process"] = "password"
	_, _, err = a.faults.Start(t.Context(), hang, Options{DryRun: true})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, `its processes are "postgres", "postgres: walwriter"`)
}
