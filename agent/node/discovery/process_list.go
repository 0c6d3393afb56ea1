package discovery

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// processEntry is the directory of a process.
type processEntry struct {
	pid   int
	inode uint64
}

// list returns all processes, ascending. Package os would need a system call for each inode number.
func (p procFS) list() (all []processEntry, err error) {
	dir, err := unix.Open(p.root, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("list processes in %q: %w", p.root, err)
	}
	defer unix.Close(dir)
	var buffer [16 << 10]byte
	for {
		n, err := unix.Getdents(dir, buffer[:])
		if err != nil {
			return nil, fmt.Errorf("list processes in %q: %w", p.root, err)
		}
		if n == 0 {
			slices.SortFunc(all, func(a, b processEntry) int { return cmp.Compare(a.pid, b.pid) })
			return all, nil
		}
		all = appendProcesses(all, buffer[:n])
	}
}

// appendProcesses parses a sequence of struct linux_dirent64.
func appendProcesses(all []processEntry, entries []byte) []processEntry {
	const (
		lengthAt = 16
		nameAt   = 19
	)
	for len(entries) > 0 {
		length := binary.NativeEndian.Uint16(entries[lengthAt:])
		if pid, err := strconv.Atoi(unix.ByteSliceToString(entries[nameAt:length])); err == nil {
			all = append(all, processEntry{pid, binary.NativeEndian.Uint64(entries)})
		}
		entries = entries[length:]
	}
	return all
}

// cpuTime returns how long all threads of a process have run, or 0 if that is unknown. It opens no file.
func cpuTime(pid int) time.Duration {
	const (
		typeBits  = 3
		scheduler = 2
	) // make_process_cpuclock in include/linux/posix-timers.h
	var t unix.Timespec
	if unix.ClockGettime(^int32(pid)<<typeBits|scheduler, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
