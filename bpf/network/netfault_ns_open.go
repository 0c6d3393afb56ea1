package network

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// ErrNoNamespace is returned for a network namespace that no longer exists.
var ErrNoNamespace = errors.New("no such network namespace")

// ownNamespace is the agent's network namespace, which is the host's.
const ownNamespace = "/proc/self/ns/net"

// namespace is an open network namespace with netlink sockets inside it.
type namespace struct {
	*trafficControl
	file  *os.File
	inode uint64
}

func openNamespace(path string) (*namespace, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open network namespace: %w", err)
	}

	ns := &namespace{file: file}
	var stat unix.Stat_t
	if err = unix.Fstat(int(file.Fd()), &stat); err == nil {
		ns.inode = stat.Ino
		err = ns.run(func() (err error) {
			ns.trafficControl, err = openTrafficControl()
			return err
		})
	}

	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return ns, nil
}

// run calls do on a thread inside the namespace.
func (ns *namespace) run(do func() error) (err error) {
	proc.OnDiscardedThread(func() {
		if err = unix.Setns(int(ns.file.Fd()), unix.CLONE_NEWNET); err != nil {
			err = fmt.Errorf("enter network namespace %d: %w", ns.inode, err)
			return
		}
		err = do()
	})
	return err
}

func (ns *namespace) close() {
	ns.trafficControl.close()
	_ = ns.file.Close() // nothing was written
}

// enterInstance opens the namespace of a rule through the instance's own process, which must still be running.
func enterInstance(procRoot string, r *change.NetRule) (*namespace, error) {
	id := r.Namespace
	if id == nil {
		return nil, errors.New("network fault: no network namespace is specified")
	}

	stopped := fmt.Errorf("process %d has exited or left its network namespace: retry after the next discovery scan", id.PID)
	ns, err := openNamespace(namespacePath(procRoot, id.PID))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, stopped
	}
	if err != nil {
		return nil, err
	}
	// The start time is read after the namespace is open, so the PID cannot have been reused in between.
	if started, err := proc.Started(procRoot, id.PID); err != nil || started != id.Started || ns.inode != id.Inode {
		ns.close()
		return nil, stopped
	}

	if r.Sockets == nil && hasInode(ownNamespace, ns.inode) {
		ns.close()
		return nil, fmt.Errorf("network namespace %d is the node's, so the fault would affect every process: "+
			"run the agent with hostNetwork and hostPID", id.Inode)
	}
	return ns, nil
}

// findNamespace opens the namespace of a rule through any process or mount. A pod's namespace outlives its containers.
func findNamespace(procRoot string, r *change.NetRule) (*namespace, error) {
	inode := r.Namespace.Inode
	for _, pattern := range []string{
		namespacePath(procRoot, r.Namespace.PID), ownNamespace,
		filepath.Join(procRoot, "[0-9]*/ns/net"), filepath.Join(procRoot, "1/root/run/netns/*"),
	} {
		paths, _ := filepath.Glob(pattern) // the patterns are well-formed
		for _, path := range paths {
			if !hasInode(path, inode) {
				continue
			}

			ns, err := openNamespace(path)
			switch {
			case err != nil && hasInode(path, inode):
				return nil, err
			case err != nil: // the process has just exited
			case ns.inode == inode:
				return ns, nil
			default:
				ns.close()
			}
		}
	}
	return nil, fmt.Errorf("find network namespace %d: %w", inode, ErrNoNamespace)
}

func namespacePath(procRoot string, pid int) string {
	return filepath.Join(procRoot, strconv.Itoa(pid), "ns/net")
}

func hasInode(path string, inode uint64) bool {
	var stat unix.Stat_t
	return unix.Stat(path, &stat) == nil && stat.Ino == inode
}
