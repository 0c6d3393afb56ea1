package rpc

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

// This file finds what a search asks for, but the settings have never recorded.

// needsRules reports whether the answer to a search depends on what the audit rules cover.
func (a *Components) needsRules(id string, q *recordstore.Query) bool {
	f := q.Filter
	if f.GetRule() != "" || f.GetGroup()[agentpb.ByRule] != "" || slices.Contains(q.GroupBy, agentpb.ByRule) {
		return true
	}

	table := cmp.Or(f.GetTable(), f.GetGroup()[agentpb.ByTable])
	return table != "" && a.Statements.RulesCover(id, table)
}

// neededKinds returns the kinds that must be recorded for a complete answer. Slow statements are those from threshold.
func neededKinds(f *agentpb.RecordFilter, threshold time.Duration) []string {
	switch {
	case f.GetRule() != "": // each match has a record
		return nil
	case f.GetCode() != "":
		return []string{record.KindFailed}
	case len(f.GetKinds()) == 0:
		return []string{record.KindSlow}
	case threshold > 0 && f.GetMinDuration().AsDuration() >= threshold && !slices.Contains(f.GetKinds(), record.KindTransaction):
		return []string{record.KindSlow}
	}
	return f.GetKinds()
}

// UnrecordedKinds returns a gap for each kind that a search needs, and that the instance has not recorded all the time.
// in is nil while the server is down.
func (a *Components) UnrecordedKinds(x trendbook.Identity, in *state.InstanceStatus, q *recordstore.Query) (gaps []*agentpb.RecordGap) {
	var threshold time.Duration
	if in != nil && in.Statements != nil {
		threshold = in.Statements.Threshold
	}

	// The settings apply within a tick of the first sight.
	const firstTick = 2 * time.Second
	now := time.Now()
	for _, kind := range neededKinds(q.Filter, threshold) {
		until := a.Statements.UnrecordedUntil(x.ID, kind, now)
		lasts := until.Equal(now)
		if !lasts && !until.After(ordering.Latest(q.Since, x.First.Add(firstTick))) {
			continue
		}

		if until.After(q.Until) {
			until = q.Until
		}
		gaps = append(gaps, &agentpb.RecordGap{Reason: record.GapUnrecorded + kind, Since: timeToPB(q.Since), Until: timeToPB(until)})
	}
	return gaps
}

// unstreamedKinds returns the kinds of which a stream lacks records, because an instance does not record them all. An
// empty id stands for all instances.
func (a *Components) unstreamedKinds(id string, kinds []string) (lacking []string) {
	for _, kind := range kinds {
		lacks := func(in state.InstanceStatus) bool {
			return (id == "" || id == in.ID) && in.Statements != nil && !a.Statements.Streams(in.ID, kind)
		}
		if slices.ContainsFunc(a.Snapshots.Latest().Instances, lacks) {
			lacking = append(lacking, kind)
		}
	}
	return lacking
}
