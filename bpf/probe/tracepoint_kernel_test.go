//go:build kernel

package probe

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cilium/ebpf/btf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

func TestTracepointMode(t *testing.T) {
	t.Run("the tracepoints of sockets are taken where there are any", func(t *testing.T) {
		there := false
		if kernel, err := btf.LoadKernelSpec(); err == nil {
			_, err = kernel.AnyTypeByName("btf_trace_sock_recv_length")
			there = err == nil
		}
		s := openTimer(t, ModeTracepoint)
		require.Equal(t, there, !s.syscalls)
	})
	t.Run("system calls are enough on every kernel", func(t *testing.T) {
		openSyscallTimer(t)
	})
}

// maxVerified is half of the instructions after which the verifier gives up: another kernel may
// need more of them for the same program.
const maxVerified = 500_000

func TestVerifierHeadroom(t *testing.T) {
	check := func(t *testing.T, timer *Statements) {
		for name, program := range timer.coll.Programs {
			info, err := program.Info()
			require.NoError(t, err)
			verified, told := info.VerifiedInstructions() // told since Linux 5.16
			t.Logf("%s: %d", name, verified)
			require.True(t, !told || verified > 0 && verified < maxVerified, "%s: %d instructions", name, verified)
		}
	}
	eachTimer(t, check)
	// Each kernel has its own verifier, so this runs whichever modes are selected.
	t.Run("fallback", func(t *testing.T) { check(t, openSyscallTimer(t)) })
}

// openSyscallTimer takes the tracepoint of system calls also where there are better
// ones.
func openSyscallTimer(t testing.TB) *Statements {
	t.Helper()
	return timerOf(t, "system calls", func() (*Statements, error) {
		s := newStatements(ModeTracepoint, CapacityFor(0))
		return s, s.openSyscalls()
	})
}

// openTimerWithoutBTF opens the timer as on a kernel that was built without BTF.
func openTimerWithoutBTF(t *testing.T) *Statements {
	t.Helper()
	var s *Statements
	var err error
	proc.OnDiscardedThread(func() {
		if err = hideBTF(); err == nil {
			s, err = OpenStatementsFor(ModeTracepoint, CapacityFor(0))
		}
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	require.True(t, s.syscalls)
	require.NoError(t, s.Verify(t.Context()))
	return s
}

// hideBTF hides the types of the kernel from the calling thread.
func hideBTF() error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("leave the mount namespace: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("keep mounts to this thread: %w", err)
	}
	if err := unix.Mount("none", "/sys/kernel/btf", "tmpfs", unix.MS_RDONLY, ""); err != nil {
		return fmt.Errorf("mount over BTF: %w", err)
	}

	kernel.ForgetTypes()
	if _, err := btf.LoadKernelSpec(); !errors.Is(err, btf.ErrNotSupported) {
		return fmt.Errorf("BTF is there still: %v", err)
	}
	return nil
}
