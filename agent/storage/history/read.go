package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const (
	// readTimeout is shorter than the controller's, so that the user gets what memory has.
	readTimeout = 6 * time.Second
	// baseline is how much history before a period is read. With minBaseline in memory, a recent period needs no disk.
	baseline    = 5 * time.Hour
	minBaseline = time.Hour
	// maxFinePeriod is the longest period that is returned in minutes.
	maxFinePeriod = 6 * time.Hour
	// These limit the memory for an instance whose top statements never repeat, or whose findings keep returning.
	maxTexts     = 10000
	maxIncidents = 1000
)

// ErrUnreadable accompanies a result that may lack stored data.
var ErrUnreadable = errors.New("part of the stored history cannot be read: the node's disk is slow or a file is corrupt")

// Query selects a period of one instance.
type Query struct {
	trendbook.Identity
	From, To time.Time
	// Past is false if the period ends now, and so includes the step in progress.
	Past bool
	// NotBefore excludes all that started earlier, also from the baseline.
	NotBefore time.Time
	// StepsOnly saves reading the baseline, the daily profile and the incidents.
	StepsOnly bool
}

// fromDisk runs read unless the disk is too slow. A read that hangs keeps its place, so goroutines cannot pile up.
// It also outlives this call, so the caller must not change the variables that read uses.
func fromDisk[T any](ctx context.Context, a *Archive, places chan struct{}, read func() (T, error)) (none T, _ error) {
	if a.cfg.MaxBytes == 0 {
		return none, nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	select {
	case places <- struct{}{}:
	case <-ctx.Done():
		return none, ErrUnreadable
	}
	var result T
	done := make(chan error, 1)
	go func() {
		defer func() { <-places }()
		var err error

		result, err = read()
		if err != nil {
			a.cfg.Log.Warn("cannot read history", "component", "history", "err", err)
			err = ErrUnreadable
		}

		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ErrUnreadable
	}
}

// Period is a part of an instance's history.
type Period struct {
	// History has the steps of the period and of its baseline.
	trendbook.History
	// From and To are the edges of the steps that stand for the query's period.
	From, To time.Time
	// Widened is true if they include more than it.
	Widened bool
	// Incidents overlap the period. They are sorted by their start.
	Incidents []incidents.Incident
}

// Read returns a period. The result is usable even with an error, which is ErrUnreadable.
func (a *Archive) Read(ctx context.Context, q Query) (Period, error) {
	fine := a.cfg.Book.Since(q.ID, time.Time{})
	h, _ := a.cfg.Book.History(q.ID) // it is empty if only the disk knows the instance
	h.Key = q.Key
	h.ID = q.ID
	h.Name = q.Name
	h.Engine = q.Engine
	h.Owner = q.Owner
	h.Rules = q.Rules
	recent := len(fine) > 0 && len(h.Points) > 0 && fine[0].Start.Before(q.From) && q.From.Sub(h.Points[0].Start) > minBaseline
	if q.StepsOnly {
		recent = len(fine) > 0 && fine[0].Start.Before(q.From)
	}

	hasWeek := len(h.Days) > 0 && h.Days[len(h.Days)-1].From.Before(q.To)
	stored, err := fromDisk(ctx, a, a.readers, func() (p Period, err error) {
		if !recent {
			p.History, err = a.storedSteps(q)
		}
		if q.StepsOnly {
			return p, err
		}

		var daysErr error
		if !hasWeek {
			p.Days, daysErr = a.storedDays(q.Key, q.To)
		}

		widest := q
		widest.From = q.From.Add(-coarseStep)
		widest.To = q.To.Add(coarseStep)
		var incidentsErr error
		p.Incidents, incidentsErr = a.storedIncidents(widest)
		return p, cmp.Or(err, daysErr, incidentsErr)
	})
	if len(stored.Days) > 0 {
		h.Days = stored.Days
	}

	h.Days = slices.DeleteFunc(h.Days, func(d trendbook.Day) bool { return d.From.Before(q.NotBefore) || d.From.After(q.To) })
	if len(stored.Points) > 0 {
		older := slices.DeleteFunc(stored.Points, func(s trend.Summary) bool { return len(fine) > 0 && !s.Start.Before(fine[0].Start) })
		h.Points = fillGaps(older, h.Points)
		maps.Copy(stored.Texts, h.Texts)
		h.Texts = stored.Texts
	}

	h.Points = slices.DeleteFunc(h.Points, func(s trend.Summary) bool { return s.Start.Before(q.NotBefore) })
	fitted := q
	fitted.From, fitted.To = q.fit(h.Points)
	widened := fitted.From.Before(q.From) || fitted.To.After(q.To)
	h.Points = slices.DeleteFunc(h.Points, func(s trend.Summary) bool { return !s.Start.Before(fitted.To) })
	if kept := a.cfg.Baselines.Of(q.Key); kept != nil && kept.Onset.After(q.NotBefore) {
		h.Baseline = kept
	}
	if c := &h.Current; c.Start.Before(q.NotBefore) || c.End().Before(fitted.From) || q.Past {
		h.Current = trend.Summary{}
		h.Blocking = nil
	}

	if q.NoText {
		h = h.WithoutTexts()
	}
	return Period{History: h, From: fitted.From, To: fitted.To, Widened: widened, Incidents: a.withRecent(fitted, stored.Incidents)}, err
}

// Incidents is like Read without the steps.
func (a *Archive) Incidents(ctx context.Context, q Query) ([]incidents.Incident, error) {
	stored, err := fromDisk(ctx, a, a.readers, func() ([]incidents.Incident, error) { return a.storedIncidents(q) })
	return a.withRecent(q, stored), err
}

// filesBetween returns the files of some kinds that overlap a period.
func (a *Archive) filesBetween(key string, from, to time.Time, kinds ...kind) ([]file, error) {
	files, err := listFiles(a.disk.dirOf(key), kinds...)
	return slices.DeleteFunc(files, func(f file) bool { return !f.end().After(from) || !f.start.Before(to) }), err
}

// stepsBetween returns the steps that start in a period, with hashes in place of texts.
func (a *Archive) stepsBetween(key string, from, to time.Time, coarse bool) (steps []trend.Summary, err error) {
	if !from.Before(to) {
		return nil, nil
	}
	files, err := a.filesBetween(key, from, to, minutesFile, stepsFile)
	d := newStepDecoder(from, to)
	for _, f := range files {
		d.steps = d.steps[:0]
		d.firstRecord = from
		if f.kind == stepsFile { // its records have several steps
			d.firstRecord = from.Truncate(minutesFile.span())
		}

		err = cmp.Or(err, a.disk.read(f, d.visit))
		if f.kind == minutesFile && coarse {
			steps = fillGaps(steps, Coarsen(d.steps, coarseStep))
		} else {
			steps = fillGaps(steps, d.steps)
		}
	}
	return steps, err
}

func (a *Archive) storedSteps(q Query) (h trendbook.History, err error) {
	from := q.From.Add(-baseline)
	if q.StepsOnly {
		from = q.From.Add(-coarseStep)
	}

	h.Points, err = a.stepsBetween(q.Key, from, q.To, q.To.Sub(q.From) > maxFinePeriod)
	refined, refineErr := a.refine(q, h.Points)
	files, listErr := a.filesBetween(q.Key, from, q.To, textsFile)
	h.Points = refined
	err = cmp.Or(err, refineErr, listErr)
	h.Texts = map[string]string{}
	for _, f := range files {
		err = cmp.Or(err, a.disk.read(f, func(key, value []byte) error {
			if isText := !bytes.ContainsRune(key, '/'); isText && len(h.Texts) < maxTexts {
				h.Texts[string(key)] = string(value)
			}
			return nil
		}))
	}

	for i := range h.Points {
		h.Points[i].Sessions = h.Points[i].Sessions.MapTexts(func(hash string) string { return h.Texts[hash] })
	}
	return h, err
}

// storedIncidents returns the latest version of the incidents that may overlap the period. It also reads the
// days after the period, which have the end of a long incident.
func (a *Archive) storedIncidents(q Query) ([]incidents.Incident, error) {
	byID := map[string]incidents.Incident{}
	found := false
	visit := eachIncident(func(in incidents.Incident) {
		if in.Since.Before(q.To) && !in.Seen.Before(q.From) {
			byID[in.ID()] = in.Interrupted()
			found = true
		}
		if len(byID) > maxIncidents {
			for _, minor := range incidents.Worst(slices.Collect(maps.Values(byID)), len(byID))[maxIncidents/2:] {
				delete(byID, minor.ID())
			}
		}
	})
	files, err := listFiles(a.disk.dirOf(q.Key), incidentsFile)
	for _, f := range files {
		found = false
		if f.end().After(q.From) {
			if err = cmp.Or(err, a.disk.read(f, visit)); found && !q.NoText {
				err = cmp.Or(err, a.disk.read(fileAt(f.dir, textsFile, f.start), visit))
			}
		}
	}
	return slices.Collect(maps.Values(byID)), err
}

// withRecent returns the latest version of each incident of the period.
func (a *Archive) withRecent(q Query, stored []incidents.Incident) []incidents.Incident {
	latest := map[string]incidents.Incident{}
	for _, in := range stored {
		latest[in.ID()] = in
	}

	for _, in := range a.cfg.Incidents(q.Key) {
		if q.NoText {
			in = in.WithoutTexts()
		}
		latest[in.ID()] = in
	}

	maps.DeleteFunc(latest, func(_ string, in incidents.Incident) bool {
		return in.Since.Before(q.NotBefore) || !in.Since.Before(q.To) || !in.Until.IsZero() && !in.Until.After(q.From)
	})
	return slices.SortedFunc(maps.Values(latest), func(x, y incidents.Incident) int {
		return cmp.Or(x.Since.Compare(y.Since), cmp.Compare(y.Severity, x.Severity), cmp.Compare(x.Title, y.Title))
	})
}
