package safefile

import (
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// maxLinks is MAXSYMLINKS in include/linux/namei.h.
	maxLinks = 40
	// maxDepth limits the descriptors that one path can occupy.
	maxDepth = 128
)

// walk resolves a path one component at a time. The kernel never follows a link or "..", and each check applies to an
// open descriptor, so a concurrent rename cannot redirect the walk.
type walk struct {
	resolve uint64
	// stack leads from the caller's directory to the current file.
	stack []int
	links int
}

func emulate(dir int, path string, how *unix.OpenHow) (int, error) {
	w := walk{resolve: how.Resolve, stack: []int{dir}}
	defer w.truncate(1)
	switch err := w.follow(path); {
	case err != nil:
		return -1, err
	case how.Flags&unix.O_DIRECTORY != 0:
		return unix.Openat(w.top(), ".", int(how.Flags), 0)
	case how.Flags&unix.O_PATH != 0:
		return unix.FcntlInt(uintptr(w.top()), unix.F_DUPFD_CLOEXEC, 0)
	}
	return -1, unix.EINVAL
}

func (w *walk) top() int { return w.stack[len(w.stack)-1] }

func (w *walk) truncate(depth int) {
	for _, fd := range w.stack[depth:] {
		unix.Close(fd)
	}
	w.stack = w.stack[:depth]
}

func (w *walk) follow(path string) error {
	if path == "" {
		return unix.ENOENT
	}
	if path[0] == '/' {
		if err := w.ascend(0); err != nil {
			return err
		}
	}

	for name := range strings.SplitSeq(path, "/") {
		if err := w.step(name); err != nil {
			return err
		}
	}
	return nil
}

// ascend returns to an earlier directory. Depth 0 is outside the caller's directory.
func (w *walk) ascend(depth int) error {
	if depth == 0 && w.resolve&unix.RESOLVE_IN_ROOT == 0 {
		return unix.EXDEV
	}
	w.truncate(max(depth, 1))
	return nil
}

func (w *walk) step(name string) error {
	if name != "" && name != "." && name != ".." {
		return w.descend(name)
	}

	switch kind, err := fileType(w.top()); {
	case err != nil:
		return err
	case kind != unix.S_IFDIR:
		return unix.ENOTDIR
	case name == "..":
		return w.ascend(len(w.stack) - 1)
	}
	return nil
}

func (w *walk) descend(name string) error {
	if len(w.stack) > maxDepth {
		return unix.ENAMETOOLONG
	}

	fd, err := unix.Openat(w.top(), name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}

	w.stack = append(w.stack, fd)
	if w.resolve&unix.RESOLVE_NO_XDEV != 0 {
		if err := checkSameMount(w.stack[0], fd); err != nil {
			return err
		}
	}
	if kind, err := fileType(fd); err != nil || kind != unix.S_IFLNK {
		return err
	}

	target, err := w.readLink(fd)
	if err != nil {
		return err
	}

	w.truncate(len(w.stack) - 1)
	return w.follow(target)
}

// readLink rejects all links in procfs, because the text of a magic link does not identify its target.
func (w *walk) readLink(fd int) (string, error) {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(fd, &fs); err != nil {
		return "", err
	}

	w.links++
	if w.links > maxLinks || w.resolve&unix.RESOLVE_NO_SYMLINKS != 0 || fs.Type == unix.PROC_SUPER_MAGIC {
		return "", unix.ELOOP
	}

	target := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(fd, "", target)
	return string(target[:max(n, 0)]), err
}

// fileType does not wait for the server of a network file system.
func fileType(fd int) (uint16, error) {
	var st unix.Statx_t
	err := unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &st)
	return st.Mode & unix.S_IFMT, err
}

// checkSameMount compares mount IDs, because a bind mount can have the device number of its parent.
func checkSameMount(a, b int) error {
	first, errA := mountID(a)
	second, errB := mountID(b)
	if err := errors.Join(errA, errB); err != nil || first == second {
		return err
	}
	return unix.EXDEV
}

func mountID(fd int) (string, error) {
	info, err := os.ReadFile("/proc/self/fdinfo/" + strconv.Itoa(fd))
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(info)) {
		if id, ok := strings.CutPrefix(line, "mnt_id:"); ok {
			return id, nil
		}
	}
	return "", errors.New("the kernel reports no mount ID")
}
