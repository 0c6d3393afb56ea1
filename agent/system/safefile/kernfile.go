package safefile

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// This file reads procfs and cgroup files, of which the agent reads thousands each second on a large node.

// ReadKernelFile is os.ReadFile with less than half of its system calls: it neither registers the file with the poller nor
// requests its size, which these file systems do not know.
func ReadKernelFile(name string) ([]byte, error) {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	for err == unix.EINTR {
		fd, err = unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	defer unix.Close(fd)
	var data []byte
	var page [4096]byte
	for {
		switch n, err := unix.Read(fd, page[:]); {
		case err == unix.EINTR:
		case err != nil:
			return nil, &fs.PathError{Op: "read", Path: name, Err: err}
		case n == 0:
			return data, nil
		default:
			data = append(data, page[:n]...)
		}
	}
}
