package recordstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

var errTruncated = errors.New("the file was removed or truncated")

// appendix is a write to the end of a segment's file.
type appendix struct {
	path string
	// at is the size that the file must have.
	at int64
	// hasExtent is true if the file starts with its size, and durable if the write must survive a power failure.
	hasExtent, durable bool
}

// write appends entries, and returns the new size. It leaves the file at its earlier size if it fails.
func (a appendix) write(entries []byte) (size int64, _ error) {
	f, err := a.open()
	if err != nil {
		return 0, err
	}
	defer f.Close()

	var data []byte
	if a.hasExtent && a.at == 0 {
		data = extentFrame(extentBytes)
	}
	data = appendFrames(data, entries)
	size = a.at + int64(len(data))

	if err := a.store(f, data, size); err != nil {
		return 0, errors.Join(err, a.undo(f))
	}
	return size, f.Close()
}

func (a appendix) open() (*os.File, error) {
	if a.at == 0 {
		if err := os.MkdirAll(filepath.Dir(a.path), 0o700); err != nil {
			return nil, err
		}
		return os.OpenFile(a.path, os.O_WRONLY|os.O_CREATE, 0o600)
	}

	info, err := os.Stat(a.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() < a.at {
		return nil, errTruncated
	}
	return os.OpenFile(a.path, os.O_WRONLY, 0)
}

func (a appendix) store(f *os.File, data []byte, size int64) error {
	if _, err := f.WriteAt(data, a.at); err != nil {
		return err
	}
	if a.hasExtent {
		if _, err := f.WriteAt(extentFrame(size), 0); err != nil {
			return err
		}
	}
	if !a.durable {
		return nil
	}

	if err := f.Sync(); err != nil {
		return err
	}
	if a.at > 0 || !a.hasExtent { // the records come last, so one flush of the directories covers both files
		return nil
	}
	dir := filepath.Dir(a.path)
	return errors.Join(syncDir(dir), syncDir(filepath.Dir(dir)))
}

// undo removes a new file, because an empty one counts as damaged.
func (a appendix) undo(f *os.File) error {
	if a.at == 0 {
		return os.Remove(a.path)
	}
	return f.Truncate(a.at)
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}
