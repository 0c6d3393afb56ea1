package keeper

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// TestMain lets the test binary stand in for the agent's: Arm starts it again
// with the keeper's arguments.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == Command {
		if Main(os.Args[2]) != nil {
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// frozen makes a directory that looks like a frozen cgroup.
func frozen(t *testing.T) Duty {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cgroup.events"), []byte("frozen 0\n"), 0o644))
	return duty(t, change.Freeze, filepath.Join(dir, "cgroup.freeze"), "1", "0")
}

// duty is to write old to a file that holds fresh.
func duty(t *testing.T, class change.Class, file, fresh, old string) Duty {
	t.Helper()
	require.NoError(t, os.WriteFile(file, []byte(fresh), 0o644))
	fi, err := os.Stat(filepath.Dir(file))
	require.NoError(t, err)
	return Duty{
		Changes: []change.Change{
			{Class: class, File: &change.FileChange{Path: file, CgroupID: fi.Sys().(*syscall.Stat_t).Ino, New: fresh, Old: old}},
		},
		Deadline: bootTime() + 300*time.Millisecond,
	}
}

// path is the control file of a duty.
func (d Duty) path() string { return d.Changes[0].File.Path }

// cgroups makes a directory that looks like a cgroup hierarchy with room for a
// keeper.
func cgroups(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(root, "mooring.keeper"), 0o755))
	for _, f := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, f), nil, 0o644))
	}
	return root
}

func TestAKeeperThatCannotLeaveTheAgentsCgroupIsRefused(t *testing.T) {
	dir := t.TempDir()
	require.ErrorContains(t, Arm(dir, t.TempDir(), "f1", frozen(t)), "no cgroup hierarchy")
	require.True(t, missing(filepath.Join(dir, "f1")))
}

func TestSweepRevertsOrphanedFaults(t *testing.T) {
	dir := t.TempDir()
	lost := frozen(t)
	known := frozen(t)
	for uid, d := range map[string]Duty{"lost": lost, "known": known} {
		b, err := json.Marshal(d)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, uid), b, 0o600))
	}

	require.NoError(t, os.WriteFile(filepath.Join(dir, "torn"), []byte("{"), 0o600))
	require.ErrorContains(t, Sweep(dir, func(uid string) bool { return uid == "known" }), "torn")
	require.Equal(t, "0", content(t, lost))
	require.Equal(t, "1", content(t, known))
	require.True(t, missing(filepath.Join(dir, "lost")))
	require.False(t, missing(filepath.Join(dir, "known")))
	require.NoError(t, Sweep(filepath.Join(dir, "absent"), nil))
}

func content(t *testing.T, d Duty) string {
	t.Helper()
	b, err := os.ReadFile(d.path())
	require.NoError(t, err)
	return strings.TrimSpace(string(b))
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// never polls on the test's goroutine. The last poll of require.Never can outlive the test, and then finds its
// files deleted.
func never(t *testing.T, what string, duration time.Duration, happens func() bool) {
	t.Helper()

	for start := time.Now(); time.Since(start) < duration; time.Sleep(time.Millisecond) {
		require.False(t, happens(), what)
	}
}

func TestAKeeperRestoresAtTheDeadlineAndNotBefore(t *testing.T) {
	dir := t.TempDir()
	d := frozen(t)
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	require.Eventually(t, func() bool {
		done := content(t, d) == "0"
		require.False(t, done && bootTime() < d.Deadline, "restored too early")
		return done
	}, time.Minute, 5*time.Millisecond)
	require.Less(t, bootTime()-d.Deadline, time.Second)
	// A freeze that comes late is undone as well.
	require.NoError(t, os.WriteFile(d.path(), []byte("1"), 0o644))
	require.Eventually(t, func() bool { return content(t, d) == "0" }, time.Minute, 5*time.Millisecond)
	require.NoError(t, Disarm(dir, "f1"))
	// What comes after it was disarmed is somebody else's.
	require.NoError(t, os.WriteFile(d.path(), []byte("1"), 0o644))
	never(t, "the value is restored", 2*poll, func() bool { return content(t, d) == "0" })
}

func TestAKeeperGoesOnUntilItHasSucceeded(t *testing.T) {
	dir := t.TempDir()
	work := t.TempDir()
	debt := filepath.Join(work, "debt")
	tried := filepath.Join(work, "tried")
	well := filepath.Join(work, "well")
	require.NoError(t, os.WriteFile(debt, nil, 0o600))
	undo := []string{"/bin/sh", "-c", `echo >>"$0"; test -e "$1"`, tried, well}
	d := Duty{
		Changes: []change.Change{
			{Class: change.Command, Command: &change.CommandRun{Name: "x", Revert: undo, Timeout: 5 * time.Second, Debt: debt}},
		},
		Deadline: bootTime() - 2*Vigil,
	}
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	require.Eventually(t, func() bool {
		b, err := os.ReadFile(tried)
		return err == nil && len(b) >= 2
	}, 20*time.Second, 10*time.Millisecond)
	require.False(t, missing(debt))
	require.NoError(t, os.WriteFile(well, nil, 0o600))
	require.Eventually(t, func() bool { return missing(debt) && missing(filepath.Join(dir, "f1")) }, 20*time.Second, 10*time.Millisecond)
}

func TestAKeeperWhoseDiskHangsActsAtTheDeadlineItKnows(t *testing.T) {
	dir := t.TempDir()
	d := frozen(t)
	d.Deadline = bootTime() + 3*time.Second
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	// Whoever opens a pipe for reading waits until somebody writes.
	marker := filepath.Join(dir, "f1")
	pipe := filepath.Join(dir, ".pipe")
	require.NoError(t, unix.Mkfifo(pipe, 0o600))
	require.NoError(t, os.Rename(pipe, marker))
	require.Eventually(t, func() bool { return content(t, d) == "0" }, 20*time.Second, 5*time.Millisecond)
	require.GreaterOrEqual(t, bootTime(), d.Deadline)
	w, err := os.OpenFile(marker, os.O_WRONLY, 0)
	require.NoError(t, err)
	require.NoError(t, Disarm(dir, "f1"))
	require.NoError(t, w.Close(), "now the keeper finds that it was disarmed")
}

func TestReadingAMarkerWritesNothing(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, writeMarker(dir, "f1", frozen(t)))
	marker := filepath.Join(dir, "f1")
	old := time.Now().Add(-48 * time.Hour).Truncate(time.Second)
	require.NoError(t, os.Chtimes(marker, old, time.Now()))
	_, err := read(marker)
	require.NoError(t, err)
	var st unix.Stat_t
	require.NoError(t, unix.Stat(marker, &st))
	require.Equal(t, old.Unix(), st.Atim.Sec)
}

func TestAKilledKeeperIsReplaced(t *testing.T) {
	dir := t.TempDir()
	d := frozen(t)
	root := cgroups(t)
	d.Deadline = bootTime() + 3*time.Second
	require.NoError(t, Arm(dir, root, "f1", d))
	b, err := os.ReadFile(filepath.Join(root, "mooring.keeper/cgroup.procs"))
	require.NoError(t, err)
	pid, err := strconv.Atoi(string(b))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	require.Eventually(t, func() bool { return content(t, d) == "0" }, 10*time.Second, 5*time.Millisecond)
	require.GreaterOrEqual(t, bootTime(), d.Deadline)
	require.NoError(t, Disarm(dir, "f1"))
}

func TestADisarmedKeeperDoesNothing(t *testing.T) {
	dir := t.TempDir()
	d := frozen(t)
	d.Deadline = bootTime() + 3*time.Second // a busy machine takes its time to start a keeper
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	require.NoError(t, Disarm(dir, "f1"))
	require.NoError(t, Disarm(dir, "f1"), "twice is fine")
	never(t, "the value is restored", 4*time.Second, func() bool { return content(t, d) == "0" })
}

func TestAKeeperLeavesAnotherCgroupAlone(t *testing.T) {
	d := frozen(t)
	d.Changes[0].File.CgroupID++
	require.NoError(t, restore(d))
	require.Equal(t, "1", content(t, d))
	d.Changes[0].File.Path = filepath.Join(t.TempDir(), "gone", "cgroup.freeze")
	require.NoError(t, restore(d))
}

func TestAKeeperGivesALimitBackThatIsStillTheFaults(t *testing.T) {
	dir := t.TempDir()
	d := duty(t, change.File, filepath.Join(dir, "cpu.max"), "50000 100000", "max 100000")
	d.Changes = append(d.Changes, duty(t, change.File, filepath.Join(dir, "pids.max"), "40", "500").Changes...)
	// The kubelet has resized the container meanwhile.
	require.NoError(t, os.WriteFile(d.path(), []byte("200000 100000"), 0o644))
	markers := t.TempDir()
	require.NoError(t, Arm(markers, cgroups(t), "f1", d))
	threads := Duty{Changes: d.Changes[1:]}
	require.Eventually(t, func() bool { return content(t, threads) == "500" }, time.Minute, 5*time.Millisecond)
	require.Equal(t, "200000 100000", content(t, d))
	require.NoError(t, Disarm(markers, "f1"))
}

func TestAMarkerOfAnotherVersionIsLeftToItsKeeper(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "old"), []byte(`{"file":"/x/cgroup.freeze","cgroupId":1,"old":"0"}`), 0o600))
	require.ErrorContains(t, Sweep(dir, func(string) bool { return false }), "lists no change")
	require.False(t, missing(filepath.Join(dir, "old")))
}

func TestArmRefusesWhatCannotNameAFile(t *testing.T) {
	for _, uid := range []string{"", "../x", "a/b", ".hidden"} {
		require.Error(t, Arm(t.TempDir(), cgroups(t), uid, frozen(t)), uid)
	}
}

func TestMainRefusesAMarkerItCannotRead(t *testing.T) {
	require.Error(t, Main(filepath.Join(t.TempDir(), "absent")))
	marker := filepath.Join(t.TempDir(), "m")
	require.NoError(t, os.WriteFile(marker, []byte("{"), 0o600))
	require.Error(t, Main(marker))
}

func TestAnExtendedKeeperWaitsLonger(t *testing.T) {
	dir := t.TempDir()
	d := frozen(t)
	d.Deadline = bootTime() + 1500*time.Millisecond
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	last := bootTime() + 4*time.Second
	require.NoError(t, Extend(dir, "f1", last))
	require.Eventually(t, func() bool {
		done := content(t, d) == "0"
		require.False(t, done && bootTime() < last, "restored too early")
		return done
	}, 10*time.Second, 5*time.Millisecond)
	require.Less(t, bootTime()-last, 2*time.Second)
	require.NoError(t, Disarm(dir, "f1"))
	require.ErrorIs(t, Extend(dir, "f1", last), fs.ErrNotExist, "a keeper that was dismissed is not called back")
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, entries)
}

func TestSweepDropsAMarkerThatWasNotFinished(t *testing.T) {
	dir := t.TempDir()
	d := frozen(t)
	require.NoError(t, writeMarker(dir, "known", d))
	require.NoError(t, os.WriteFile(filepath.Join(dir, ".known"), []byte(`{"file":`), 0o600))
	require.NoError(t, Sweep(dir, func(uid string) bool { return uid == "known" }))
	require.True(t, missing(filepath.Join(dir, ".known")))
	require.False(t, missing(filepath.Join(dir, "known")))
	require.Equal(t, "1", content(t, d))
}

func TestSweepDropsWhatAPowerFailureLeftOfAMarker(t *testing.T) {
	dir := t.TempDir()
	for uid, content := range map[string]string{"empty": "", "zeros": strings.Repeat("\x00", 300)} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, uid), []byte(content), 0o600))
	}
	require.NoError(t, Sweep(dir, func(string) bool { return false }))
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, entries)
}

func TestAKeeperLeavesEveryHierarchyOfVersion1(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"systemd/mooring.keeper", "unified/mooring.keeper", "memory", "freezer", "cpu,cpuacct", "pids"} {
		require.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}

	for _, dir := range []string{
		"systemd", "unified", "systemd/mooring.keeper", "unified/mooring.keeper", "memory", "freezer", "cpu,cpuacct", "pids",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(root, dir, "cgroup.procs"), nil, 0o644))
	}

	require.NoError(t, os.Symlink("cpu,cpuacct", filepath.Join(root, "cpu")))
	require.NoError(t, Leave(root, 4711))
	for dir, want := range map[string]string{
		"systemd/mooring.keeper": "4711", "unified/mooring.keeper": "4711", "systemd": "", "unified": "",
		"memory": "4711", "freezer": "4711", "cpu,cpuacct": "4711", "pids": "4711",
	} {
		b, err := os.ReadFile(filepath.Join(root, dir, "cgroup.procs"))
		require.NoError(t, err)
		require.Equal(t, want, string(b), dir)
	}
}

func TestKeeperResumesAStoppedProcess(t *testing.T) {
	cmd := exec.Command("sleep", "600")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	})
	started, err := proc.Started("/proc", cmd.Process.Pid)
	require.NoError(t, err)
	c := change.Change{Class: change.Process, Process: &change.ProcessStop{PID: cmd.Process.Pid, Started: started, Title: "sleep"}}
	h := proc.Handler{Proc: "/proc"}
	dir := t.TempDir()
	require.NoError(t, Arm(dir, cgroups(t), "f1", Duty{Changes: []change.Change{c}, Deadline: bootTime() + time.Minute}))
	require.NoError(t, h.Apply(c))
	require.NoError(t, Extend(dir, "f1", bootTime()+time.Second))
	require.Eventually(t, func() bool {
		stands, err := h.Stands(c.Process)
		return err == nil && !stands
	}, 20*time.Second, 5*time.Millisecond)
	require.NoError(t, Disarm(dir, "f1"))
}

func TestPastItsDeadlineAKeeperLooksOftenWhetherItIsDisarmed(t *testing.T) {
	looks := 0
	awaitDisarm(func() (Duty, error) {
		looks++
		return Duty{}, fs.ErrNotExist
	})
	require.Equal(t, 1, looks, "it waits no longer once the marker is gone")
	begun := time.Now()
	awaitDisarm(func() (Duty, error) { return Duty{}, errReadTimeout })
	require.GreaterOrEqual(t, time.Since(begun), poll, "while it is there, nothing is restored more often for that")
}
