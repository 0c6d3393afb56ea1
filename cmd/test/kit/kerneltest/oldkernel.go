package kerneltest

import (
	"fmt"
	"math"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file imitates older kernels in tests, with a seccomp filter that makes system calls fail.
// A filter cannot be removed, and child processes inherit it.

// SyscallsAfter419 and Last delimit the system calls that Linux 4.19 lacks.
const (
	SyscallsAfter419 = unix.SYS_PIDFD_SEND_SIGNAL
	LastSyscall      = math.MaxUint32
)

// BlockSyscalls makes the system calls from first to last return ENOSYS in this process.
func BlockSyscalls(first, last uint32) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return install(failCalls(first, last, unix.ENOSYS), unix.SECCOMP_FILTER_FLAG_TSYNC)
}

// BlockSyscallsInThread makes the calls return errno in the current thread, to which the goroutine must stay locked.
func BlockSyscallsInThread(first, last uint32, errno unix.Errno) error {
	return install(failCalls(first, last, errno), 0)
}

// BlockBPFAfter419 makes the commands of bpf(2) that Linux 4.19 lacks return EINVAL in this process, as they do there.
// Programs with global constants then fail to load, because their map cannot be frozen.
func BlockBPFAfter419() error {
	const firstArgument = 16 // the offset of its lower half in struct seccomp_data
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return install([]unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_BPF, Jf: 3},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: firstArgument},
		{Code: unix.BPF_JMP | unix.BPF_JGT, K: unix.BPF_TASK_FD_QUERY, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EINVAL)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}, unix.SECCOMP_FILTER_FLAG_TSYNC)
}

func failCalls(first, last uint32, errno unix.Errno) []unix.SockFilter {
	return []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JGE, K: first, Jf: 2},
		{Code: unix.BPF_JMP | unix.BPF_JGT, K: last, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
}

func install(filter []unix.SockFilter, flags uintptr) error {
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	_, _, err := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if err != 0 {
		return fmt.Errorf("install a seccomp filter: %w", err)
	}
	return nil
}
