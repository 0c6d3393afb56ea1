package history

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Dir is the history's directory in the state directory.
	Dir     = "history"
	version = "v1"

	day        = 24 * time.Hour
	nameLayout = "2006-01-02T15"
	// blockSize is the usual allocation unit of a file system.
	blockSize = 4 << 10
	// journalReserve stays free on a small disk, for which a percentage is too little.
	journalReserve = 64 << 20
)

// kind is the extension of a file. See the package comment.
type kind string

const (
	secondsFile   kind = "seconds"
	minutesFile   kind = "minutes"
	stepsFile     kind = "steps"
	incidentsFile kind = "incidents"
	textsFile     kind = "texts"
	profileFile   kind = "profile"
	baselineFile  kind = "baseline"
)

func (k kind) span() time.Duration {
	switch k {
	case secondsFile:
		return time.Hour
	case minutesFile:
		return 3 * time.Hour
	}
	return day
}

// file is a dated file of one instance.
type file struct {
	dir   string
	kind  kind
	start time.Time
}

func fileAt(dir string, k kind, t time.Time) file { return file{dir, k, t.UTC().Truncate(k.span())} }

func (f file) end() time.Time { return f.start.Add(f.kind.span()) }

func (f file) path() string {
	return filepath.Join(f.dir, f.start.Format(nameLayout)+"."+string(f.kind))
}

// size returns the space that a file takes at most, or 0 if it is missing.
func (f file) size() int64 {
	info, err := os.Stat(f.path())
	if err != nil {
		return 0
	}
	return (info.Size()/blockSize + 1) * blockSize
}

// listFiles returns the files of the given kinds, or of all, oldest first.
func listFiles(dir string, kinds ...kind) (all []file, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		date, k, _ := strings.Cut(e.Name(), ".")
		if start, err := time.Parse(nameLayout, date); err == nil && (kinds == nil || slices.Contains(kinds, kind(k))) {
			all = append(all, file{dir, kind(k), start})
		}
	}
	return all, ignoreMissing(err)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// disk runs one file operation at a time, counts the used space and removes corrupt files.
type disk struct {
	root string
	mu   sync.Mutex
	used atomic.Int64
	// corrupt is the latest file that was removed as corrupt.
	corrupt atomic.Pointer[problem]
}

func (d *disk) dirOf(key string) string { return filepath.Join(d.root, hashOf(key)) }

func (d *disk) do(f file, operation func(path string) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := f.size()
	err := operation(f.path())
	if errors.Is(err, errCorrupt) {
		d.corrupt.Store(&problem{time.Now(), fmt.Sprintf("removed the corrupt file %q, which leaves a gap", f.path())})
		err = errors.Join(err, os.Remove(f.path()))
	}
	d.used.Add(f.size() - before)
	return err
}

func (d *disk) read(f file, visit func(key, value []byte) error) error {
	return d.do(f, func(path string) error { return readFile(path, visit) })
}

func (d *disk) remove(f file) error { return ignoreMissing(d.do(f, os.Remove)) }

// write stores the records that the file does not have yet. It modifies all.
func (d *disk) write(f file, all records) error {
	var present []string
	switch err := d.read(f, func(key, value []byte) error {
		if wanted, ok := all[string(key)]; ok && bytes.Equal(wanted, value) {
			present = append(present, string(key))
		}
		return nil
	}); {
	case errors.Is(err, errCorrupt):
		present = nil // the file was removed
	case err != nil:
		return err
	}

	if len(present) == len(all) {
		return nil
	}

	for _, key := range present {
		delete(all, key)
	}
	return d.do(f, func(path string) error { return writeFile(path, all) })
}

// checkFree returns an error if less than a percentage of a file system's space or inodes is free.
func checkFree(dir string, percent int) error {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return fmt.Errorf("read the free space of %q: %w", dir, err)
	}

	free := int64(s.Bavail) * s.Bsize
	reserve := max(journalReserve, int64(s.Blocks)*s.Bsize/100*int64(percent))
	switch {
	case s.Blocks > 0 && free < reserve:
		return fmt.Errorf("less than %d MiB is free in %q: free some space, or lower --history-min-free",
			reserve>>20, dir)
	case s.Ffree < s.Files/100*uint64(percent):
		return fmt.Errorf("less than %d%% of the inodes are free in %q: remove some files", percent, dir)
	}
	return nil
}
