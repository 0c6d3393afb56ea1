package command

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// checkRootOwned rejects a file that can be modified or replaced by a user other than root or the agent's
// user.
func checkRootOwned(path string) error {
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return fmt.Errorf("find %s: %w", path, err)
	}
	info, err := os.Lstat(real)
	if err != nil {
		return fmt.Errorf("look at %s: %w", path, err)
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", path)
	}
	for at := real; ; at = filepath.Dir(at) {
		info, err = os.Lstat(at)
		if err != nil {
			return fmt.Errorf("look at %s: %w", at, err)
		}

		var st unix.Statfs_t
		if err := unix.Statfs(at, &st); err != nil {
			return fmt.Errorf("inspect the file system of %s: %w", at, err)
		}
		if err := checkPermissions(at, int(info.Sys().(*syscall.Stat_t).Uid), info.Mode(), st.Flags&unix.ST_RDONLY != 0); err != nil {
			return err
		}
		if at == "/" {
			return nil
		}
	}
}

// checkPermissions checks the owner and mode of a file or directory. The mode is ignored on read-only mounts,
// because ConfigMap volumes are world-writable. The owner is always checked, because it can still write
// through the host's mount.
func checkPermissions(at string, owner int, mode fs.FileMode, readOnly bool) error {
	switch {
	case owner != 0 && owner != os.Geteuid():
		return fmt.Errorf("%s belongs to user %d, who could change what runs as root: make root its owner", at, owner)
	// In a sticky directory only the owner of a file can replace it.
	case !readOnly && mode.Perm()&0o022 != 0 && mode&fs.ModeSticky == 0:
		return fmt.Errorf(
			"users other than root could change what runs as root: %s has mode %v; remove write permission for group and others", at, mode)
	}
	return nil
}
