package diagnosis

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	// clockSkew is how far the clocks of two nodes may differ for a match by time.
	clockSkew = 200 * time.Millisecond
	// traceSpan is how long before and after one of its records a trace is searched.
	traceSpan = time.Hour
	// These limit the steps of a path, those of them for which matches are sought, and the candidates for each.
	maxSteps        = 200
	maxMatchedSteps = 3
	maxCandidates   = 1000
)

// poolers send a statement to one server.
var poolers = []state.Engine{state.PgBouncer, state.Pgpool, state.ProxySQL, state.MySQLRouter}

// follow finds the other records of a request: by its trace ID, and otherwise by statement and time.
func (x recordSearch) follow(ctx context.Context, all []inventory.Server, from query.Record) *query.Path {
	members := layersOf(all, from.Member)
	path := &query.Path{TraceID: from.TraceID(), Steps: []query.Record{from}}
	// Without a trace, the search only finds out who answers.
	r := between(&agentpb.SearchRecordsRequest{}, from.Start(), from.End())
	if path.TraceID != "" {
		r.Filter = &agentpb.RecordFilter{TraceId: path.TraceID}
		r.Slowest = true
		r.Limit = maxSteps
		between(r, from.Start().Add(-traceSpan), from.End().Add(traceSpan))
	}

	traced := x.search(ctx, members, r)
	if len(traced.records) > 0 {
		path.Steps = traced.records
	}

	var gateways, shards, withoutTraces []inventory.Server
	for i, m := range members {
		switch {
		case traced.errs[i] != nil:
		case m.Gateway():
			gateways = append(gateways, m)
		case traced.replies[i].GetNoTraces():
			withoutTraces = append(withoutTraces, m)
			fallthrough
		default:
			shards = append(shards, m)
		}
	}

	isGateway := func(r query.Record) bool { return r.Gateway }
	if !slices.ContainsFunc(path.Steps, isGateway) {
		path.Steps = append(path.Steps, x.probable(ctx, gateways, path.Steps[0], true)...)
	}

	outer := slices.DeleteFunc(slices.Clone(path.Steps), func(r query.Record) bool { return !r.Gateway })
	for _, g := range outer[:min(len(outer), maxMatchedSteps)] {
		path.Steps = append(path.Steps, x.probableShards(ctx, g, path.Steps, shards, withoutTraces)...)
	}

	slices.SortStableFunc(path.Steps, func(a, b query.Record) int { return a.Start().Compare(b.Start()) })
	path.Unknown = unknownSteps(members, traced, path.Steps)
	return path
}

// layersOf returns the members of a server's database, or of those behind it, with their gateways.
func layersOf(all []inventory.Server, name string) []inventory.Server {
	own := all[slices.IndexFunc(all, func(x inventory.Server) bool { return x.Name == name })]
	related := slices.DeleteFunc(slices.Clone(all), func(x inventory.Server) bool {
		return x.Name != name && (own.Database == "" || x.Database != own.Database) && !own.Serves(x) && !x.Serves(own)
	})
	return related[:min(len(related), maxServers)]
}

// probableShards finds what a gateway has sent to the shards that have no step during its own.
func (x recordSearch) probableShards(
	ctx context.Context, g query.Record, steps []query.Record, shards, withoutTraces []inventory.Server,
) []query.Record {
	single := slices.Contains(poolers, state.Engine(g.Record.Value.GetEngine()))
	for _, s := range steps {
		switch {
		case s.Gateway || !encloses(g, s):
			continue
		case single:
			return nil
		case s.TraceID() != "" && s.TraceID() == g.TraceID(): // the gateway forwards the trace context
			shards = withoutTraces
		}
		isDone := func(m inventory.Server) bool { return m.Name == s.Member || m.Shard != "" && m.Shard == s.Shard }
		shards = slices.DeleteFunc(slices.Clone(shards), isDone)
		withoutTraces = slices.DeleteFunc(slices.Clone(withoutTraces), isDone)
	}
	return x.probable(ctx, shards, g, single)
}

// probable returns the closest match of a record in the other layer: one in all, or one for each shard.
func (x recordSearch) probable(ctx context.Context, servers []inventory.Server, known query.Record, single bool) (best []query.Record) {
	r := &agentpb.SearchRecordsRequest{Running: true, Slowest: true, Limit: maxCandidates}
	candidates := x.search(ctx, servers, between(r, known.Start().Add(-clockSkew), known.End().Add(clockSkew))).records
	distance := func(c query.Record) time.Duration {
		return c.Start().Sub(known.Start()).Abs() + c.End().Sub(known.End()).Abs()
	}
	slices.SortStableFunc(candidates, func(a, b query.Record) int { return cmp.Compare(distance(a), distance(b)) })
	for _, c := range candidates {
		outer := known
		inner := c
		if c.Gateway {
			outer = c
			inner = known
		}

		// A gateway can drop a trace context, but does not change it.
		otherTrace := inner.TraceID() != "" && outer.TraceID() != "" && inner.TraceID() != outer.TraceID()
		taken := slices.ContainsFunc(best, func(b query.Record) bool {
			return single || cmp.Or(b.Shard, b.Member) == cmp.Or(c.Shard, c.Member)
		})
		if !taken && !otherTrace && encloses(outer, inner) && explain.MayCause(outer.Record.Value, inner.Record.Value) {
			c.Probable = true
			best = append(best, c)
		}
	}
	return best
}

// encloses reports whether one execution can have run within another. Durations do not depend on the clocks, but a
// server can return from its last send after the gateway has passed that on.
func encloses(outer, inner query.Record) bool {
	const lateReturn = 20 * time.Millisecond
	return inner.Duration() <= outer.Duration()+lateReturn &&
		inner.Start().After(outer.Start().Add(-clockSkew)) && inner.End().Before(outer.End().Add(clockSkew))
}

// unknownSteps lists the shards without a step, and the gateways if none of them has one.
func unknownSteps(members []inventory.Server, asked *found, steps []query.Record) (unknown []query.UnknownStep) {
	nameOf := func(gateway bool, shard, member string) string {
		switch {
		case gateway:
			return "gateway"
		case shard != "":
			return "shard " + shard
		}
		return member
	}
	for i, m := range members {
		name := nameOf(m.Gateway(), m.Shard, m.Name)
		if slices.ContainsFunc(steps, func(s query.Record) bool { return nameOf(s.Gateway, s.Shard, s.Member) == name }) {
			continue
		}

		at := slices.IndexFunc(unknown, func(u query.UnknownStep) bool { return u.Name == name })
		if at < 0 {
			threshold := "the slow threshold"
			if t := asked.replies[i].GetSlowThreshold().AsDuration(); t > 0 {
				threshold = t.String()
			}
			at = len(unknown)
			unknown = append(unknown, query.UnknownStep{
				Name: name, Reason: "no record: it was not involved, took less than " + threshold + ", or its record is missing",
			})
		}

		if err := asked.errs[i]; err != nil {
			unknown[at].Reason = m.Name + " was not searched: " + errorText(err)
		}
	}
	return unknown
}
