//go:build kernel || kernelv1

package iofault

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestIOFaults(t *testing.T) {
	switch os.Getenv(ioRoleEnv) {
	case "worker":
		ioWorker()
		os.Exit(0)
	case "agent":
		ioAgent()
	}

	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	t.Logf("hook %s", f.Hook())
	lab := newIOLab(t)
	testIOEffect(t, f, lab)
	testIONames(t, f, lab)
	testIOAltered(t, f, lab)
	testIOEnd(t, f, lab)
	testIOHold(t, f, lab)

	t.Run("the probe reports the hook", func(t *testing.T) {
		feature := ProbeIOFaults(t.Context())
		require.Equal(t, "io-error", feature.Name)
		require.True(t, feature.OK, feature.Detail)
		require.Contains(t, feature.Detail, f.Hook())
	})
}

// testIOEffect looks at what a rule does, and to whom.
func testIOEffect(t *testing.T, f *IOFaults, lab *ioLab) {
	t.Run("writes of the target fail, its reads and all others do not", func(t *testing.T) {
		rule := lab.rule(time.Minute)
		setIO(t, f, "w", rule)
		require.Equal(t, "100 5", lab.target.ask(t, "write %s 100", lab.victim))
		require.Equal(t, "0 0", lab.target.ask(t, "read %s 100", lab.victim))
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 100", lab.other), "another device")
		require.Equal(t, "0 0", lab.neighbour.ask(t, "write %s 100", lab.victim), "another cgroup")
		got, hits, ok, err := f.Get("w")
		require.NoError(t, err)
		require.True(t, ok)
		require.Equal(t, rule, got)
		require.Equal(t, uint64(100), hits)
		require.NoError(t, f.Clear("w"))
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 100", lab.victim))
		_, _, ok, err = f.Get("w")
		require.NoError(t, err)
		require.False(t, ok)
		require.NoError(t, f.Clear("w"), "clearing twice is no error")
		require.Empty(t, f.links, "nothing stays attached without a rule")
	})

	t.Run("a rule covers descendants, unless they have their own", func(t *testing.T) {
		child := startIOPeer(t, "worker", "io-target/container")
		setIO(t, f, "parent", lab.rule(time.Minute))
		require.Equal(t, "10 5", child.ask(t, "write %s 10", lab.victim))
		own := lab.rule(time.Minute)
		own.CgroupID = child.cgroup
		own.Errno = int(unix.ENOSPC)
		setIO(t, f, "child", own)
		require.Equal(t, "10 28", child.ask(t, "write %s 10", lab.victim))
		require.NoError(t, f.Clear("parent"))
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 10", lab.victim), "the parent")
	})

	t.Run("reads fail with the errno of the rule", func(t *testing.T) {
		rule := lab.rule(time.Minute)
		rule.Read = true
		rule.Write = false
		rule.Errno = int(unix.ENODATA)
		setIO(t, f, "r", rule)
		require.Equal(t, fmt.Sprintf("50 %d", int(unix.ENODATA)), lab.target.ask(t, "read %s 50", lab.victim))
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 50", lab.victim))
		require.Equal(t, "0 0", lab.target.ask(t, "list %s 50", lab.victim), "a directory is no regular file")
	})

	t.Run("what a write fault covers and what not is as documented", func(t *testing.T) {
		setIO(t, f, "kinds", lab.rule(time.Minute))
		for verb, want := range map[string]string{
			"write": "10 5", "aio": "10 5", "fallocate": "10 5", "copy": "10 5",
			"fsync": "0 0", "truncate": "0 0", "store": "0 0", "open": "0 0",
		} {
			require.Equal(t, want, lab.target.ask(t, verb+" %s 10", lab.victim), verb)
		}
	})

	t.Run("half the operations fail at half a million ppm", func(t *testing.T) {
		rule := lab.rule(time.Minute)
		rule.PPM = 500_000
		setIO(t, f, "half", rule)
		var failed, errno uint64
		_, err := fmt.Sscan(lab.target.ask(t, "write %s 4000", lab.victim), &failed, &errno)
		require.NoError(t, err)
		// Six standard deviations of a fair coin.
		require.InDelta(t, 2000, failed, 190)
		_, hits, _, err := f.Get("half")
		require.NoError(t, err)
		require.Equal(t, failed, hits)
	})
}

// testIONames looks at faults of files by their name, and of those in one folder.
func testIONames(t *testing.T, f *IOFaults, lab *ioLab) {
	folder := filepath.Join(filepath.Dir(lab.victim), "folder", "below")
	require.NoError(t, os.MkdirAll(folder, 0o700))
	inside := filepath.Join(folder, "inside")
	require.NoError(t, os.WriteFile(inside, make([]byte, 4096), 0o600))
	var st unix.Stat_t
	require.NoError(t, unix.Stat(filepath.Dir(folder), &st))

	all := []string{"open-read", "open-write", "make", "mkdir", "rename", "delete", "truncate-name", "truncate", "socket", "write", "read"}
	for name, c := range map[string]struct {
		choose func(*change.IORule)
		fail   []string
	}{
		"no space": {func(r *change.IORule) { r.Create = true }, []string{"make", "mkdir", "write"}},
		"read-only": {func(r *change.IORule) {
			r.OpenToWrite = true
			r.Create = true
			r.Delete = true
			r.Truncate = true
		}, []string{"open-write", "make", "mkdir", "rename", "delete", "truncate-name"}},
		"not there": {func(r *change.IORule) {
			r.Write = false
			r.Open = true
		}, []string{"open-read", "open-write", "make"}},
		"locked": {func(r *change.IORule) {
			r.Write = false
			r.Delete = true
			r.Truncate = true
		}, []string{"rename", "delete", "truncate-name", "truncate"}},
		"no descriptors": {func(r *change.IORule) {
			r.Write = false
			r.Descriptors = true
			r.Major = 0
			r.Minor = 0
		}, []string{"open-read", "open-write", "make", "socket"}},
	} {
		t.Run(name, func(t *testing.T) {
			rule := lab.rule(time.Minute)
			rule.Errno = int(unix.ENODATA)
			c.choose(&rule)
			setIO(t, f, "names", rule)
			for _, verb := range all {
				want := "0 0"
				if slices.Contains(c.fail, verb) {
					want = fmt.Sprintf("3 %d", int(unix.ENODATA))
				}
				got := lab.target.ask(t, verb+" %s 3", lab.victim)
				if strings.HasPrefix(got, "open ") { // the worker could not even begin
					require.True(t, rule.Open || rule.OpenToWrite || rule.Descriptors, verb)
					continue
				}
				require.Equal(t, want, got, verb)
			}
			require.Equal(t, "0 0", lab.neighbour.ask(t, "open-write %s 3", lab.victim), "another cgroup")
			require.NoError(t, f.Clear("names"))
			require.Equal(t, "0 0", lab.target.ask(t, "delete %s 3", lab.victim))
		})
	}
	t.Run("no program starts in the cgroup nor below it", func(t *testing.T) {
		kerneltest.NewCgroup(t, "io-target/below")
		rule := lab.rule(time.Minute)
		rule.Write = false
		rule.Start = true
		rule.Major = 0
		rule.Minor = 0
		rule.Errno = int(unix.EACCES)
		setIO(t, f, "start", rule)
		for place, want := range map[string]error{"io-target": unix.EACCES, "io-target/below": unix.EACCES, "io-neighbour": nil} {
			require.ErrorIs(t, startIn(t, place), want, place)
		}
		require.NoError(t, f.Clear("start"))
		require.NoError(t, startIn(t, "io-target/below"))
	})
	t.Run("what is in one folder, and nothing else", func(t *testing.T) {
		rule := lab.rule(time.Minute)
		rule.Open = true
		rule.Delete = true
		rule.Inode = st.Ino
		setIO(t, f, "folder", rule)
		for _, verb := range []string{"open-read", "delete"} {
			require.Equal(t, "3 5", lab.target.ask(t, verb+" %s 3", inside), verb)
			require.Equal(t, "0 0", lab.target.ask(t, verb+" %s 3", lab.victim), verb)
		}
	})
}

// startIn runs a program in a cgroup.
func startIn(t *testing.T, cgroup string) error {
	t.Helper()
	cmd := exec.Command("/bin/true")
	if err := kerneltest.StartInCgroup(kerneltest.CgroupDir(cgroup), cmd); err != nil {
		return err
	}
	return cmd.Wait()
}

// testIOEnd looks at every way in which a fault ends.
func testIOEnd(t *testing.T, f *IOFaults, lab *ioLab) {
	// The bounds below hold on however slow a machine: a failed write has
	// begun before the end of the fault, a good one is over after it.
	t.Run("the rule is inert from its deadline on", func(t *testing.T) {
		rule := lab.rule(2 * time.Second)
		setIO(t, f, "deadline", rule)
		lastFailed, firstOK := lab.target.until(t, lab.victim)
		require.Less(t, lastFailed, rule.Deadline)
		require.GreaterOrEqual(t, firstOK, rule.Deadline)
		t.Logf("last failure begun %v before, first success over %v after the deadline", rule.Deadline-lastFailed, firstOK-rule.Deadline)
		require.NoError(t, f.Renew(kernel.Lease))
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 100", lab.victim), "a lease does not move a deadline")
	})

	t.Run("the rule ends with its lease and a renewal prolongs it", func(t *testing.T) {
		before := kernel.BootTime()
		require.NoError(t, f.Set("lease", lab.rule(time.Minute)))
		t.Cleanup(func() { require.NoError(t, f.Clear("lease")) })
		after := kernel.BootTime()
		lastFailed, firstOK := lab.target.until(t, lab.victim)
		require.Less(t, lastFailed, after+kernel.Lease)
		require.GreaterOrEqual(t, firstOK, before+kernel.Lease)
		require.NoError(t, f.Renew(time.Minute))
		require.Equal(t, "10 5", lab.target.ask(t, "write %s 10", lab.victim))
		require.NoError(t, f.Renew(time.Millisecond))
		time.Sleep(2 * time.Millisecond)
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 10", lab.victim))
	})

	t.Run("the fault dies with the process that set it", func(t *testing.T) {
		agent := startIOPeer(t, "agent", "", lab.ruleArgs(0))
		require.Equal(t, "armed", agent.line(t))
		require.Equal(t, "100 5", lab.target.ask(t, "write %s 100", lab.victim))
		killed := kernel.BootTime()
		require.NoError(t, agent.cmd.Process.Kill())
		// The fault can be gone before the next write.
		_, firstOK := lab.target.writeUntilSuccess(t, lab.victim)
		t.Logf("first success %v after SIGKILL", firstOK-killed)
		require.Less(t, firstOK-killed, 20*time.Second, "lease and deadline are a minute")
	})
}

// testIOHold looks at who may hold what, and with which hook.
func testIOHold(t *testing.T, f *IOFaults, lab *ioLab) {
	t.Run("one rule holds a target", func(t *testing.T) {
		rule := lab.rule(time.Minute)
		setIO(t, f, "a", rule)
		require.NoError(t, f.Set("a", rule), "the same rule again is fine")
		require.ErrorIs(t, f.Set("b", rule), kernel.ErrBusy)
		changed := rule
		changed.PPM = 1
		require.ErrorIs(t, f.Set("a", changed), kernel.ErrBusy)
		elsewhere := rule
		elsewhere.CgroupID = lab.neighbour.cgroup
		setIO(t, f, "b", elsewhere)
		require.NoError(t, f.Clear("a"))
		require.Equal(t, "0 0", lab.target.ask(t, "write %s 10", lab.victim))
		require.Equal(t, "10 5", lab.neighbour.ask(t, "write %s 10", lab.victim))
	})

	t.Run("the kernel takes every program of both hooks", func(t *testing.T) {
		starts := ProbeStarts(t.Context()).OK
		for _, h := range ioHooks() {
			with := &IOFaults{hook: h, maps: f.maps}
			for _, o := range ioOperations {
				program := o.hookFor(h).prefix + o.program
				prog, err := with.load(program)
				if o.since != "" && errors.Is(err, ebpf.ErrNotSupported) || o.program == "start" && !starts {
					require.Error(t, err)
					continue
				}
				require.NoError(t, err, program)
				require.NoError(t, prog.Close())
			}
		}
	})

	t.Run("a rule whose deadline has passed is refused", func(t *testing.T) {
		require.ErrorContains(t, f.Set("late", lab.rule(-time.Second)), "has passed")
		require.Empty(t, f.links)
	})

	t.Run("a hook that does not run is not taken for working", func(t *testing.T) {
		list, err := os.ReadFile("/sys/kernel/security/lsm")
		require.NoError(t, err)
		lsm, err := openIOHook(ioHooks()[1])
		t.Logf("lsm=%s: %v", list, err)
		if strings.Contains(string(list), "bpf") {
			require.NoError(t, err)
			require.NoError(t, lsm.Set("lsm", lab.rule(time.Minute)))
			require.Equal(t, "100 5", lab.target.ask(t, "write %s 100", lab.victim))
			require.NoError(t, lsm.Close())
			require.Equal(t, "0 0", lab.target.ask(t, "write %s 100", lab.victim))
			return
		}
		require.Error(t, err)
	})
}
