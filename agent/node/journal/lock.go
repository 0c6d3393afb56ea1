package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// locks restrict a directory to one process. Agents of every release lock the file "lock". The directory is locked too,
// because a failing disk cannot create that file.
type locks struct{ file, directory *os.File }

// take takes the locks that are missing. After an error of the disk, it holds those that it can get without a write.
func (l *locks) take(dir string, d disk) error {
	if l.file != nil {
		return nil
	}

	path := filepath.Join(dir, "lock")
	file, failure := createLock(path, d)
	if failure != nil && !isFailure(failure) {
		return failure
	}

	var err error
	if failure != nil {
		file, err = os.Open(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("open journal lock: %w", err)
	}

	if file != nil {
		err = lockOrClose(file, path)
		if err != nil {
			return err
		}
	}

	err = l.takeDirectory(dir, path)
	if errors.Is(err, errInUse) {
		return errors.Join(err, closeIfOpen(file))
	}

	l.file = file
	if failure == nil {
		signLock(file)
	}
	return failure
}

// takeDirectory also fails if the directory is missing, and on network file systems that lock only files.
func (l *locks) takeDirectory(dir, lockFile string) error {
	if l.directory != nil {
		return nil
	}

	directory, err := os.Open(dir)
	if err != nil {
		return err
	}

	err = lockOrClose(directory, lockFile)
	if err != nil {
		return err
	}

	l.directory = directory
	return nil
}

func (l *locks) release() error { return errors.Join(closeIfOpen(l.file), closeIfOpen(l.directory)) }

func closeIfOpen(f *os.File) error {
	if f == nil {
		return nil
	}
	return f.Close()
}

func createLock(path string, d disk) (*os.File, error) {
	err := d.stalled()
	if err != nil {
		return nil, err
	}

	err = makeDir(filepath.Dir(path), d)
	if err != nil {
		return nil, err
	}

	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open journal lock: %w", err)
	}
	return f, nil
}

var errInUse = errors.New("only one agent may run on a node; stop the other one first")

// lockOrClose locks f exclusively until it is closed.
func lockOrClose(f *os.File, lockFile string) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EWOULDBLOCK):
		err = fmt.Errorf("journal in %s is in use by %s: %w", filepath.Dir(lockFile), holder(lockFile), errInUse)
	default:
		err = fmt.Errorf("lock journal: %w", err)
	}
	return errors.Join(err, f.Close())
}

// signLock writes the PID for holder. It is only used in a message, so errors such as a full disk are ignored.
func signLock(f *os.File) {
	err := f.Truncate(0)
	if err == nil {
		_, _ = fmt.Fprintf(f, "%d\n", os.Getpid())
	}
}

// holder names the process that wrote the lock file.
func holder(path string) string {
	b, err := os.ReadFile(path)
	pid := strings.TrimSpace(string(b))
	if err != nil || pid == "" {
		return "another process"
	}
	return "process " + pid
}
