package monitor

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/statements/activity"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/statements/sample"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

// Records turns the probe's events into statement records and writes them to a sink.
type Records struct {
	// OnLogin, if it is set before Run, receives each login that the server is not known to have rejected.
	OnLogin func(id string, s state.Session, at time.Time)

	probe *Probe
	log   *slog.Logger

	recorder *record.Recorder
	// sink is nil if records are only streamed to subscribers. path names it.
	sink      io.WriteCloser
	path      string
	health    *eventHealth
	exemplars exemplars
	samples   sample.Store
	access    activity.Access
	rules     ruleBook
	tags      tagTable
	// keeps is true if the recorder has a keeper.
	keeps   bool
	drained chan struct{}

	// Only the tick goroutine uses this.
	sinkWatch sinkWatch
}

// NewRecords returns a Records that writes to sink, which can be nil. path names the sink in log messages.
func NewRecords(p *Probe, node string, sink io.WriteCloser, path string, log *slog.Logger) *Records {
	recorder := record.New(node, sink, record.WithConnections(p.capacity.Connections()))
	return &Records{
		probe: p, log: log, recorder: recorder, sink: sink, path: path,
		health: &eventHealth{log: log, reported: panics.Count()}, drained: make(chan struct{}),
	}
}

// Recorder returns the recorder, to which clients subscribe.
func (re *Records) Recorder() *record.Recorder { return re.recorder }

// KeepIn stores records for searches. Call it before Run.
func (re *Records) KeepIn(k record.Keeper) {
	re.recorder.SetKeeper(k)
	re.keeps = true
}

// Close closes the sink.
func (re *Records) Close() error {
	if re.sink == nil {
		return nil
	}
	return re.sink.Close()
}

// Run reads events and writes records until ctx ends. It then writes the records of the remaining events.
func (re *Records) Run(ctx context.Context) {
	writing, end := context.WithCancel(context.WithoutCancel(ctx))
	var reader sync.WaitGroup
	defer reader.Wait()
	reader.Go(func() {
		defer end()
		defer close(re.drained)
		re.readEvents(ctx)
		<-ctx.Done() // keep the recorder running even if the probe is off
	})
	if err := re.recorder.Run(writing); err != nil {
		re.log.Error("statement recording stopped", "component", "records", "err", err)
	}
}

// Drained returns a channel that is closed when Run has read the last event. That does not depend on the sink.
func (re *Records) Drained() <-chan struct{} { return re.drained }

// readEvents processes kernel events until ctx ends. While it is not running, statements are still
// counted, but under the digest "unsampled" and without records.
func (re *Records) readEvents(ctx context.Context) {
	if re.probe.timer == nil {
		return
	}

	re.health.keepReading(ctx, func(ctx context.Context) error {
		e := newEvents(re.probe.digests, re.recorder, &re.exemplars)
		e.access = re
		e.samples = &re.samples
		e.rules = re.matchRules
		e.tags = &re.tags
		e.relations = re.addRelations
		e.sessions.Backups = &re.probe.backups
		return re.probe.timer.ReadEvents(ctx, e)
	})
}

// sinkQuiet is how long the sink must lose no record before it counts as recovered.
const sinkQuiet = time.Minute

// sinkWatch detects when the sink starts and stops losing records.
type sinkWatch struct {
	lost    uint64
	last    time.Time
	failing bool
}

// update reports whether a period of lost records has started or ended since the last call.
func (w *sinkWatch) update(s record.Stats, now time.Time) (began, ended bool) {
	lost := s.SinkFailed + s.SinkFull
	switch {
	case lost > w.lost:
		began = !w.failing
		w.lost = lost
		w.last = now
		w.failing = true
	case w.failing && s.SinkErr == nil && now.Sub(w.last) >= sinkQuiet:
		w.failing = false
		ended = true
	}
	return began, ended
}

// Report adds record and digest table statistics to a snapshot. It must run after Monitor.Report.
func (re *Records) Report(next *state.Snapshot) {
	s := re.recorder.Stats()
	next.Records = recordsOf(s)
	began, ended := re.sinkWatch.update(s, time.Now())
	switch {
	case began:
		re.log.Error("statement records are being dropped because writes fail or are too slow", "component", "records", "path", re.path,
			"err", s.SinkErr)
	case ended:
		re.log.Info("statement records are no longer being dropped", "component", "records", "path", re.path, "count", re.sinkWatch.lost)
	}

	if re.sink != nil {
		run := state.Collector{Name: state.CollectorRecords}
		if re.sinkWatch.failing {
			run.Err = fmt.Sprintf("%d records could not be written since the agent started", re.sinkWatch.lost)
			if s.SinkErr != nil {
				run.Err += ": " + units.OneLine(s.SinkErr)
			}
		}
		next.Collectors = append(next.Collectors, run)
	}

	if re.probe.digests == nil {
		return
	}

	t := re.probe.digests.Stats()
	next.DigestTable = &state.DigestTable{
		Numbers: t.Numbers, Shown: t.Shown, Texts: t.Texts, Records: t.Records, Overflowed: t.Overflowed, Evicted: t.Evicted,
		KernelFull: t.KernelFull, KernelErrors: t.KernelErrors,
	}
	bugs, err := re.health.report()
	next.Records.Bugs = bugs
	next.Collectors = append(next.Collectors, state.Collector{Name: state.CollectorEvents, Err: units.OneLine(err)})
}

func recordsOf(s record.Stats) state.Records {
	return state.Records{
		Made: s.Made,
		Lost: map[string]uint64{
			state.RecordsLimited: s.Limited, state.RecordsSinkFull: s.SinkFull, state.RecordsSinkFailed: s.SinkFailed,
			state.RecordsSubscriber: s.SubscriberLost, state.RecordsUntaken: s.Untaken,
		},
		Limited: s.LimitedOf, Sessions: s.Sessions,
	}
}
