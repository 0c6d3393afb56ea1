package history

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// The keys of a texts file are the ID of a digest, the hash of a session's text, or the key of an incident or a plan.
const incidentPrefix = "incident/"

// writer copies history from memory to disk. Only one goroutine uses it.
type writer struct {
	*Archive
	retention retention
	encoder   stepEncoder
	// progress is by the instance's ID.
	progress     map[string]*progress
	restorations map[stay]*restoration
}

// progress is what has been stored of an instance.
type progress struct {
	// start and end delimit the last stored minute, which is stored again as it grows.
	start, end time.Time
	// fine is the end of the stored fine steps.
	fine      time.Time
	incidents map[string]incidentVersion
	plans     map[string]time.Time
}

type incidentVersion struct{ seen, until time.Time }

func newWriter(a *Archive) *writer {
	return &writer{Archive: a, retention: retention{Archive: a}, progress: map[string]*progress{}}
}

// round stores what is urgent, or everything if flush is true. What fails is tried again while memory has it.
func (w *writer) round(now time.Time, flush bool) {
	w.busySince.Store(new(time.Now()))
	defer w.busySince.Store(nil)

	full := checkFree(w.cfg.StateDir, w.cfg.MinFreePercent*stopPercent/100)
	err := cmp.Or(full, w.retention.enforce(now, full == nil))
	low := checkFree(w.cfg.StateDir, w.cfg.MinFreePercent) != nil
	w.retention.freeze(low)
	err = cmp.Or(err, w.storeRecords(now, full != nil, low))
	identities := w.cfg.Book.Identities()
	inMemory := map[string]bool{}
	for _, x := range identities {
		inMemory[x.ID] = true
	}
	maps.DeleteFunc(w.progress, func(id string, _ *progress) bool { return !inMemory[id] })
	for _, x := range w.Identities() {
		if x.NoText {
			err = cmp.Or(err, w.removeTexts(x))
		}
		if full == nil && inMemory[x.ID] {
			err = cmp.Or(err, w.store(x, now, flush), w.retention.enforce(now, true))
			delete(inMemory, x.ID) // an older key of the same instance may follow
		}
	}
	err = cmp.Or(err, w.restore(identities))
	for _, x := range identities {
		if full == nil {
			err = cmp.Or(err, w.storeBaseline(x))
		}
		if full == nil && flush {
			err = cmp.Or(err, w.storeDays(x, now), w.retention.enforce(now, true))
		}
	}
	if flush || err != nil {
		w.setFailure(err)
	}
}

// stop is the last round. The least important part comes last, because the exit may not wait for it.
func (w *writer) stop(now time.Time) {
	for _, r := range w.restorations {
		r.daysDue = now
	}
	w.round(now, true)
	for _, x := range w.Identities() {
		if done := w.progress[x.ID]; done != nil && w.failure.Load() == nil {
			b := batch{dir: w.disk.dirOf(x.Key), noText: x.NoText, files: map[file]records{}}
			_, err := w.addFine(b, x.ID, done.fine, x.Last)
			w.setFailure(cmp.Or(err, w.commit(x, b), w.retention.enforce(now, true)))
		}
	}
}

func (w *writer) removeTexts(x trendbook.Identity) error {
	dir := w.disk.dirOf(x.Key)
	stored := w.catalog.get(dir)
	if stored.NoText {
		return nil
	}

	files, err := listFiles(dir, textsFile)
	for _, f := range files {
		err = errors.Join(err, w.disk.remove(f))
	}
	if err != nil || stored.Key == "" {
		return err
	}
	return w.catalog.save(dir, x)
}

func (w *writer) store(x trendbook.Identity, now time.Time, flush bool) error {
	done := cmp.Or(w.progress[x.ID], &progress{})
	next := progress{done.start, done.end, done.fine, map[string]incidentVersion{}, done.plans}
	b := batch{dir: w.disk.dirOf(x.Key), noText: x.NoText, files: map[file]records{}}
	var isNew bool
	var onsetSeen time.Time
	for _, in := range w.cfg.Incidents(x.Key) {
		v, stored := done.incidents[in.ID()]
		if !stored || !v.until.Equal(in.Until) || flush && !v.seen.Equal(in.Seen) {
			if err := b.addIncident(in); err != nil {
				return err
			}
			v = incidentVersion{in.Seen, in.Until}
			isNew = isNew || !stored
			if in.Until.IsZero() && in.Seen.Sub(in.Since) < onsetPeriod {
				onsetSeen = in.Seen
			}
		}
		next.incidents[in.ID()] = v
	}
	if isNew && !next.start.IsZero() { // it has changed the judgments of the steps before its detection
		next.start = next.start.Add(-judgedAfter).Truncate(time.Minute)
	}
	flush = flush || isNew || !onsetSeen.IsZero()
	if x.Last.Before(next.fine) {
		next.fine = time.Time{} // the clock was set back
	}
	judged := now.Add(-judgedAfter)
	if !onsetSeen.IsZero() || flush && judged.Sub(next.fine) >= fineInterval {
		var err error
		next.fine, err = w.addFine(b, x.ID, next.fine, cmp.Or(onsetSeen, judged))
		if err != nil {
			return err
		}
	}
	if flush && w.cfg.Plans != nil {
		var err error

		next.plans, err = b.addPlans(w.cfg.Plans(x.ID), done.plans, x.Last)
		if err != nil {
			return err
		}
	}
	var last trend.Summary
	if flush {
		last, _ = w.cfg.Book.Last(x.ID)
	}
	if isNew || flush && !last.End().Equal(done.end) {
		if last.End().Before(done.end) {
			next.start = time.Time{} // the clock was set back
		}
		minutes := Coarsen(w.cfg.Book.Since(x.ID, next.start.Add(-1)), time.Minute)
		texts := w.cfg.Book.Texts(x.ID)
		for _, m := range minutes {
			if err := b.addStep(&w.encoder, m, texts); err != nil {
				return err
			}
			next.start = m.Start
			next.end = m.End()
		}
	}
	if err := w.commit(x, b); err != nil {
		return err
	}
	w.progress[x.ID] = &next
	return nil
}

func (w *writer) commit(x trendbook.Identity, b batch) error {
	if len(b.files) == 0 {
		return nil
	}
	if err := w.catalog.save(b.dir, x); err != nil {
		return err
	}
	return w.writeFiles(b)
}

func (w *writer) writeFiles(b batch) error {
	// Texts come first, so that a kill leaves no step without them.
	for _, f := range slices.SortedFunc(maps.Keys(b.files), func(a, b file) int { return cmp.Compare(b.kind, a.kind) }) {
		if err := w.disk.write(f, b.files[f]); err != nil {
			return err
		}
	}
	return nil
}

// batch collects the records of one instance, and keeps statement texts out of all files but the texts files.
type batch struct {
	dir    string
	noText bool
	files  map[file]records
}

func (b batch) add(k kind, at time.Time, more records) {
	if k == textsFile && b.noText {
		return
	}
	f := fileAt(b.dir, k, at)
	if b.files[f] == nil {
		b.files[f] = records{}
	}
	maps.Copy(b.files[f], more)
}

func (b batch) addStep(e *stepEncoder, s trend.Summary, texts map[string]string) error {
	return b.addSteps(minutesFile, e, []trend.Summary{s}, texts)
}

// addSteps adds steps that start in the same file. It modifies them.
func (b batch) addSteps(k kind, e *stepEncoder, steps []trend.Summary, texts map[string]string) error {
	for i := range steps {
		s := &steps[i]
		for id := range s.DigestIDs {
			if text := texts[id]; text != "" {
				b.add(textsFile, s.Start, records{id: []byte(text)})
			}
		}
		s.Sessions = s.Sessions.MapTexts(func(text string) string {
			b.add(textsFile, s.Start, records{hashOf(text): []byte(text)})
			return hashOf(text)
		})
	}

	encoded, err := e.encode(steps)
	b.add(k, steps[0].Start, encoded)
	return err
}

func (b batch) addIncident(in incidents.Incident) error {
	for k, variant := range map[kind]incidents.Incident{textsFile: in, incidentsFile: in.WithoutTexts()} {
		data, err := json.Marshal(variant)
		if err != nil {
			return err
		}
		b.add(k, in.Seen, records{incidentPrefix + in.ID(): data})
	}
	return nil
}
