package history

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

const (
	// Small pages waste little space after a record, and growth is the step by which a file grows.
	pageSize = 1 << 10
	growth   = 8 << 10
	bucket   = "records"
	// A seal follows the last page. It has sealMark and the checksum of the pages.
	sealMark = "seal"
	sealSize = int64(len(sealMark) + crc32.Size)
)

var errCorrupt = errors.New("the file is corrupt")

// records are the keys and values of a file.
type records map[string][]byte

// readFile calls visit for each record in the order of the keys. The arguments are valid only during the call.
func readFile(path string, visit func(key, value []byte) error) error {
	pages, _, err := verify(path)
	if err != nil || pages == 0 {
		return err
	}

	return withDB(path, true, func(db *bolt.DB) error {
		return db.View(func(tx *bolt.Tx) error {
			if b := tx.Bucket([]byte(bucket)); b != nil {
				return b.ForEach(visit)
			}
			return nil
		})
	})
}

// writeFile adds or replaces records in one transaction.
func writeFile(path string, all records) error {
	pages, _, err := verify(path)
	if err == nil && pages > 0 {
		err = os.Truncate(path, pages) // after a kill, the file has no seal instead of a wrong one
	}
	if err != nil {
		return err
	}

	err = withDB(path, false, func(db *bolt.DB) error {
		db.AllocSize = growth
		return db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			if err != nil {
				return err
			}
			b.FillPercent = 1
			for _, key := range slices.Sorted(maps.Keys(all)) {
				err = errors.Join(err, b.Put([]byte(key), all[key]))
			}
			return err
		})
	})
	if err != nil {
		return err
	}
	return appendSeal(path)
}

func appendSeal(path string) error {
	pages, seal, err := verify(path)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(seal, pages)
	return errors.Join(err, f.Close())
}

// verify checks a file's seal if it has one, and returns the length and the seal of its pages. A missing file is empty.
//
// bbolt trusts its pages, so a corrupt one could exhaust the agent's stack or memory. Reading the file also brings it
// into the page cache: unlike a system call, a page fault on a slow disk would hold up the garbage collector, and
// with it every goroutine.
func verify(path string) (pages int64, seal []byte, err error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, nil, err
	}

	pages = info.Size() / pageSize * pageSize
	sum := crc32.NewIEEE()
	if _, err := io.CopyN(sum, f, pages); err != nil {
		return 0, nil, err
	}

	seal = sum.Sum([]byte(sealMark))
	found, err := io.ReadAll(f)
	// After a power failure, some file systems show an unwritten seal as zeros.
	if len(found) > 0 && !bytes.Equal(found, seal) && !bytes.Equal(found, make([]byte, sealSize)) {
		err = errCorrupt
	}
	return pages, seal, err
}

// withDB opens a file for the duration of use. bbolt panics or faults if an unsealed file is truncated.
func withDB(path string, readOnly bool, use func(*bolt.DB) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v", errCorrupt, cause)
		}
	}()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: readOnly, PageSize: pageSize, Timeout: time.Second})
	if err != nil {
		if _, system := errors.AsType[syscall.Errno](err); !system && !errors.Is(err, bolterrors.ErrTimeout) {
			err = fmt.Errorf("%w: %v", errCorrupt, err)
		}
		return err
	}
	// After a panic, Close could wait forever for the transaction's lock.
	return errors.Join(use(db), db.Close())
}
