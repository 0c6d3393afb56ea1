package proc

import (
	"io/fs"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Descriptors visits the open files of a process in ascending order, until visit returns false or limit is reached. It
// returns how many it has read, and whether it ended before the limit.
func Descriptors(root string, pid, limit int, visit func(fd int, link string) bool) (n int, whole bool, err error) {
	dir, err := openDescriptors(root, pid)
	if err != nil {
		return 0, false, err
	}
	defer unix.Close(dir)
	var entries [2048]byte // small, because the kernel creates an inode for each entry that it lists
	var link [unix.PathMax]byte
	var names []string
	for n < limit {
		size, err := unix.Getdents(dir, entries[:])
		if err != nil || size == 0 {
			return n, err == nil, err
		}

		_, _, names = unix.ParseDirent(entries[:size], limit-n, names[:0])
		scratch.cached.Add(int64(len(names)))
		for _, name := range names {
			n++
			fd, errName := strconv.Atoi(name)
			length, errClosed := unix.Readlinkat(dir, name, link[:])
			if errName == nil && errClosed == nil && !visit(fd, string(link[:length])) {
				return n, true, nil
			}
		}
	}
	return n, false, nil
}

// SocketAt returns the inode number of a process's socket, or 0 if the descriptor is another kind of file.
func SocketAt(root string, pid, fd int) (uint64, error) {
	dir, err := openDescriptors(root, pid)
	if err != nil {
		return 0, err
	}
	defer unix.Close(dir)
	var link [len("socket:[18446744073709551615]")]byte
	length, err := unix.Readlinkat(dir, strconv.Itoa(fd), link[:])
	if err != nil {
		return 0, err
	}

	scratch.cached.Add(1)
	return SocketInode(string(link[:length])), nil
}

// IsUnixSocket reports whether a descriptor is known to be a Unix socket (sockfs_xattr_get in net/socket.c).
func IsUnixSocket(root string, pid, fd int) bool {
	var name [32]byte
	length, err := unix.Getxattr(pathOf(root, pid, "fd/"+strconv.Itoa(fd)), "system.sockprotoname", name[:])
	return err == nil && strings.HasPrefix(string(name[:length]), "UNIX")
}

// SocketInode returns the inode number in the link of a socket's descriptor, or 0 for any other link.
func SocketInode(link string) uint64 {
	number, ok := strings.CutPrefix(link, "socket:[")
	if !ok {
		return 0
	}
	inode, _ := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 64)
	return inode
}

func openDescriptors(root string, pid int) (int, error) {
	dir, err := scratch.openDirectory(root, strconv.Itoa(pid)+"/fd")
	if err != nil {
		return 0, &fs.PathError{Op: "open", Path: pathOf(root, pid, "fd"), Err: err}
	}
	return dir, nil
}
