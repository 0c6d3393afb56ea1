package history

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const (
	// coarseStep is the length of the steps that are older than a day.
	coarseStep   = 10 * time.Minute
	scanInterval = 10 * time.Minute
	// Nothing expires until the clock has been steady for clockTrust. A node that boots with a wrong date would
	// otherwise lose its history.
	clockTrust = 30 * time.Minute
	// Removal starts at highPercent of the size limit, which leaves space for the next write, and ends at lowPercent.
	highPercent = 95
	lowPercent  = 90
	// Below MinFreePercent, new data replaces old data, because the kubelet's image collection keeps many nodes
	// just under 20% free. Writing stops at stopPercent of that setting.
	stopPercent = 60
	minFrozen   = 64 << 20
	// dirSize is the space for a directory and its identity file.
	dirSize = 2 * blockSize
)

// retention merges and removes old files.
type retention struct {
	*Archive
	// These are times of the wall clock.
	scanned, previous, steadySince time.Time
	// frozen replaces the size limit while the disk is low on space.
	frozen int64
}

// freeze keeps the files at about their current size, or lets them grow again.
func (r *retention) freeze(low bool) {
	if !low {
		r.frozen = 0
	} else if r.frozen == 0 {
		r.frozen = min(r.cfg.MaxBytes, max(minFrozen, r.disk.used.Load()*100/((highPercent+lowPercent)/2)))
	}
}

// enforce scans the files if that is due, or if they near the size limit.
func (r *retention) enforce(now time.Time, mayWrite bool) error {
	now = now.Round(0)
	if now.Sub(r.previous).Abs() > clockTrust {
		r.steadySince = now
	}

	r.previous = now
	if now.Sub(r.scanned).Abs() < scanInterval && !r.above(highPercent) {
		return nil
	}
	r.scanned = now
	files, err := r.scan()
	trusted := now.Sub(r.steadySince) >= clockTrust
	shrink := r.above(highPercent)
	encoder := &stepEncoder{}
	for _, f := range files {
		switch age := now.Sub(f.end()); {
		case trusted && age > Retention, f.kind == secondsFile && age > fineRetention, shrink && r.above(lowPercent):
			err = cmp.Or(err, r.disk.remove(f))
		case trusted && mayWrite && f.kind == minutesFile && age > day:
			err = cmp.Or(err, r.merge(f, encoder))
		}
	}
	return err
}

func (r *retention) above(percent int64) bool {
	return r.disk.used.Load() > cmp.Or(r.frozen, r.cfg.MaxBytes)/100*percent
}

// scan updates the catalog and the used space, and returns all files, oldest first.
func (r *retention) scan() (all []file, err error) {
	entries, err := os.ReadDir(r.disk.root)
	err = ignoreMissing(err)
	var used int64
	for _, e := range entries {
		dir := filepath.Join(r.disk.root, e.Name())
		files, listErr := listFiles(dir)
		err = cmp.Or(err, listErr)

		r.catalog.load(dir)
		x := r.catalog.get(dir)
		if len(files) == 0 && listErr == nil && !r.hasRecords(x) {
			r.hidden.Delete(x.Key)
			r.catalog.set(dir, trendbook.Identity{})
			err = cmp.Or(err, os.RemoveAll(dir))
			continue
		}

		used += dirSize
		for _, f := range files {
			used += f.size()
		}
		all = append(all, files...)
	}
	r.disk.used.Store(used)
	slices.SortStableFunc(all, func(a, b file) int { return cmp.Or(a.end().Compare(b.end()), cmp.Compare(a.kind, b.kind)) })
	return all, err
}

// merge replaces a file of minutes by coarse steps. After a kill, doing it again has the same result.
func (r *retention) merge(minutes file, e *stepEncoder) error {
	d := newStepDecoder(minutes.start, minutes.end())
	if err := r.disk.read(minutes, d.visit); err != nil && !errors.Is(err, errCorrupt) {
		return err
	}

	steps, err := e.encode(Coarsen(fillGaps(nil, d.steps), coarseStep))
	if err != nil {
		return err
	}
	if err := r.disk.write(fileAt(minutes.dir, stepsFile, minutes.start), steps); err != nil {
		return err
	}
	return r.disk.remove(minutes)
}
