package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// A minute blurs the edges of a period and the start of a problem, so the fine steps are stored too.
const (
	fineRetention = time.Hour
	// They are written every fineInterval, when they are older than judgedAfter and so have their findings. They are
	// written immediately while an incident is younger than onsetPeriod, and at an exit.
	fineInterval = 5 * time.Minute
	judgedAfter  = time.Minute
	onsetPeriod  = 2 * time.Minute
	// They are read for refinedBaseline before a period, and for its edges. A short period has only fine steps.
	refinedBaseline  = 10 * time.Minute
	maxRefinedPeriod = 20 * time.Minute
)

// addFine adds the fine steps between two times, and returns the end of the last one.
func (w *writer) addFine(b batch, id string, from, to time.Time) (time.Time, error) {
	steps := w.cfg.Book.Since(id, from.Add(-1))
	steps = slices.DeleteFunc(steps, func(s trend.Summary) bool { return s.End().After(to) })
	for len(steps) > 0 {
		end := fileAt(b.dir, secondsFile, steps[0].Start).end()
		n, _ := slices.BinarySearchFunc(steps, end, startsAt)
		if err := b.addSteps(secondsFile, &w.encoder, steps[:n], w.cfg.Book.Texts(id)); err != nil {
			return from, err
		}
		from = steps[n-1].End()
		steps = steps[n:]
	}
	return from, nil
}

// refine replaces the steps that decide a period's edges and its onset, as far as fine steps are stored.
func (a *Archive) refine(q Query, steps []trend.Summary) ([]trend.Summary, error) {
	from := q.From.Add(-refinedBaseline)
	if q.To.Sub(q.From) <= maxRefinedPeriod {
		return a.refineBetween(q.Key, steps, from, q.To)
	}
	steps, err := a.refineBetween(q.Key, steps, from, q.From)
	if err != nil || !q.Past {
		return steps, err
	}
	return a.refineBetween(q.Key, steps, q.To.Add(-time.Minute), q.To)
}

// refineBetween replaces each step of a period that the stored fine steps cover completely.
func (a *Archive) refineBetween(key string, steps []trend.Summary, from, to time.Time) ([]trend.Summary, error) {
	first := slices.IndexFunc(steps, func(s trend.Summary) bool { return s.End().After(from) })
	after, _ := slices.BinarySearchFunc(steps, to, startsAt)
	if first < 0 || first >= after {
		return steps, nil
	}

	d := newStepDecoder(steps[first].Start, steps[after-1].End())
	d.firstRecord = d.from.Add(-stepsPerRecord * trend.MaxGap)
	files, err := a.filesBetween(key, d.from, d.to, secondsFile)
	for _, f := range files {
		err = cmp.Or(err, a.disk.read(f, d.visit))
	}

	fine := fillGaps(nil, d.steps)
	for i := after - 1; i >= first; i-- {
		if parts := partsOf(&steps[i], fine); parts != nil {
			steps = slices.Replace(steps, i, i+1, parts...)
		}
	}
	return steps, err
}

// partsOf returns the fine steps of which a step consists, or nil if one is missing.
func partsOf(s *trend.Summary, fine []trend.Summary) []trend.Summary {
	first, _ := slices.BinarySearchFunc(fine, s.Start, startsAt)
	end := s.Start
	for i := first; i < len(fine) && fine[i].Start.Equal(end); i++ {
		end = fine[i].End()
		if end.Equal(s.End()) {
			return fine[first : i+1]
		}
	}
	return nil
}
