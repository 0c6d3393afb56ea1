package history

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

// recordsVersion is the directory of the records, beside that of the rest.
const recordsVersion = "records-v1"

// urgentPause limits the flushes for rare records, which share the disk with databases.
const urgentPause = time.Second

func (c *Config) recordsDir() string { return filepath.Join(c.StateDir, Dir, recordsVersion) }

func newRecords(c *Config) *recordstore.Store {
	if c.MaxBytes == 0 || c.RecordsBytes == 0 {
		return nil
	}
	return recordstore.New(c.recordsDir(), c.RecordsBytes)
}

// Records returns the store of records, or nil if it is turned off.
func (a *Archive) Records() *recordstore.Store { return a.records }

// storeRecords applies the rules of the history to the records. It removes them if they are turned off.
func (w *writer) storeRecords(now time.Time, full, low bool) error {
	if w.records == nil {
		return os.RemoveAll(w.cfg.recordsDir())
	}
	r := recordstore.Round{Now: now, Full: full, Low: low}
	if since := w.retention.steadySince; !since.IsZero() && now.Round(0).Sub(since) >= clockTrust {
		r.Expired = now.Add(-Retention)
	}
	for _, x := range w.Identities() {
		if x.NoText {
			r.NoText = append(r.NoText, x.Key)
		}
	}

	var listErr error
	if !full {
		listErr = w.listNewInstances()
	}

	flushErr := w.records.Flush(r)

	return cmp.Or(flushErr, listErr)
}

// listNewInstances stores their identities ahead of their records. The first steps are stored much later, and after a
// kill, a search could neither find the records nor tell that the agent's downtime concerns them.
func (w *writer) listNewInstances() error {
	for _, x := range w.cfg.Book.Identities() {
		dir := w.disk.dirOf(x.Key)
		if w.catalog.get(dir).Key != "" {
			continue
		}

		err := w.catalog.save(dir, x)
		if err != nil {
			return err
		}
	}

	return nil
}

// hasRecords reports whether the records of an instance need its identity.
func (a *Archive) hasRecords(x trendbook.Identity) bool {
	return a.records != nil && x.Key != "" && a.records.Has(x.Key)
}

// flushUrgent stores the rare records without waiting for the next round.
func (w *writer) flushUrgent(now time.Time) {
	full := checkFree(w.cfg.StateDir, w.cfg.MinFreePercent*stopPercent/100) != nil
	low := checkFree(w.cfg.StateDir, w.cfg.MinFreePercent) != nil
	if err := w.storeRecords(now, full, low); err != nil {
		w.setFailure(err)
	}
}

// awaitRound waits for the next round or the end of ctx. Meanwhile, it stores rare records as they arrive.
func (w *writer) awaitRound(ctx context.Context, next <-chan time.Time) {
	var urgent <-chan struct{}
	if w.records != nil {
		urgent = w.records.Urgent()
	}

	var pause <-chan time.Time
	for waiting := urgent; ; {
		select {
		case <-ctx.Done():
			return
		case <-next:
			return
		case <-pause:
			waiting = urgent
		case <-waiting:
			w.flushUrgent(time.Now())
			waiting = nil
			pause = time.After(urgentPause)
		}
	}
}

// SearchRecords requires that they are turned on. The gaps of the result say what it lacks.
func (a *Archive) SearchRecords(ctx context.Context, q recordstore.Query) recordstore.Result {
	// A search that takes too long ends early enough to return its part. Only a disk that hangs reaches the timeout.
	allowed := a.timeout
	if deadline, ok := ctx.Deadline(); ok {
		allowed = min(allowed, time.Until(deadline))
	}
	limited, cancel := context.WithTimeout(ctx, allowed*3/4)
	defer cancel()

	result, _ := fromDisk(ctx, a, a.searches, func() (*recordstore.Result, error) { // it logs the error, which is also a gap
		result, err := a.records.Search(limited, q)
		return &result, err
	})
	if result != nil {
		return *result
	}

	withoutDisk := q
	withoutDisk.MemoryOnly = true
	inMemory, _ := a.records.Search(ctx, withoutDisk) // it reads no file
	return inMemory
}
