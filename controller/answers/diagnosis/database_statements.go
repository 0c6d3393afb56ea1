package diagnosis

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const maxSummedStatements = 30

// digestTotal has the figures of a statement in a form that can be added. busy is the time of the timed calls.
type digestTotal struct {
	text                     string
	load, calls, timed, busy float64
}

// totalOf returns the totals of one second.
func totalOf(d *agentpb.DigestLoad) digestTotal {
	t := digestTotal{text: d.GetText(), load: d.GetLoad(), calls: d.GetCallsPerSecond()}
	if d.GetMean() != nil {
		t.timed = t.calls
		t.busy = t.calls * d.GetMean().AsDuration().Seconds()
	}
	return t
}

func (t digestTotal) plus(o digestTotal, weight float64) digestTotal {
	return digestTotal{
		text: cmp.Or(t.text, o.text), load: t.load + weight*o.load, calls: t.calls + weight*o.calls,
		timed: t.timed + weight*o.timed, busy: t.busy + weight*o.busy,
	}
}

// sumStatements returns the statements with the highest load on all shards together.
func sumStatements(shards [][]*measured) (all []query.Statement) {
	totals := map[string]digestTotal{}
	for _, m := range slices.Concat(shards...) {
		for id, t := range m.digests {
			totals[id] = totals[id].plus(t, m.perSecond())
		}
	}

	ids := slices.SortedFunc(maps.Keys(totals), func(a, b string) int {
		return cmp.Or(cmp.Compare(totals[b].load, totals[a].load), cmp.Compare(a, b))
	})
	for _, id := range ids[:min(len(ids), maxSummedStatements)] {
		if s := spreadOf(id, totals[id], shards); s.Shards > 0 {
			all = append(all, s)
		}
	}
	return all
}

// perSecond converts the member's totals to rates.
func (m *measured) perSecond() float64 { return 1 / max(1, m.seconds) }

func spreadOf(id string, total digestTotal, shards [][]*measured) query.Statement {
	s := query.Statement{Digest: id, Text: total.text, Activity: query.Activity{Load: total.load, CallsPerSecond: total.calls}}
	var means []float64
	for _, copies := range shards {
		var own digestTotal
		for _, m := range copies {
			own = own.plus(m.digests[id], m.perSecond())
		}
		if own.calls == 0 && own.load == 0 {
			s.Loads = append(s.Loads, unknown)
			continue
		}

		s.Shards++
		s.Loads = append(s.Loads, shortFloat(own.load))
		heaviest := slices.MaxFunc(copies, func(a, b *measured) int { return cmp.Compare(a.digests[id].load, b.digests[id].load) })
		raise := func(e *query.Extreme, value float64) {
			if e.Member == "" || value > e.Value {
				*e = query.Extreme{Shard: cmp.Or(heaviest.Shard, heaviest.Name), Member: heaviest.Name, Value: value}
			}
		}
		raise(&s.Heaviest, own.load)
		raise(&s.Busiest, own.calls/cmp.Or(total.calls, 1))
		if own.timed > 0 {
			means = append(means, own.busy/own.timed)
			raise(&s.Slowest, own.busy/own.timed)
		}
	}

	if len(means) > 1 {
		slices.Sort(means)
		s.MedianSeconds = means[(len(means)-1)/2]
	}
	return s
}
