package journal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

// compactAt is the minimum file size, in bytes, at which the journal is compacted.
const compactAt = 1 << 20

// Journal is the open journal of one directory. Use Open.
type Journal struct {
	dir  string
	disk disk

	mu    sync.Mutex
	locks locks
	open  []Record
	// file is nil when no file could be written yet.
	file *os.File
	// size is the file offset after the last synced record.
	size int64
	// retryAt is the size at which the next compaction is tried.
	retryAt int64
	// needsRewrite is true if the file may differ from the state in memory. The file must then be rewritten
	// before the next append.
	needsRewrite bool
	// needsDirSync is true if the directory has not been synced since the file was renamed.
	needsDirSync bool
	damage       string
	closed       bool
}

// Open opens and replays the journal in dir, creating dir with mode 0700 if needed. A damaged file is
// not an error: see Damage. Open fails if the directory is unusable or locked by another process, which
// the error names. On a disk that accepts no writes, it loads the records, and writes fail until the disk recovers.
func Open(dir string) (*Journal, error) {
	return open(dir, realDisk())
}

// OpenOn is like Open, and starts no write while the given disk is stalled.
func OpenOn(dir string, state *statedisk.Disk) (*Journal, error) {
	d := realDisk()
	d.stalled = state.Stalled
	return open(dir, d)
}

func open(dir string, d disk) (*Journal, error) {
	j := &Journal{dir: dir, disk: d, retryAt: compactAt}

	err := j.locks.take(dir, d)
	if err != nil && !isFailure(err) {
		return nil, err
	}

	err = j.load(err == nil)
	if err != nil {
		return nil, errors.Join(err, j.locks.release())
	}
	return j, nil
}

// load replays the file and compacts it if the disk is writable.
func (j *Journal) load(writable bool) error {
	data, rerr := os.ReadFile(j.path())
	missing := errors.Is(rerr, os.ErrNotExist)
	entries, unreadable := parse(data)
	j.open = replay(entries)
	damaged := unreadable > 0 || (rerr != nil && !missing)
	if damaged {
		j.damage = j.saveDamaged(unreadable, rerr)
	}
	if !writable {
		j.needsRewrite = true
		return nil
	}

	werr := j.rewrite()
	if werr == nil || j.needsDirSync {
		return nil
	}
	if damaged || missing {
		// There is no usable file. Each write retries the rewrite and reports its error. The loaded
		// records can still be rolled back.
		j.needsRewrite = true
		return nil
	}

	// The disk may be full. Continue with the old file, which is intact.
	f, err := os.OpenFile(j.path(), os.O_WRONLY|os.O_APPEND, 0)
	if isFailure(err) {
		j.needsRewrite = true
		return nil
	}
	if err != nil {
		return fmt.Errorf("open journal: %w", err)
	}

	j.file = f
	j.size = int64(len(data))
	return nil
}

// Damage describes any corruption that Open found, the number of recovered records and the path of the
// saved file. It returns "" if the journal was intact.
func (j *Journal) Damage() string { return j.damage }

// Append durably stores data under id, replacing any open record with that ID. On error, nothing is
// recorded and the caller must not proceed.
func (j *Journal) Append(id string, data []byte) error {
	if id == "" {
		return errors.New("append to journal: empty id")
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.write(entry{op: opOpen, id: id, data: data}); err != nil {
		return fmt.Errorf("append %q to journal: %w", id, err)
	}
	j.open = put(j.open, Record{ID: id, Data: bytes.Clone(data)})
	return nil
}

// Done durably closes the record with this ID. It succeeds if the record is not open.
func (j *Journal) Done(id string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	var err error
	if find(j.open, id) >= 0 {
		err = j.write(entry{op: opClose, id: id})
	} else {
		// A failed Append may have left a line on disk.
		err = j.ready()
	}

	if err != nil {
		return fmt.Errorf("close %q in journal: %w", id, err)
	}

	j.open = remove(j.open, id)
	return nil
}

// Records returns copies of the open records, oldest first. It fails only if the journal is closed.
func (j *Journal) Records() ([]Record, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return nil, fmt.Errorf("read journal: %w", os.ErrClosed)
	}
	records := make([]Record, 0, len(j.open))
	for _, r := range j.open {
		records = append(records, Record{ID: r.ID, Data: bytes.Clone(r.Data)})
	}
	return records, nil
}

// Close releases the directory. Everything recorded is on disk already.
func (j *Journal) Close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return nil
	}
	j.closed = true
	var err error
	if j.file != nil {
		err = j.file.Close()
	}
	return errors.Join(err, j.locks.release())
}

// write appends one line and syncs it. The caller updates j.open.
func (j *Journal) write(e entry) error {
	if err := j.ready(); err != nil {
		return err
	}

	line := appendLine(nil, e)
	if err := j.disk.write(j.file, line); err != nil {
		return errors.Join(err, j.truncatePartial())
	}
	if err := j.disk.sync(j.file); err != nil {
		// After a failed fsync, the kernel may mark unwritten pages as clean, so the file cannot be
		// trusted.
		j.needsRewrite = true
		return errors.Join(err, j.truncatePartial())
	}

	j.size += int64(len(line))
	return nil
}

// truncatePartial truncates the file to remove an incomplete line.
func (j *Journal) truncatePartial() error {
	if err := j.disk.truncate(j.file, j.size); err != nil {
		j.needsRewrite = true
		return err
	}
	if err := j.disk.sync(j.file); err != nil {
		j.needsRewrite = true
		return err
	}
	return nil
}

// ready prepares the file for an append, rewriting it if necessary.
func (j *Journal) ready() error {
	if j.closed {
		return os.ErrClosed
	}
	if err := j.disk.stalled(); err != nil {
		return err
	}
	if err := j.locks.take(j.dir, j.disk); err != nil {
		return err
	}

	if j.size > j.retryAt {
		// Continue if compaction fails: the disk may have space for one more line, but not for a second
		// file.
		if err := j.rewrite(); err != nil {
			j.retryAt = 2 * j.size
		}
	}
	if j.needsRewrite {
		if err := j.rewrite(); err != nil {
			return err
		}
	}

	if j.needsDirSync {
		return j.syncRename()
	}
	return nil
}

func (j *Journal) path() string { return filepath.Join(j.dir, "journal") }

func find(open []Record, id string) int {
	return slices.IndexFunc(open, func(r Record) bool { return r.ID == id })
}

// put replaces the record with the same ID, or appends r.
func put(open []Record, r Record) []Record {
	if i := find(open, r.ID); i >= 0 {
		open[i] = r
		return open
	}
	return append(open, r)
}

func remove(open []Record, id string) []Record {
	return slices.DeleteFunc(open, func(r Record) bool { return r.ID == id })
}
