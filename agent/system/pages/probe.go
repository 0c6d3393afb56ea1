package pages

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Probe tests page migration by moving one of this process's pages to its current node, and returns a
// description of the test. The default seccomp profiles of container runtimes block the required system
// calls.
func Probe() (detail string, err error) {
	mem, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return "", fmt.Errorf("allocate a page: %w", err)
	}
	defer func() { err = errors.Join(err, unix.Munmap(mem)) }()
	mem[0] = 1
	page := []uintptr{addressOf(mem)}
	nodes, err := nodesOf(0, page)
	if err != nil {
		return "", err
	}

	if nodes[0] < 0 {
		return "", fmt.Errorf("locate a page: %w", syscall.Errno(-nodes[0]))
	}

	m := Mover{To: int(nodes[0])}
	if _, err := m.migrateBatch(0, page, nodesIn(0)); err != nil {
		return "", err
	}
	if err := reveal(os.Getpid(), page); err != nil {
		return "", err
	}
	return "a test page was located and migrated", nil
}
