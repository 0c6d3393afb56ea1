package autoscale

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// oomWatch detects that the limit of a container or its pod invokes the OOM killer, for which cgroup v1 has no counter.
// The kernel notifies all cgroups below the limit (mem_cgroup_oom_notify), and none if the machine is full.
type oomWatch struct {
	container, dir string
	// above is the pod's parent, which shares the notifications of the limit for all pods.
	own, above notifications
	reported   int64
}

func watchOOMs(container, dir string) (_ *oomWatch, err error) {
	w := &oomWatch{container: container, dir: dir}

	w.above.fd, err = subscribe(filepath.Dir(cgroup.PodPath(dir)))
	if err != nil {
		return nil, err
	}

	w.own.fd, err = subscribe(dir)
	if err != nil {
		unix.Close(w.above.fd)
		return nil, err
	}

	return w, nil
}

// fired reports whether that has happened since the last call. In this order, a concurrent event can only delay it.
func (w *oomWatch) fired() bool {
	n := w.own.total() - w.above.total()
	if n > w.reported && !exists(w.dir) {
		n-- // the removal is a notification too (memcg_event_remove)
	}
	rose := n > w.reported
	w.reported = max(w.reported, n)
	return rose
}

func (w *oomWatch) close() {
	unix.Close(w.own.fd)
	unix.Close(w.above.fd)
}

// notifications counts the events of an eventfd.
type notifications struct {
	fd    int
	count int64
}

func (n *notifications) total() int64 {
	var value [8]byte
	if _, err := unix.Read(n.fd, value[:]); err == nil { // EAGAIN without new events
		n.count += int64(binary.NativeEndian.Uint64(value[:]))
	}
	return n.count
}

// subscribe returns an eventfd for a cgroup's OOM notifications. The subscription ends with it.
func subscribe(dir string) (int, error) {
	control, err := os.Open(dir + "/memory.oom_control")
	if err != nil {
		return -1, err
	}
	defer control.Close()
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return -1, err
	}

	if err := os.WriteFile(dir+"/cgroup.event_control", fmt.Append(nil, fd, control.Fd()), 0o200); err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}
