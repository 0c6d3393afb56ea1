package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Report adds the kernel's statement counters to a snapshot.
func (mo *Monitor) Report(next *state.Snapshot) error {
	mo.checkAudit(next.Instances)
	if mo.probe.status.Detail == switchedOff {
		return nil
	}
	if mo.probe.timer == nil {
		return errors.New("statement probe is off: " + mo.probe.status.Detail)
	}

	now := time.Now()
	moved, err := mo.probe.timer.Poll()
	if err != nil {
		return err
	}

	var errs []error
	changed := len(moved) > 0
	for i := range next.Instances {
		in := &next.Instances[i]
		if protocolOf(in.Engine) == 0 || mo.untimed[in.ID] {
			delete(mo.counters, in.ID)
			continue
		}

		c := mo.counters[in.ID]
		if c == nil {
			c = &counters{codes: map[string]time.Time{}}
			mo.counters[in.ID] = c
		}
		if err := mo.update(c, &in.Instance, moved[in.ID], now); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
			c.detailed = time.Time{}
		}
		changed = changed || c.newDigests
	}

	nodeDue := mo.Lanes.Node() != snapshot.OnlyTotals || now.Sub(mo.health.read) >= healthInterval
	if nodeDue || changed {
		errs = append(errs, mo.readSharedTables(moved))
	}

	for i := range next.Instances {
		in := &next.Instances[i]
		if c := mo.counters[in.ID]; c != nil && !c.detailed.IsZero() {
			in.Operations = c.operations
			in.Statements = new(c.statements)
			in.Deferred = in.Deferred || c.outdated
		}
	}

	errs = append(errs, mo.reportRunning(next), mo.reportOutcomes(next, now), mo.reportTLS(next))
	mo.recordLosses(next.Instances, time.Now())
	if nodeDue || len(mo.health.RunTime) > 0 {
		mo.health.Health, mo.health.err = mo.probe.timer.Health()
		mo.health.read = now
	}
	return errors.Join(append(errs, mo.reportHealth(next))...)
}

// healthInterval is how often the probe's health is read without a request.
const healthInterval = 5 * time.Second

// probeHealth is the latest reading of what belongs to no instance.
type probeHealth struct {
	probe.Health
	err  error
	read time.Time
	lost map[string]uint64
}

func (mo *Monitor) reportHealth(next *state.Snapshot) error {
	h := &mo.health
	if h.err == nil {
		next.Capabilities = append(next.Capabilities, capacityCheck(mo.probe.capacity, h.Maps))
	}

	next.Probe.Events = h.Events
	next.Probe.RunTime = maps.Clone(h.RunTime)
	next.Probe.Lost = h.lost
	next.Probe.Maps = make(map[string]state.MapFill, len(h.Maps))
	for name, fill := range h.Maps {
		next.Probe.Maps[name] = state.MapFill{Entries: fill.Entries, Capacity: fill.Capacity}
	}
	return h.err
}

// readSharedTables reads the maps that cannot be read for one instance: error codes, templates and the node's losses.
func (mo *Monitor) readSharedTables(moved map[string]bool) error {
	codes, codesErr := mo.probe.timer.Errors()
	templates, templatesErr := mo.probe.timer.Templates()
	for id, c := range mo.counters {
		if codesErr == nil && (c.newDigests || moved[id]) {
			c.statements.Errors = errorCounts(c.codes, codes[id])
		}
		if c.newDigests || len(templates[id]) > 0 {
			c.statements.Templates = mo.probe.digests.Templates(id, transactionsOf(templates[id]))
		}
	}

	var lostErr error
	mo.health.lost, lostErr = mo.probe.timer.Lost()
	return errors.Join(codesErr, templatesErr, lostErr)
}

// maxErrorCodes is the number of distinct error codes reported per instance. The rest count as "other".
const maxErrorCodes = 40

// errorCounts limits the cardinality of an instance's error codes, which are untrusted input. The first
// maxErrorCodes codes are reported separately, and the rest are summed. A reported code stays, so that
// no counter decreases.
func errorCounts(shown map[string]time.Time, codes []probe.ErrorCount) []state.ErrorCount {
	slices.SortFunc(codes, func(a, b probe.ErrorCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Code, b.Code))
	})
	var out []state.ErrorCount
	other := state.ErrorCount{Code: "other"}
	for _, c := range codes {
		since, ok := shown[c.Code]
		if !ok && c.Code != "" && len(shown) < maxErrorCodes {
			since = time.Now()
			ok = true
			shown[c.Code] = since
		}
		if ok {
			out = append(out, state.ErrorCount{Code: c.Code, Count: c.Count, Since: since})
		} else {
			other.Count += c.Count
		}
	}

	if other.Count > 0 {
		out = append(out, other)
	}
	return out
}
