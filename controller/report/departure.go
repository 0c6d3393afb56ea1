package report

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// returnedShare is the share of its usual statement rate from which a target's clients count as back.
const returnedShare = 0.25

// A departure is a target's load that is missing after the fault.
type departure struct {
	text string
	// certain is true if the fault affected the clients, and no other member can have them.
	certain bool
}

// findDepartures looks for clients that came back neither to a target nor to another member of its shard. A canary
// is itself a client that came back, and its load ends with it.
func (r *Report) findDepartures() {
	if r.conclusive {
		return
	}

	for i := range r.Clusters {
		members := r.Clusters[i].Members
		for j := range members {
			if members[j].target {
				r.findDeparture(&members[j], members)
			}
		}
	}
}

func (r *Report) findDeparture(m *Member, shard []Member) {
	t := &r.Targets[slices.IndexFunc(r.Targets, func(t Target) bool { return t.Pod == m.Pod })]
	after := m.load(r.Lasted, r.To)
	// The first step can have the backlog of clients that have already given up.
	if later := m.load(r.Lasted+longStep.Seconds()/2, r.To); later.seconds > 0 {
		after = later
	}

	usual := t.usualRate
	if usual*after.seconds < minStatementsPerStep || after.highest >= returnedShare*usual || t.Recovery.State == NotYet {
		return
	}

	gained := 0.0
	certain := t.Clients == Affected && r.cutShort() == nil
	for i := range shard {
		other := &shard[i]
		if other.target {
			continue
		}

		before := other.load(r.From, 0)
		now := other.load(r.Lasted, r.To)
		certain = certain && now.seconds > 0
		if now.highest > before.highest {
			gained += max(0, now.mean()-before.mean())
		}
	}
	if after.mean()+gained >= returnedShare*usual {
		return
	}

	t.ClientsGone = fmt.Sprintf("%s on %s fell from %s to %s and stayed there",
		FigureTitle(measure.Rate), t.Pod, units.Number(usual), units.Number(after.mean()))
	r.departures = append(r.departures, departure{t.ClientsGone, certain})
}

// load sums up the statement rate in the steps of a period.
type load struct{ statements, seconds, highest float64 }

func (l load) mean() float64 { return l.statements / max(l.seconds, 1) }

func (m *Member) load(from, to float64) load {
	var l load
	for _, s := range m.steps {
		if s.rate >= 0 && s.from >= from && s.to <= to {
			l.statements += s.rate * (s.to - s.from)
			l.seconds += s.to - s.from
			l.highest = max(l.highest, s.rate)
		}
	}
	return l
}

// withDepartures withdraws a good outcome if clients have not come back.
func withDepartures(v Verdict, all []departure) Verdict {
	if len(all) == 0 || !v.succeeded() {
		return v
	}

	if i := slices.IndexFunc(all, func(d departure) bool { return d.certain }); i >= 0 {
		return Verdict{Outcome: "notRecovered", Text: "The clients did not come back: " + all[i].text + "."}
	}
	return Verdict{Outcome: "unknown", Text: "It is unknown whether the clients came back: " + all[0].text + "."}
}

// RecoveryText describes the recovery of the server and of its clients.
func (t *Target) RecoveryText() string {
	if t.ClientsGone != "" {
		return "the clients were not seen again"
	}
	return recoveryText(t.Recovery)
}
