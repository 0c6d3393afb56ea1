package exhaust

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// The descriptors of a load on opens. The target is the file or directory, and the roots of further mounts follow it.
const (
	deniedCounterFD = fileFD + iota
	deniedGroupFD
	deniedTargetFD
)

// openDenier fails the instance's attempts to open regular files. The kernel always reports EPERM.
type openDenier struct {
	// cgroup is the cgroup path of the instance's main process.
	cgroup string
	// below is true if only the files below the target directory are denied, instead of all that are marked.
	below  bool
	denied int64
}

func newOpenDenier(r change.LoadRule) (*openDenier, error) {
	own, err := cgroupOf(r.PID)
	if err != nil {
		return nil, fmt.Errorf("find the instance's cgroup: %w", err)
	}
	return &openDenier{cgroup: own, below: r.Path != "" && !isRegular(deniedTargetFD)}, nil
}

// work adds the fanotify marks and handles events forever. A file is marked alone, so that no other open waits for this
// process. A mark on a directory would miss its subdirectories, so its mounts are marked instead.
func (d *openDenier) work() error {
	flags := uint(unix.FAN_MARK_ADD)
	if !isRegular(deniedTargetFD) {
		flags |= unix.FAN_MARK_MOUNT
	}
	for fd := deniedTargetFD; isPath(fd); fd++ {
		if err := unix.FanotifyMark(deniedGroupFD, flags, unix.FAN_OPEN_PERM, unix.AT_FDCWD, ownFile(fd)); err != nil {
			return fmt.Errorf("intercept file opens: %w", err)
		}
	}
	return serveEvents(deniedGroupFD, d.answer)
}

func (d *openDenier) answer(event *unix.FanotifyEventMetadata) error {
	if !isRegular(int(event.Fd)) || !d.selects(int(event.Fd)) || !inCgroup(int(event.Pid), d.cgroup) {
		return respond(deniedGroupFD, event, unix.FAN_ALLOW)
	}
	d.denied++
	return errors.Join(unix.Ftruncate(deniedCounterFD, d.denied), respond(deniedGroupFD, event, unix.FAN_DENY))
}

// selects reports whether an open file is one of the rule's. It reads the target's name each time, to follow a rename.
func (d *openDenier) selects(fd int) bool {
	if !d.below {
		return true
	}
	dir, err1 := os.Readlink(ownFile(deniedTargetFD))
	name, err2 := os.Readlink(ownFile(fd))
	return errors.Join(err1, err2) == nil && strings.HasPrefix(name, dir+"/")
}

func ownFile(fd int) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

func isRegular(fd int) bool {
	var st unix.Stat_t
	return unix.Fstat(fd, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFREG
}

// isPath reports whether a descriptor is open with O_PATH, as none of the Go runtime's is.
func isPath(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
	return err == nil && flags&unix.O_PATH != 0
}

// hasMarks reports whether the load process has added a mark for each of the inherited files after the group.
func hasMarks(pid, files int) (bool, error) {
	info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", pid, deniedGroupFD))
	if err != nil {
		return false, fmt.Errorf("verify the fanotify marks: %w", err)
	}
	marks := strings.Count(string(info), "\nfanotify mnt_id:") + strings.Count(string(info), "\nfanotify ino:")
	return marks == files-(deniedTargetFD-fileFD), nil
}
