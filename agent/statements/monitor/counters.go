package monitor

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// counters is the latest reading of an instance. Snapshots share its slices and maps until they change.
type counters struct {
	operations []state.Operation
	statements state.Statements
	// codes holds the error codes that are reported, and when each first occurred.
	codes  map[string]time.Time
	unread state.UnreadCounter
	meter  loadMeter
	ended  endedWindow
	// kernelTime is the kernel's total, and notable counts the failed statements and schema changes.
	kernelTime state.TimeSplit
	notable    uint64
	// extraStatements is as in digest.Totals.
	extraStatements uint64

	// detailed is when the details were read, or zero after an error. outdated is true if a total has moved since then.
	detailed time.Time
	outdated bool
	// newDigests is true until a snapshot has the digests.
	newDigests bool
}

// update reads as much of an instance as its lane and its activity call for.
func (mo *Monitor) update(c *counters, in *state.Instance, moved bool, now time.Time) error {
	depth := mo.Lanes.Of(in.ID)
	c.statements.Threshold = mo.policyOf(in).Slow
	c.statements.TLSText = mo.tlsTextOf(in)
	moved = mo.records.exemplars.takeAdded(in.ID) || moved
	c.outdated = c.outdated || moved || mo.probe.digests.Changed(in.ID)
	// Estimates for pauses, and the load of long statements, are assigned to digests tick by tick.
	paused := coverageSince(mo.probe.timer.TLSPauses(in.ID), c.detailed) != readThroughout
	sampled := c.statements.TLSText != nil && c.statements.TLSText.State == state.TLSTextSampled
	switch {
	case depth == snapshot.Everything || c.detailed.IsZero() || paused || sampled:
	case c.outdated && (depth == snapshot.Changes || c.meter.following()):
	case depth == snapshot.Changes && now.Sub(c.detailed) >= snapshot.MaxDetailAge:
	case !moved:
		return nil
	default:
		kernelTime := c.kernelTime
		notable := c.notable
		if err := mo.readTotals(c, in.ID, mo.probe.timer.QuickTotals); err != nil {
			return err
		}
		if c.notable == notable {
			c.statements.Time = c.statements.Time.Plus(c.kernelTime.Minus(kernelTime))
			return nil
		}
	}
	return mo.readDetails(c, in, now)
}

// readDetails reads the digests, then the totals and transactions. loadMeter depends on that order.
func (mo *Monitor) readDetails(c *counters, in *state.Instance, now time.Time) error {
	digests, err := mo.probe.digests.TickOne(in.ID)
	if err != nil {
		return err
	}

	totals := mo.probe.digests.Totals(in.ID)
	c.extraStatements = totals.ExtraStatements
	if err := mo.readTotals(c, in.ID, mo.probe.timer.Totals); err != nil {
		return err
	}

	transactions, err := mo.probe.timer.Transactions(in.ID)
	if err != nil {
		return err
	}

	s := &c.statements
	s.Digests = digests
	s.Abandoned = totals.Abandoned
	s.Idle = totals.Idle
	s.Transactions = nil
	// The kernel's total can be ahead of the digests by the events that are waiting, and a decrease would mean a reset.
	s.Time = s.Time.Plus(totals.Time.Minus(s.Time))
	for _, t := range transactions {
		s.Transactions = append(s.Transactions, state.Transaction{Outcome: t.Outcome, Duration: distribution(t.Distribution)})
	}

	s.Unlisted = mo.probe.digests.Unlisted(in.ID)
	s.Unread = c.unread.Update(in.Engine.Wire(), c.operations, s.Digests, mo.policyOf(in).DigestsOff)
	mo.tlsStatusOf(in.ID).countUnread(s, mo.probe.timer.TLSPauses(in.ID), time.Now())
	c.detailed = now
	c.outdated = false
	c.newDigests = true
	return nil
}

func (mo *Monitor) readTotals(c *counters, id string, read func(id string) (probe.Totals, error)) error {
	totals, err := read(id)
	if err != nil {
		return err
	}

	s := &c.statements
	t := &totals.Traffic
	s.Traffic = state.Traffic{
		Statements: c.extraStatements, StreamInBytes: t.StreamInBytes, StreamOutBytes: t.StreamOutBytes,
		SeenBytes: t.SeenBytes, SocketBytes: t.SocketBytes,
	}
	s.Slow = t.Slow
	s.AcceptedLogins = t.AcceptedLogins
	s.UnclearLogins = t.UnclearLogins
	s.Lost = totals.Lost
	c.kernelTime = state.TimeSplit(totals.Time)
	c.notable = 0
	c.operations = slices.Grow([]state.Operation(nil), len(totals.Operations))
	for _, o := range totals.Operations {
		c.operations = append(c.operations, state.Operation{
			Name: o.Name, Error: o.Error, Count: o.Count,
			Sum: time.Duration(o.SumNanoseconds), Classic: o.Classic, Native: o.Native,
			FirstByte: distribution(o.FirstByte), Blocked: time.Duration(o.BlockedNanoseconds),
			RequestBytes: o.RequestBytes, ResponseBytes: o.ResponseBytes, Rows: o.Rows,
			Statements: o.Statements, Exemplars: mo.records.exemplars.of(histogramKey{id, o.Name, o.Error}),
		})
		s.Traffic.Requests += o.Count
		s.Traffic.Statements += o.Statements
		s.Traffic.RequestBytes += o.RequestBytes
		s.Traffic.ResponseBytes += o.ResponseBytes
		s.Traffic.Blocked += time.Duration(o.BlockedNanoseconds)
		if o.Error || o.Name == "ddl" {
			c.notable += o.Count
		}
	}
	return nil
}

func distribution(d probe.Distribution) state.Distribution {
	return state.Distribution{Count: d.Count, Sum: time.Duration(d.SumNanoseconds), Native: d.Native}
}

// setLoad sets the load in s, which is the snapshot's copy of the statements.
func (c *counters) setLoad(now time.Time, s *state.Statements, running []request) {
	if !c.newDigests {
		if len(running) == 0 && !c.meter.following() {
			c.meter.updateTotal(c.operations, s)
			return
		}
		s.Digests = slices.Clone(s.Digests) // earlier snapshots have them
	}
	c.meter.update(now, c.operations, s, running)
	c.statements.Digests = s.Digests
	c.newDigests = false
}
