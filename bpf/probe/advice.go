package probe

import (
	"errors"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// newerKernel is what all features beyond system call mode need.
const newerKernel = "Linux 5.10 or later with BTF (6.3 on arm64)"

var (
	errNoBTF     = errors.New("the kernel has no BTF, so only system call mode is possible; for wait classes, use " + newerKernel)
	errNoUprobes = errors.New("this server's TLS cannot be read in place, and system call mode has no uprobes; " +
		"use OpenSSL 1.1.1 or later with AES-GCM or ChaCha20, or " + newerKernel)
)

// advice replaces the message of an error with one line for users: what is missing, and what to do.
type advice struct {
	message string
	cause   error
}

func (a advice) Error() string { return a.message }
func (a advice) Unwrap() error { return a.cause }

// advise explains why a mode could not be opened. It returns other errors unchanged.
func advise(m Mode, err error) error {
	var rejected *ebpf.VerifierError
	switch {
	case errors.Is(err, errNoBTF):
		return advice{errNoBTF.Error(), err}
	case errors.Is(err, kernel.ErrNoFentry):
		return advice{kernel.ErrNoFentry.Error(), err}
	case errors.Is(err, unix.EPERM):
		return advice{"the kernel does not permit " + string(m) + " programs; run the agent as root with CAP_SYS_ADMIN, " +
			"and check for kernel lockdown or a security policy that denies bpf", err}
	case errors.As(err, &rejected) && len(rejected.Log) > 0:
		return advice{"this kernel rejects the " + string(m) + " programs; " +
			"install the vendor's latest kernel update, or report the reason in the agent's log with the output of uname -r", err}
	case m == ModeTracepoint && (errors.Is(err, ebpf.ErrNotSupported) || errors.Is(err, unix.ENOSYS) ||
		errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENODEV) || rejected != nil):
		return advice{"the kernel cannot trace system calls with BPF; " +
			"use Linux 4.19 or later with CONFIG_BPF_SYSCALL, CONFIG_BPF_EVENTS and CONFIG_FTRACE_SYSCALLS", err}
	}
	return err
}
