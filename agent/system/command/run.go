package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// maxOutput is how many trailing bytes of a failed program's output the error includes.
const maxOutput = 512

// run runs a program and kills its process group after r.Timeout. The program and its children inherit
// the locked marker. If this process dies, the kernel kills only the program, and the lock stays held
// until its children exit.
func run(r *change.CommandRun, program []string, marker *os.File) error {
	// Pdeathsig kills the program when the thread that started it exits. Lock the thread, so that it
	// lives until the program ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	var output tail
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	cmd.Dir = "/"
	cmd.Env = environment(r)
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.ExtraFiles = []*os.File{marker}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: unix.SIGKILL}
	cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGKILL) }
	cmd.WaitDelay = time.Second
	err := withoutOOMProtection(cmd.Start)
	if err == nil {
		err = cmd.Wait()
	}

	if ctx.Err() != nil {
		err = fmt.Errorf("timed out after %v and was killed", r.Timeout)
	}
	if errors.Is(err, exec.ErrWaitDelay) {
		err = errors.New("a background process keeps its output open: redirect that process's output")
	}
	if err != nil {
		return fmt.Errorf("run %s: %w; output: %q", program[0], err, output.text)
	}
	return nil
}

// oomScoreMu serializes the temporary changes to this process's oom_score_adj.
var oomScoreMu sync.Mutex

// withoutOOMProtection calls start with oom_score_adj set to 0. Otherwise the program and its children, such as a
// restarted database, would inherit the agent's OOM protection.
func withoutOOMProtection(start func() error) error {
	const score = "/proc/self/oom_score_adj"
	oomScoreMu.Lock()
	defer oomScoreMu.Unlock()
	if own, err := os.ReadFile(score); err == nil {
		// Ignore errors: a revert program must run in any case.
		_ = os.WriteFile(score, []byte("0"), 0)
		defer func() { _ = os.WriteFile(score, own, 0) }()
	}
	return start()
}

// tail keeps the end of what is written to it.
type tail struct{ text []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.text = append(t.text, b[max(0, len(b)-maxOutput):]...)
	t.text = slices.Clone(t.text[max(0, len(t.text)-maxOutput):])
	return len(b), nil
}

// environment returns the variables that describe the target. It omits a cgroup or PID that no longer
// belongs to the instance, because both can be reused.
func environment(r *change.CommandRun) []string {
	env := []string{"MOORING_INSTANCE=" + r.Instance}
	if r.PodUID != "" {
		env = append(env, "MOORING_POD_UID="+r.PodUID)
	}

	var st unix.Stat_t
	if err := unix.Stat(r.Group.Path, &st); err != nil || st.Ino != r.Group.ID {
		return env
	}

	env = append(env, "MOORING_CGROUP="+r.Group.Path)
	if cgroupContains(r.Group.Path, r.PID) {
		env = append(env, "MOORING_PID="+strconv.Itoa(r.PID))
	}
	return env
}

// cgroupContains reports whether a process is in a cgroup or one of its descendants.
func cgroupContains(group string, pid int) bool {
	found := false
	// Ignore read errors: they mean that the cgroup was removed.
	_ = filepath.WalkDir(group, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return nil
		}
		procs, _ := os.ReadFile(filepath.Join(path, "cgroup.procs"))
		found = found || slices.Contains(strings.Fields(string(procs)), strconv.Itoa(pid))
		return nil
	})
	return found
}
