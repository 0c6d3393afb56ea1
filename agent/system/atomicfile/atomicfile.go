// Package atomicfile replaces a file in one step: a reader sees the old content or the new content, never a part.
package atomicfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"syscall"
)

// TempSuffix is appended to the path while Write runs. A crash can leave such a file behind.
const TempSuffix = ".new"

// Write replaces the file at name and syncs the file and its directory. Calls for one name must not overlap.
// If only the directory sync fails, the new content is in place but may not survive a power loss.
func Write(name string, data []byte, perm fs.FileMode) error {
	temp := name + TempSuffix
	// A leftover file would keep its old mode. If it cannot be removed, the exclusive create reports that.
	_ = syscall.Unlink(temp)
	if err := replace(fileOps{os.OpenFile, os.Rename, os.Remove}, temp, name, data, perm); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		return nil // Windows cannot sync a directory.
	}

	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return fmt.Errorf("open directory: %w", err)
	}
	if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	return nil
}

// WriteShared replaces a file below root on a volume that other processes also write to. The temporary file has a
// random name, so writers do not collide. The directory is not synced, because some network file systems refuse that.
func WriteShared(root *os.Root, name string, data []byte, perm fs.FileMode) error {
	temp := path.Join(path.Dir(name), "."+rand.Text()+".tmp")
	return replace(fileOps{root.OpenFile, root.Rename, root.Remove}, temp, name, data, perm)
}

type fileOps struct {
	open   func(name string, flag int, perm fs.FileMode) (*os.File, error)
	rename func(from, to string) error
	remove func(name string) error
}

func replace(ops fileOps, temp, name string, data []byte, perm fs.FileMode) error {
	f, err := ops.open(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return fmt.Errorf("create %s: %w", temp, err)
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", temp, err), ops.remove(temp))
	}

	if err := ops.rename(temp, name); err != nil {
		return errors.Join(fmt.Errorf("replace %s: %w", name, err), ops.remove(temp))
	}
	return nil
}
