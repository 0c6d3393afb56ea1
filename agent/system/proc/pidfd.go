package proc

import (
	"bytes"
	"errors"
	"strconv"

	"golang.org/x/sys/unix"
)

// This file refers to a process by a descriptor, which never comes to mean another process when the ID is reused.
// The descriptor comes from pidfd_open(2). Before Linux 5.3, it is the process's directory in /proc.

// OpenPidfd returns a descriptor of a process, or ESRCH. The caller closes it.
func OpenPidfd(pid int) (int, error) {
	fd, err := unix.PidfdOpen(pid, 0)
	if !unavailable(err) {
		return fd, err
	}
	fd, err = unix.Open("/proc/"+strconv.Itoa(pid), unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOENT) {
		return -1, unix.ESRCH
	}
	return fd, err
}

// unavailable includes EPERM, which older container runtimes return for calls that they do not know.
func unavailable(err error) bool { return errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) }

// SignalPidfd sends a signal to the process that Open(pid) has returned as fd.
//
// Before Linux 5.1, no call signals a descriptor. Signal then checks that the process is alive and calls kill(2). To
// misdirect it, the process would have to exit, be reaped and have its ID reassigned between these two steps.
func SignalPidfd(fd, pid int, sig unix.Signal) error {
	if err := unix.PidfdSendSignal(fd, sig, nil, 0); !unavailable(err) {
		return err
	}
	switch exited, err := PidfdExited(fd); {
	case err != nil:
		return err
	case exited:
		return unix.ESRCH
	}
	return unix.Kill(pid, sig)
}

// PidfdPollable reports whether poll(2) on fd waits until the process exits.
func PidfdPollable(fd int) bool {
	var fs unix.Statfs_t
	return unix.Fstatfs(fd, &fs) == nil && fs.Type != unix.PROC_SUPER_MAGIC
}

// PidfdExited reports whether all threads of the process have exited.
func PidfdExited(fd int) (bool, error) {
	for PidfdPollable(fd) {
		if n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0); !errors.Is(err, unix.EINTR) {
			return n > 0, err
		}
	}
	zombie, err := isZombie(fd)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ESRCH) {
		return true, nil
	}
	return zombie, err
}

// isZombie reads the state and the number of threads: fields 3 and 20 in proc_pid_stat(5).
func isZombie(dir int) (bool, error) {
	fd, err := unix.Openat(dir, "stat", unix.O_CLOEXEC, 0)
	if err != nil {
		return false, err
	}
	defer unix.Close(fd)
	var line [1024]byte
	n, err := unix.Read(fd, line[:])
	if err != nil {
		return false, err
	}

	fields := bytes.Fields(line[bytes.LastIndexByte(line[:n], ')')+1 : n])
	if len(fields) < 18 {
		return false, errors.New("the stat file of the process is too short")
	}

	state := string(fields[0])
	threads := string(fields[17])
	return state == "X" || state == "Z" && threads == "1", nil
}
