package exhaust

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// openDenied opens what a load on opens must mark. It has a timeout, because the file system can hang.
func (h *Handler) openDenied(r change.LoadRule) ([]*os.File, error) {
	what := fmt.Sprintf("open %q of process %d", cmp.Or(r.Path, h.dataDir(r)), r.PID)
	return safefile.Await(&h.files, effectTimeout, what, func() ([]*os.File, error) { return h.findDenied(r) })
}

// findDenied returns the rule's file, or its directory followed by the other mounts of that device that the rule covers.
func (h *Handler) findDenied(r change.LoadRule) ([]*os.File, error) {
	root, err := os.OpenFile(fmt.Sprintf("%s/%d/root", h.procRoot, r.PID), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, fmt.Errorf("open the instance's root: %w", err)
	}
	defer root.Close()
	var target *os.File
	if r.Path == "" {
		target, err = h.findVolume(r)
	} else {
		target, err = openInRoot(root, r.Path)
	}
	if err != nil {
		return nil, err
	}
	files := []*os.File{target}
	if err := h.checkDenied(r, root, target); err != nil {
		return nil, errors.Join(err, closeAll(files))
	}
	if isRegular(int(target.Fd())) {
		return files, nil
	}

	files, err = h.appendMounts(files, r, root)
	if err != nil {
		return nil, errors.Join(err, closeAll(files))
	}

	return files, nil
}

func openInRoot(root *os.File, path string) (*os.File, error) {
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS}
	fd, err := safefile.OpenAt(int(root.Fd()), path, &how)
	if err != nil {
		return nil, fmt.Errorf("find %q in the instance: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

// checkDenied rejects a target on the wrong device, or one whose mount the node or the instance's programs depend on.
func (h *Handler) checkDenied(r change.LoadRule, root, target *os.File) error {
	var st, top unix.Stat_t
	if err := errors.Join(unix.Fstat(int(target.Fd()), &st), unix.Fstat(int(root.Fd()), &top)); err != nil {
		return fmt.Errorf("inspect %q: %w", target.Name(), err)
	}

	onData := st.Dev == unix.Mkdev(r.Major, r.Minor)
	kind := st.Mode & unix.S_IFMT
	switch {
	case !onData && !r.Elsewhere:
		return fmt.Errorf("%q is on device %d:%d, but the data directory is on %d:%d: specify a path on the data volume",
			r.Path, unix.Major(st.Dev), unix.Minor(st.Dev), r.Major, r.Minor)
	case !onData && st.Dev == top.Dev:
		return fmt.Errorf("%q is on the root file system, which the instance shares: use a dedicated volume", r.Path)
	case kind == unix.S_IFREG:
		return nil
	case kind != unix.S_IFDIR:
		return fmt.Errorf("%q is neither a regular file nor a directory: specify another path", r.Path)
	case st.Dev == top.Dev || onData && r.SharedMount || !onData && !h.hasOwnMounts(r.PID):
		return errors.New("on this kernel, the fault would delay every file open on a file system that other programs use: " +
			"set path to one file, or run the instance in a container with its own volume")
	}
	return nil
}

// hasOwnMounts reports whether a process is known to be outside the node's mount namespace.
func (h *Handler) hasOwnMounts(pid int) bool {
	own, err1 := os.Readlink(fmt.Sprintf("%s/%d/ns/mnt", h.procRoot, pid))
	node, err2 := os.Readlink(h.procRoot + "/1/ns/mnt")
	return errors.Join(err1, err2) == nil && own != node
}

// mountEscapes reverses the escapes of /proc/PID/mountinfo.
var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// appendMounts opens the instance's other mounts of the device of files[0], or those below it if the rule has a path.
// Linux 4.19 cannot mark a whole file system.
func (h *Handler) appendMounts(files []*os.File, r change.LoadRule, root *os.File) ([]*os.File, error) {
	var st unix.Stat_t
	table, err1 := os.ReadFile(fmt.Sprintf("%s/%d/mountinfo", h.procRoot, r.PID))
	dir, err2 := os.Readlink(ownFile(int(files[0].Fd())))
	first, err3 := mountOf(files[0])
	if err := errors.Join(err1, err2, err3, unix.Fstat(int(files[0].Fd()), &st)); err != nil {
		return files, fmt.Errorf("list the instance's mounts: %w", err)
	}

	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line) // ID, parent, device, root, mount point
		if len(f) < 5 || f[0] == first || f[2] != device {
			continue
		}

		at := mountEscapes.Replace(f[4])
		if r.Path != "" && !strings.HasPrefix(at, dir+"/") {
			continue
		}

		mount, err := openInRoot(root, at)
		if errors.Is(err, unix.ENOENT) {
			continue // another mount hides it
		}
		if err != nil {
			return files, err
		}
		if id, err := mountOf(mount); err != nil || id != f[0] {
			if err := errors.Join(err, mount.Close()); err != nil {
				return files, err
			}
			continue // likewise
		}
		files = append(files, mount)
	}
	return files, nil
}

func closeAll(files []*os.File) (err error) {
	for _, f := range files {
		err = errors.Join(err, f.Close())
	}
	return err
}
