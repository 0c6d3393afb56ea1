package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const baselineKey = "baseline"

// storedBaseline is the kept baseline that a file has.
type storedBaseline struct {
	baseline *trend.Baseline
	file     file
}

// Latest returns the last hours of an instance with its kept baseline. It reads the disk if the instance has left the
// memory.
func (a *Archive) Latest(ctx context.Context, x trendbook.Identity) (trendbook.History, error) {
	h, err := a.cfg.Book.HistoryWithRestored(x.ID)
	if err == nil {
		h.Baseline = a.cfg.Baselines.Of(x.Key)
		return h, nil
	}

	return fromDisk(ctx, a, a.readers, func() (trendbook.History, error) {
		h, err := a.storedSteps(Query{Identity: x, From: x.Last, To: x.Last})
		if err != nil {
			return h, err
		}
		h.Points = Coarsen(h.Points, restoredStep)

		stored, err := a.readBaseline(x.Key, x.Last)
		h.Baseline = stored.baseline
		return h, err
	})
}

// storeBaseline writes the kept baseline of an instance once a day, so that it outlasts the steps that it came from.
// It removes one that is no longer kept.
func (w *writer) storeBaseline(x trendbook.Identity) error {
	r := w.restorations[stayOf(x)]
	b := batch{dir: w.disk.dirOf(x.Key), files: map[file]records{}}
	var want storedBaseline
	if kept := w.cfg.Baselines.Of(x.Key); kept != nil {
		want = storedBaseline{kept, fileAt(b.dir, baselineFile, x.Last)}
	}
	if want == r.baseline {
		return nil
	}

	if want.baseline != nil {
		data, err := want.baseline.Encode()
		if err != nil {
			return err
		}
		b.add(baselineFile, x.Last, records{baselineKey: compressor.EncodeAll(data, nil)})
	}
	if err := w.commit(x, b); err != nil {
		return err
	}

	files, err := listFiles(b.dir, baselineFile)
	for _, f := range files {
		if f.path() != want.file.path() {
			err = cmp.Or(err, w.disk.remove(f))
		}
	}
	if err == nil {
		r.baseline = want
	}
	return err
}

// resumeBaseline gives an instance the baseline that the previous agent has kept, if there is one.
func (a *Archive) resumeBaseline(x trendbook.Identity) (storedBaseline, error) {
	stored, err := a.readBaseline(x.Key, x.First)
	if stored.baseline != nil && a.cfg.Baselines.Of(x.Key) == nil {
		a.cfg.Baselines.Set(x.Key, stored.baseline, x.First)
	}
	return stored, err
}

// readBaseline returns the baseline that was kept at a time, if there is one.
func (a *Archive) readBaseline(key string, at time.Time) (stored storedBaseline, _ error) {
	files, err := a.filesBetween(key, at.Add(-incidents.MaxPause), at.Add(time.Second), baselineFile)
	if err != nil || len(files) == 0 {
		return stored, err
	}

	stored.file = files[len(files)-1]
	err = a.disk.read(stored.file, func(_, value []byte) error {
		data, err := decompress(nil, value)
		if err == nil {
			stored.baseline, err = trend.DecodeBaseline(data)
		}
		if err != nil {
			return fmt.Errorf("%w: %v", errCorrupt, err)
		}
		return nil
	})
	return stored, err
}
