package exhaust

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// permissionEvents are the fanotify permission events. The kernel blocks each access until it gets a
// response or the fanotify group is closed.
const permissionEvents = unix.FAN_OPEN_PERM | unix.FAN_ACCESS_PERM

// readBlocker handles the fanotify permission events of a volume. It never responds to the instance's
// processes, and allows all others immediately. When this process exits, the kernel closes the group and
// resumes the blocked processes (fanotify_release in fs/notify/fanotify/fanotify_user.c).
type readBlocker struct {
	counter, group, volume int
	// cgroup is the cgroup path of the instance's main process.
	cgroup string
	held   int64
}

// maxBlocked is the maximum number of blocked accesses, beyond which the kernel would deny them. It exceeds
// the number of threads in any server.
const maxBlocked = 65_536

func newReadBlocker(r change.LoadRule) (*readBlocker, error) {
	if err := allowDescriptors(maxBlocked); err != nil {
		return nil, err
	}
	own, err := cgroupOf(r.PID)
	if err != nil {
		return nil, fmt.Errorf("find the instance's cgroup: %w", err)
	}
	return &readBlocker{counter: fileFD, group: fileFD + 1, volume: fileFD + 2, cgroup: own}, nil
}

func cgroupOf(pid int) (string, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return "", err
	}
	return memoryCgroup(string(b))
}

// memoryCgroup returns the cgroup that identifies an instance, from the content of /proc/PID/cgroup. The path ends
// with a slash, so it is a prefix of exactly its descendants.
func memoryCgroup(membership string) (string, error) {
	path := ""
	for line := range strings.Lines(membership) {
		switch f := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3); {
		case len(f) != 3:
		case slices.Contains(strings.Split(f[1], ","), "memory"):
			return f[2] + "/", nil
		case f[0] == "0":
			path = f[2] + "/"
		}
	}

	if path == "" {
		return "", errors.New("the process has no memory cgroup")
	}
	return path, nil
}

// work adds the fanotify mark and handles events forever. The load adds the mark itself, so that no
// other process still has the group open by then.
func (p *readBlocker) work() error {
	if err := markMount(p.group, p.volume); err != nil {
		return err
	}
	if err := unix.Close(p.volume); err != nil {
		return fmt.Errorf("close the volume: %w", err)
	}
	return serveEvents(p.group, p.answer)
}

// serveEvents passes the permission events of a fanotify group to answer, and returns only on error.
func serveEvents(group int, answer func(*unix.FanotifyEventMetadata) error) error {
	buffer := make([]byte, 4096)
	for {
		n, err := unix.Read(group, buffer)
		if errors.Is(err, unix.EINTR) || errors.Is(err, unix.EAGAIN) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read fanotify events: %w", err)
		}

		for at := 0; at+int(unsafe.Sizeof(unix.FanotifyEventMetadata{})) <= n; {
			event := (*unix.FanotifyEventMetadata)(unsafe.Pointer(&buffer[at]))
			at += int(event.Event_len)
			if event.Fd < 0 {
				continue
			}
			if err := answer(event); err != nil {
				return err
			}
		}
	}
}

// answer allows an access unless it comes from the instance. The kernel identifies a pending access by
// its descriptor number. For a blocked access, Dup3 therefore keeps the number reserved while closing
// the file.
func (p *readBlocker) answer(event *unix.FanotifyEventMetadata) error {
	if inCgroup(int(event.Pid), p.cgroup) {
		if err := unix.Dup3(p.counter, int(event.Fd), unix.O_CLOEXEC); err != nil {
			return fmt.Errorf("record a blocked read: %w", err)
		}
		p.held++
		return unix.Ftruncate(p.counter, p.held)
	}
	return respond(p.group, event, unix.FAN_ALLOW)
}

// inCgroup reports whether a process is in a cgroup or its descendants. One that has exited is in none.
func inCgroup(pid int, cgroup string) bool {
	who, err := cgroupOf(pid)
	return err == nil && strings.HasPrefix(who, cgroup)
}

// respond allows or denies an access, and closes the event's file.
func respond(group int, event *unix.FanotifyEventMetadata, verdict uint32) error {
	defer unix.Close(int(event.Fd))
	response := unix.FanotifyResponse{Fd: event.Fd, Response: verdict}
	_, err := unix.Write(group, (*[unsafe.Sizeof(response)]byte)(unsafe.Pointer(&response))[:])
	if errors.Is(err, unix.ENOENT) {
		return nil // the process was killed while it waited
	}
	return err
}

// withGroup returns a new counter and fanotify group for the load process, followed by the files to mark.
func withGroup(marked ...*os.File) ([]*os.File, error) {
	counter, err := openCounter()
	if err != nil {
		return nil, errors.Join(err, closeAll(marked))
	}
	group, err := openGroup()
	if err != nil {
		return nil, errors.Join(err, closeAll(marked), counter.Close())
	}
	return append([]*os.File{counter, group}, marked...), nil
}

// openGroup creates a fanotify group for permission events.
func openGroup() (*os.File, error) {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_CONTENT|unix.FAN_CLOEXEC|unix.FAN_UNLIMITED_QUEUE,
		unix.O_RDONLY|unix.O_CLOEXEC|unix.O_LARGEFILE|unix.O_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("create a fanotify group: %w", err)
	}
	return os.NewFile(uintptr(fd), "notifications"), nil
}

// openCounter creates an in-memory file. The load reports a count by setting the file's size.
func openCounter() (*os.File, error) {
	fd, err := unix.MemfdCreate("mooring-load", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("make a counter: %w", err)
	}
	return os.NewFile(uintptr(fd), "counter"), nil
}

// openVolume calls findVolume with a timeout. Otherwise, a hung file system would prevent all faults on
// the node from starting or stopping.
func (h *Handler) openVolume(r change.LoadRule) (*os.File, error) {
	return safefile.Await(&h.files, effectTimeout, "open data directory "+h.dataDir(r), func() (*os.File, error) { return h.findVolume(r) })
}

// findVolume opens the data directory in the instance's mount namespace. It rejects a directory on the
// root mount, where programs and libraries would also be blocked.
func (h *Handler) findVolume(r change.LoadRule) (*os.File, error) {
	path := h.dataDir(r)
	fd, err := h.openDataDir(r, unix.O_PATH)
	if err != nil {
		return nil, fmt.Errorf("open data directory %s: %w", path, err)
	}

	dir := os.NewFile(uintptr(fd), path)
	err = func() error {
		var st unix.Stat_t
		if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
			return fmt.Errorf("inspect the data directory: %w", err)
		}
		if major, minor := unix.Major(st.Dev), unix.Minor(st.Dev); major != r.Major || minor != r.Minor {
			return fmt.Errorf("the data directory has moved to device %d:%d: retry in a few seconds", major, minor)
		}

		root, err := os.OpenFile(fmt.Sprintf("%s/%d/root", h.procRoot, r.PID), unix.O_PATH|unix.O_DIRECTORY, 0)
		if err != nil {
			return fmt.Errorf("open the instance's root: %w", err)
		}
		defer root.Close()
		of, err1 := mountOf(dir)
		all, err2 := mountOf(root)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}

		if of == all {
			return errors.New("the data directory shares a mount with the instance's programs, which would also be blocked: put the data on its own volume")
		}
		return nil
	}()
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// mountOf returns the mount ID of an open file.
func mountOf(f *os.File) (string, error) {
	info, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", f.Fd()))
	if err != nil {
		return "", fmt.Errorf("find the mount of %s: %w", f.Name(), err)
	}
	for line := range strings.Lines(string(info)) {
		if id, ok := strings.CutPrefix(line, "mnt_id:"); ok {
			return strings.TrimSpace(id), nil
		}
	}
	return "", fmt.Errorf("the kernel does not report the mount of %s", f.Name())
}

// markMount enables permission events for the volume's mount. Other mounts of the same file system are not
// affected.
func markMount(group, volume int) error {
	if err := unix.FanotifyMark(group, unix.FAN_MARK_ADD|unix.FAN_MARK_MOUNT, permissionEvents, volume, "."); err != nil {
		return fmt.Errorf("block reads of the volume: %w", err)
	}
	return nil
}

// mountMarked reports whether the load process has a fanotify mark on the volume's mount.
func mountMarked(pid int, volume *os.File) (bool, error) {
	mount, err := mountOf(volume)
	if err != nil {
		return false, err
	}

	info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", pid, fileFD+1))
	if err != nil {
		return false, fmt.Errorf("verify the fanotify mark: %w", err)
	}

	// "fanotify mnt_id:12 mflags:0 mask:30000 ignored_mask:0", all hexadecimal.
	for line := range strings.Lines(string(info)) {
		var number, flags, mask uint64
		n, _ := fmt.Sscanf(line, "fanotify mnt_id:%x mflags:%x mask:%x", &number, &flags, &mask)
		if n == 3 && strconv.FormatUint(number, 10) == mount && mask&permissionEvents == permissionEvents {
			return true, nil
		}
	}
	return false, nil
}
