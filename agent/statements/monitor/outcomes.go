package monitor

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	// The recent outcomes cover endedSteps periods of endedStep. The last one is incomplete.
	endedStep  = 10 * time.Second
	endedSteps = 7
	// maxClientOutcomes limits the clients and outcomes that one list keeps apart.
	maxClientOutcomes = 50
)

// followConnections attaches the programs that find the outcomes of connections.
func (pr *Probe) followConnections() state.Capability {
	c := state.Capability{Name: "connection-outcomes", OK: true, Detail: "attached and verified"}
	if err := pr.timer.FollowConnections(); err != nil {
		c.OK = false
		c.Detail = "connections that fail outside a statement are not counted: " + units.OneLine(err)
	}
	return c
}

// endedPeriod has the connections that ended from a time on.
type endedPeriod struct {
	start   time.Time
	clients []state.ClientOutcome
}

// endedWindow keeps an instance's recent outcomes by client. Snapshots share its lists.
type endedWindow struct {
	periods []endedPeriod
	// sum adds up the periods.
	sum []state.ClientOutcome
}

func (w *endedWindow) add(now time.Time, ended []state.ClientOutcome) state.RecentOutcomes {
	changed := len(ended) > 0
	if n := len(w.periods); n == 0 || now.Sub(w.periods[n-1].start) >= endedStep {
		w.periods = slices.DeleteFunc(w.periods, func(p endedPeriod) bool { return now.Sub(p.start) >= endedSteps*endedStep })
		w.periods = append(w.periods, endedPeriod{start: now})
		changed = true
	}
	if changed {
		last := &w.periods[len(w.periods)-1]
		last.clients = state.TopOutcomes(maxClientOutcomes, last.clients, ended)
		var all []state.ClientOutcome
		for _, p := range w.periods {
			all = append(all, p.clients...)
		}
		w.sum = state.TopOutcomes(maxClientOutcomes, all)
	}
	return state.RecentOutcomes{Period: max(time.Second, now.Sub(w.periods[0].start)), Clients: w.sum}
}

// reportOutcomes adds the outcomes of connections to the instances whose counters and sessions have been read.
func (mo *Monitor) reportOutcomes(next *state.Snapshot, now time.Time) error {
	all, err := mo.probe.timer.Outcomes()
	outcomes := make([]state.Outcomes, len(next.Instances)) // one allocation for all
	for i := range next.Instances {
		in := &next.Instances[i]
		o, ok := all[in.ID]
		if !ok || in.Statements == nil {
			continue
		}

		s := in.Statements
		s.Traffic.AuditedBytes = o.AuditedBytes
		s.Traffic.UnaccountedBytes = o.UnaccountedBytes
		outcomes[i] = state.Outcomes{Accepted: o.Accepted, Unaccounted: o.Unaccounted}
		s.Outcomes = &outcomes[i]
		for _, e := range o.Ended {
			s.Outcomes.Ended = append(s.Outcomes.Ended, state.OutcomeCount{Outcome: outcomeOf(e.Outcome), Count: e.Count})
		}

		var ended []state.ClientOutcome
		for _, c := range o.Clients {
			ended = append(ended, state.ClientOutcome{
				Client: c.Client.String(), Outcome: outcomeOf(c.Outcome), Code: c.Code, Count: c.Count,
			})
		}

		in.Sessions.Ended = state.TopOutcomes(maxClientOutcomes, ended)
		in.Sessions.RecentlyEnded = mo.counters[in.ID].ended.add(now, in.Sessions.Ended)
	}
	return err
}

func outcomeOf(o probe.Outcome) state.Outcome {
	return state.Outcome{
		Stage: state.ConnectionStage(o.Stage), EndedBy: state.ConnectionEnder(o.EndedBy), Result: state.ConnectionResult(o.Result),
	}
}
