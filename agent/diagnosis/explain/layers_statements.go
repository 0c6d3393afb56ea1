package explain

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

const (
	maxLayerStatements = 10
	maxFanOuts         = 3
	// A statement fans out if each shard has the gateways' number of calls, give or take fanOutTolerance. With fewer
	// than fanOutCalls, other clients could cause that by chance.
	fanOutTolerance = 0.25
	fanOutCalls     = 20
)

// flow sums the calls of members whose measured periods can differ.
type flow struct {
	trend.Counts
	perSecond float64
}

func (f flow) plus(m *linked, d *agentpb.CountedDigest) flow {
	c := countsOf(d.GetCounts())
	f.Calls += c.Calls
	f.Batched += c.Batched
	f.Busy += c.Busy
	f.perSecond += period.Ratio(float64(c.Calls), m.length().Seconds())
	return f
}

func (f flow) mean() *durationpb.Duration {
	if f.Timed() == 0 {
		return nil
	}
	return durationpb.New(f.Mean())
}

// repeats reports whether f has about one call for each of sent. If the periods differ, counts overstate a steady
// load and rates a burst, so the lower ratio decides.
func (f flow) repeats(sent flow) bool {
	share := min(period.Ratio(float64(f.Calls), float64(sent.Calls)), period.Ratio(f.perSecond, sent.perSecond))
	return math.Abs(share-1) <= fanOutTolerance
}

type shardName struct{ database, shard string }

// shardName treats a data node whose shard is unknown as a shard of its own.
func (m *linked) shardName() shardName { return shardName{m.Database, cmp.Or(m.Shard, m.Name)} }

// routed is a statement at the gateways, with the calls that it causes at the data nodes.
type routed struct {
	id, text    string
	outline     outline
	gateway     *linked
	front, data flow
	byShard     map[shardName]flow
	dataDigests []string
}

// route matches the digests of data nodes with those of their gateways. The heaviest statement is first.
func route(gateways, nodes []*linked) []*routed {
	all := statementsAt(gateways)
	origins := map[string]*routed{}
	for _, n := range nodes {
		for _, d := range n.workload().GetDigests() {
			r, known := origins[d.GetId()]
			if !known {
				r = originOf(d, all)
				origins[d.GetId()] = r
			}
			if r == nil {
				continue
			}
			if !known {
				r.dataDigests = append(r.dataDigests, d.GetId())
			}

			r.data = r.data.plus(n, d)
			r.byShard[n.shardName()] = r.byShard[n.shardName()].plus(n, d)
		}
	}
	return all
}

func statementsAt(gateways []*linked) []*routed {
	byID := map[string]*routed{}
	for _, g := range gateways {
		for _, d := range g.workload().GetDigests() {
			// Gateways start and end transactions of their own, so these cannot be attributed.
			if state.IsSpecialDigest(d.GetId()) || d.GetOperation() == "txn" {
				continue
			}
			r := byID[d.GetId()]
			if r == nil {
				r = &routed{id: d.GetId(), text: d.GetText(), outline: outlineOf(d), gateway: g, byShard: map[shardName]flow{}}
				byID[r.id] = r
			}
			r.front = r.front.plus(g, d)
		}
	}

	return slices.SortedFunc(maps.Values(byID), func(a, b *routed) int {
		return cmp.Or(cmp.Compare(b.front.Busy, a.front.Busy), cmp.Compare(a.id, b.id))
	})
}

// compareStatements adds the statements that both layers have, and reports those that fan out. That requires complete
// measurements: the calls of a missing gateway would look like additional calls of the others.
func compareStatements(l *agentpb.Layers, gateways, nodes []*linked, complete bool) {
	var findings []*agentpb.Finding
	hidden := false
	for _, r := range route(gateways, nodes) {
		if r.data.Calls == 0 {
			hidden = hidden || r.text == ""
			continue
		}

		s := &agentpb.LayerStatement{
			Digest: r.id, Text: r.text, DataDigests: r.dataDigests,
			GatewayPerSecond: r.front.perSecond, GatewayMean: r.front.mean(),
			DataPerSecond: r.data.perSecond, DataMean: r.data.mean(),
		}
		if len(l.Statements) < maxLayerStatements {
			l.Statements = append(l.Statements, s)
		}
		if shards := r.fanOut(nodes); shards > 1 && complete && len(findings) < maxFanOuts {
			f := Finding{Kind: KindFanOut, Severity: Notice, Digest: r.id} // reports are expected to read every shard
			f.Title, f.Evidence = wording.FanOut(s, shards)
			f.advise(advice.Reader{}, advice.SelectOneShard)
			findings = append(findings, r.gateway.standingFinding(f))
		}
	}

	l.Findings = append(l.Findings, findings...)
	if hidden && len(nodes) > 0 {
		l.NotMeasured = append(l.NotMeasured, wording.NoGatewayTexts)
	}
}

// fanOut returns the number of shards if the statement runs on all shards of the databases that it reaches, or else 0.
func (r *routed) fanOut(nodes []*linked) int {
	wire := state.Engine(r.gateway.History.GetEngine()).Wire()
	// Health checks and session settings reach every shard from elsewhere.
	tableless := r.text != "" && r.outline.target == "" && (wire == state.WireMySQL || wire == state.WirePostgreSQL)
	if r.front.Calls < fanOutCalls || tableless {
		return 0
	}

	reached := map[string]bool{}
	for name := range r.byShard {
		reached[name.database] = true
	}

	shards := map[shardName]bool{}
	for _, n := range nodes {
		if !reached[n.Database] || n.Shard == "" && n.replica() {
			continue
		}
		if !r.byShard[n.shardName()].repeats(r.front) {
			return 0
		}
		shards[n.shardName()] = true
	}
	return len(shards)
}
