package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

// disk contains the file operations, so that tests can inject failures.
type disk struct {
	write    func(f *os.File, b []byte) error
	sync     func(f *os.File) error
	truncate func(f *os.File, size int64) error
	rename   func(from, to string) error
	// stalled returns an error while a write would block.
	stalled func() error
}

func realDisk() disk {
	return disk{
		write:    func(f *os.File, b []byte) error { _, err := f.Write(b); return err },
		sync:     (*os.File).Sync,
		truncate: (*os.File).Truncate,
		rename:   os.Rename,
		stalled:  func() error { return nil },
	}
}

// makeDir creates dir if it is missing, and syncs its parent.
func makeDir(dir string, d disk) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make journal directory: %w", err)
	}
	return syncDir(filepath.Dir(dir), d)
}

// saveDamaged saves the damaged file under another name and returns the message for Damage. It uses a hard
// link, so that the file "journal" exists at all times.
func (j *Journal) saveDamaged(unreadable int, readErr error) string {
	what := fmt.Sprintf("the journal was damaged (unreadable sections: %d", unreadable)
	if readErr != nil {
		what += ", " + readErr.Error()
	}
	saved := fmt.Sprintf("open records recovered: %d", len(j.open))
	aside := filepath.Join(j.dir, "journal.damaged-"+time.Now().UTC().Format("20060102T150405.000000Z"))
	err := j.setAside(aside)
	if err != nil {
		return fmt.Sprintf("%s), %s; the damaged file could not be saved: %v", what, saved, err)
	}
	return fmt.Sprintf("%s), %s; the damaged file is saved as %s", what, saved, aside)
}

func (j *Journal) setAside(aside string) error {
	err := j.disk.stalled()
	if err != nil {
		return err
	}

	err = os.Link(j.path(), aside)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return os.Rename(j.path(), aside)
	}
	return err
}

// isFailure reports whether an error comes from a disk that can recover, unlike a wrong path or a missing permission.
func isFailure(err error) bool {
	failures := []error{unix.EROFS, unix.ENOSPC, unix.EDQUOT, unix.EIO, statedisk.ErrStalled}
	return slices.ContainsFunc(failures, func(failure error) bool { return errors.Is(err, failure) })
}

// rewrite replaces the journal with a new file that contains only the open records. An error before the
// rename leaves the old file in use. After the rename, the new file is used even if the directory sync
// fails.
func (j *Journal) rewrite() error {
	var b []byte
	for _, r := range j.open {
		b = appendLine(b, entry{op: opOpen, id: r.ID, data: r.Data})
	}

	temp := filepath.Join(j.dir, "journal.new")
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("make new journal: %w", err)
	}

	err = j.disk.write(f, b)
	if err == nil {
		err = j.disk.sync(f)
	}
	if err == nil {
		err = j.disk.rename(temp, j.path())
		// On some file systems, a rename can take effect although it returns an error.
		j.needsRewrite = j.needsRewrite || err != nil
	}

	if err != nil {
		return errors.Join(fmt.Errorf("write new journal: %w", err), f.Close(), os.Remove(temp))
	}
	if j.file != nil {
		// Ignore the error: the new file has all open records.
		_ = j.file.Close()
	}

	j.file = f
	j.size = int64(len(b))
	j.retryAt = max(compactAt, 4*j.size)
	j.needsRewrite = false
	j.needsDirSync = true
	return j.syncRename()
}

// syncRename syncs the directory that holds the file.
func (j *Journal) syncRename() error {
	if err := syncDir(j.dir, j.disk); err != nil {
		return err
	}
	j.needsDirSync = false
	return nil
}

func syncDir(dir string, d disk) error {
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("open directory: %w", err)
	}
	if err := d.sync(f); err != nil {
		return errors.Join(fmt.Errorf("sync directory: %w", err), f.Close())
	}
	return f.Close()
}
