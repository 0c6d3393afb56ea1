package activeprobe

import (
	"context"
	"maps"
	"regexp"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// errorsPeriod gives each step of the history several readings.
	errorsPeriod = 2 * time.Second
	// unavailablePause is long, because each denied request counts as an error of the instance.
	unavailablePause = 15 * time.Minute
	// maxErrorCodes limits the codes of an instance, which are untrusted input and become labels.
	maxErrorCodes = 40
	// commitsKey is state.Active.Commits in the result of an errorsReader.
	commitsKey = "commit"
)

var errorCodePattern = regexp.MustCompile(`^\w{1,16}$`)

// errorsReader returns the server's cumulative errors by code, or nil if they are unavailable.
type errorsReader interface {
	readErrors() (map[string]uint64, error)
}

// textsReader is an unread.Source.
type textsReader interface {
	readTexts(uint64) ([]SessionText, error)
}

// supplement is the state of the queries for what the statement probe cannot read.
type supplement struct {
	wanted    Wanted
	errorsDue time.Time
	// reported is the server's last answer, and totals the sum of its increases.
	reported, totals map[string]uint64
}

// Supplement sets what an instance's server is asked for, if the instance has a probe. It does not block.
func (p *Prober) Supplement(id string, wanted Wanted) {
	w := p.workerOf(id)
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	x := &w.inspection.supplement
	x.wanted = wanted
	if !wanted.Errors || w.active.Up == nil || !*w.active.Up {
		x.reported = nil
		w.active.Errors = nil
		w.active.Commits = nil
	}

	if wanted.Errors || wanted.Learn != nil {
		w.inspectSoon()
	}
}

func (w *worker) supplement(ctx context.Context, x supplement) {
	if w.fails > 0 {
		return
	}
	if s, ok := w.session.(errorsReader); ok && x.wanted.Errors && time.Now().After(x.errorsDue) {
		w.runOptional(ctx, func() error { return w.updateErrors(s) })
	}
	// TiDB's session has the methods of MySQL's, but not its views.
	if s, ok := w.session.(textsReader); ok && x.wanted.Learn != nil && w.target.Engine != state.TiDB {
		w.runOptional(ctx, func() error { return x.wanted.Learn(s.readTexts) })
	}
}

func (w *worker) updateErrors(s errorsReader) error {
	began := time.Now()
	now, err := s.readErrors()
	pause := min(max(errorsPeriod, slowFactor*time.Since(began)), maxWaitsPause)
	switch {
	case err != nil && asFailure(err).Reason != ReasonDenied:
		now = nil
		pause = maxWaitsPause
	case err != nil || now == nil:
		now = nil
		pause = unavailablePause
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	x := &w.inspection.supplement
	x.errorsDue = began.Add(pause)
	totals := maps.Clone(x.count(now))
	w.active.Errors = totals
	w.active.Commits = nil
	if _, counted := now[commitsKey]; counted {
		w.active.Commits = new(totals[commitsKey])
		delete(totals, commitsKey)
	}
	return err
}

// count returns the new totals, or nil without an answer. Errors from before the first answer do not count.
func (x *supplement) count(now map[string]uint64) map[string]uint64 {
	before := x.reported
	x.reported = now
	if now == nil {
		return nil
	}

	totals := map[string]uint64{state.CodeOther: 0}
	maps.Copy(totals, x.totals) // snapshots share the previous map
	for code, n := range now {
		added := n - min(n, before[code])
		if added == 0 || before == nil {
			continue
		}
		if totals[code] == 0 && (len(totals) > maxErrorCodes || !errorCodePattern.MatchString(code)) {
			code = state.CodeOther
		}
		totals[code] += added
	}

	x.totals = totals
	return totals
}
