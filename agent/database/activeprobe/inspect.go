package activeprobe

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

const (
	countersPeriod = 15 * time.Second
	// deniedPause is long, because each denied request counts as an error of the instance.
	deniedPause = time.Hour
	// Lock waits are read every blockedPause while there are any, and otherwise every unblockedPause. After a slow
	// answer, the pause is slowFactor times its duration, up to maxWaitsPause.
	blockedPause   = 2 * time.Second
	unblockedPause = 5 * time.Second
	maxWaitsPause  = 30 * time.Second
	slowFactor     = 20
)

type waitsReader interface{ readWaits(*locktree.Graph) error }

type countersReader interface{ readCounters() (counters, error) }

// inspection is the state of a worker's optional queries. worker.mu guards it.
type inspection struct {
	waitsWanted           bool
	graph                 *locktree.Graph
	waitsDue, countersDue time.Time
	suppliesDue           time.Time
	durabilityDue         time.Time
	positions             positionLog
	// reported is the server's last answer, and totals the sum of its increases.
	reported, totals counters
	// watched is by the statement's text.
	watched       map[string]*watched
	statisticsDue time.Time
	supplement    supplement
}

// Waits sets whether an instance's lock waits are wanted, and returns the latest answer without blocking. The answer is
// read-only. If there is none, the string gives the reason.
func (p *Prober) Waits(id string, wanted bool) (*locktree.Graph, string) {
	w := p.workerOf(id)
	if w == nil {
		return nil, "the instance has no active probe (see docs/sessions.md)"
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.wanted.Engine.Description().Inspected {
		return nil, "Mooring does not read the lock views of " + string(w.wanted.Engine)
	}
	x := &w.inspection

	x.waitsWanted = wanted
	if !wanted || time.Since(x.waitsDue) > 2*timeout {
		x.graph = nil
		w.active.AwaitedStandby = ""
	}

	if wanted {
		w.inspectSoon()
	}
	if x.graph == nil {
		return nil, "the active probe has no answer yet"
	}
	return x.graph, ""
}

func (w *worker) inspectSoon() {
	select {
	case w.inspectNow <- struct{}{}:
	default:
	}
}

// inspect runs the optional queries that are due. Their errors do not affect the instance's health.
func (w *worker) inspect(ctx context.Context) {
	if !w.target.Engine.Description().Inspected || w.awaitsStalled() {
		return
	}

	w.mu.Lock()
	w.inspection.forgetStatements()
	x := w.inspection
	texts := slices.Sorted(maps.Keys(w.inspection.watched))
	w.mu.Unlock()
	if s, ok := w.session.(durabilityReader); ok && w.fails == 0 && w.result().Role != "" && time.Now().After(x.durabilityDue) {
		w.runOptional(ctx, func() error { return w.updateDurability(s) })
	}
	if s, ok := w.session.(waitsReader); ok && x.waitsWanted && time.Now().After(x.waitsDue) {
		w.runOptional(ctx, func() error { return w.updateWaits(s) })
	}

	if s, ok := w.session.(statisticsReader); ok && w.fails == 0 && len(texts) > 0 && time.Now().After(x.statisticsDue) {
		w.runOptional(ctx, func() error { return w.updateStatistics(s, texts) })
	}
	if s, ok := w.session.(countersReader); ok && w.fails == 0 && time.Now().After(x.countersDue) {
		w.runOptional(ctx, func() error { return w.updateCounters(s) })
	}
	if s, ok := w.session.(suppliesReader); ok && w.fails == 0 && time.Now().After(x.suppliesDue) {
		w.runOptional(ctx, func() error { return w.updateSupplies(s) })
	}
	w.supplement(ctx, x.supplement)
}

// runOptional runs a query if the connection is free. If it hangs, the next probe waits for it as for a read.
func (w *worker) runOptional(ctx context.Context, query func() error) {
	if w.call != nil {
		return
	}
	w.begin(state.ProbeRead, func() outcome { return outcome{err: query()} })
	w.call.optional = true
	select {
	case <-w.call.done:
		w.finishOptional()
	case <-ctx.Done():
	case <-time.After(timeout):
	}
}

func (w *worker) finishOptional() {
	err := w.call.out.err

	w.call = nil
	if err != nil && !asFailure(err).Answered {
		w.disconnect()
	}
}

func (w *worker) updateWaits(s waitsReader) error {
	g := locktree.NewGraph(time.Now())
	pause := unblockedPause
	err := s.readWaits(g)
	switch {
	case err != nil:
		g = locktree.NewGraph(g.Time)
		pause = maxWaitsPause
		g.Note("lock waits cannot be read: " + asFailure(err).Error())
	case len(g.Waiters()) > 0:
		pause = blockedPause
	}

	var standby string
	if err == nil {
		standby, err = readStandby(s, g)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.inspection.graph = g
	w.active.AwaitedStandby = standby
	w.inspection.waitsDue = time.Now().Add(min(max(pause, slowFactor*time.Since(g.Time)), maxWaitsPause))
	return err
}

// updateCounters adds only increases, because a sum over databases falls when one of them is dropped.
func (w *worker) updateCounters(s countersReader) error {
	now, err := s.readCounters()
	w.mu.Lock()
	defer w.mu.Unlock()
	x := &w.inspection
	x.countersDue = time.Now().Add(countersPeriod)
	w.active.Counters = nil
	if err != nil {
		if asFailure(err).Reason == ReasonDenied {
			x.countersDue = time.Now().Add(deniedPause)
		}
		return err
	}

	totals := counters{}
	for name, n := range now {
		totals[name] = x.totals[name] + n - min(n, x.reported[name])
	}

	x.reported = now
	x.totals = totals
	w.active.Counters = totals
	return nil
}
