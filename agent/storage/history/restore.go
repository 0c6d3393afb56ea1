package history

import (
	"bytes"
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

const (
	// restoreBudget is the part of a round for restoring baselines. A full node takes several rounds.
	restoreBudget = time.Second
	// Restored steps are merged into restoredStep, except for those of the last restoredMinutes.
	restoredStep    = 5 * time.Minute
	restoredMinutes = 10 * time.Minute
)

// stay is one history in memory. An instance that returns after a long absence has a new one.
type stay struct {
	key   string
	first time.Time
}

func stayOf(x trendbook.Identity) stay { return stay{x.Key, x.First} }

// restoration is how far a stay has been joined with the stored history.
type restoration struct {
	hasIncident, done bool
	// daysStored is the end of the stored profile, and daysDue when it is next written.
	daysStored, daysDue time.Time
	baseline            storedBaseline
}

// restore gives new instances the incidents and baselines that are on disk. A baseline that fails is tried again.
func (w *writer) restore(inMemory []trendbook.Identity) (err error) {
	known := w.restorations
	w.restorations = make(map[stay]*restoration, len(inMemory))
	var waiting []trendbook.Identity
	for _, x := range inMemory {
		r := known[stayOf(x)]
		if r == nil {
			recent, readErr := w.recentIncidents(x)
			err = cmp.Or(err, readErr)
			if w.cfg.Resume != nil {
				w.cfg.Resume(x, recent)
			}
			r = &restoration{
				hasIncident: slices.ContainsFunc(recent, func(in incidents.Incident) bool { return in.CanContinueAt(x.First) }),
			}
			r.baseline, readErr = w.resumeBaseline(x)
			err = cmp.Or(err, readErr)
		}

		w.restorations[stayOf(x)] = r
		switch {
		case r.done:
		case r.hasIncident:
			waiting = slices.Insert(waiting, 0, x)
		default:
			waiting = append(waiting, x)
		}
	}

	start := time.Now()
	for _, x := range waiting {
		readErr := w.restoreBaseline(x)
		w.restorations[stayOf(x)].done = readErr == nil
		err = cmp.Or(err, readErr)
		if time.Since(start) > restoreBudget {
			break
		}
	}

	if errors.Is(err, errCorrupt) {
		return nil // the disk reports it
	}
	return err
}

func (a *Archive) restoreBaseline(x trendbook.Identity) error {
	days, daysErr := a.completedDays(x.Key, x.First)
	h, err := a.storedSteps(Query{Identity: x, From: x.First, To: x.First})
	if err := cmp.Or(err, daysErr); err != nil {
		return err
	}

	steps := slices.DeleteFunc(h.Points, func(s trend.Summary) bool { return s.End().After(x.First) })
	recent := len(steps)
	for recent > 0 && x.First.Sub(steps[recent-1].End()) < restoredMinutes {
		recent--
	}

	a.cfg.Book.Restore(x.ID, append(Coarsen(steps[:recent], restoredStep), steps[recent:]...), days)
	return nil
}

// recentIncidents returns the incidents that the previous agent would still report.
func (a *Archive) recentIncidents(x trendbook.Identity) (_ []incidents.Incident, err error) {
	dir := a.disk.dirOf(x.Key)
	from := x.First.Add(-incidents.Retention)
	byID := map[string]incidents.Incident{}
	for _, f := range slices.Compact([]file{fileAt(dir, incidentsFile, from), fileAt(dir, incidentsFile, x.First)}) {
		err = cmp.Or(err, a.disk.read(f, eachIncident(func(in incidents.Incident) {
			delete(byID, in.ID())
			if in.Seen.After(from) && !in.Seen.After(x.First) {
				byID[in.ID()] = in.Stored(in)
			}
		})))
		if len(byID) == 0 || x.NoText {
			continue
		}

		err = cmp.Or(err, a.disk.read(fileAt(dir, textsFile, f.start), eachIncident(func(in incidents.Incident) {
			if plain, ok := byID[in.ID()]; ok && plain.Seen.Equal(in.Seen) {
				byID[in.ID()] = in.Stored(plain.WithoutTexts())
			}
		})))
	}
	return slices.Collect(maps.Values(byID)), err
}

// eachIncident returns a visitor for the records of a file.
func eachIncident(visit func(incidents.Incident)) func(key, value []byte) error {
	return func(key, value []byte) error {
		if !bytes.HasPrefix(key, []byte(incidentPrefix)) {
			return nil
		}
		var in incidents.Incident
		if json.Unmarshal(value, &in) != nil {
			return errCorrupt
		}
		visit(in)
		return nil
	}
}
