package plans

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

const (
	// cachedFor is how old a plan can be in the reply to a request without refresh.
	cachedFor = time.Minute
	// ratePeriod is the period of the rates in advice.
	ratePeriod = 5 * time.Minute
	// These limit the statements that advice lists.
	maxAffected  = 10
	affectedText = 200
	// oldSample is the age from which a sample's values may no longer be typical.
	oldSample = 24 * time.Hour
)

// Request returns the plans of a digest on an instance for which Enabled is true. It returns nil if the agent has not
// seen the digest there.
func (t *Tracker) Request(ctx context.Context, in *state.Instance, digest string, refresh bool) *agentpb.QueryPlanReply {
	x := t.track(in)
	reply := &agentpb.QueryPlanReply{Digest: digest, Text: x.textOf(digest)}

	reply.Unavailable = x.refresh(ctx, in, reply, refresh)
	if reply.Text == "" && reply.Unavailable == "" {
		reply.Unavailable = "the statement has not run recently, so the agent no longer has its text"
	}

	entries := x.copyEntries()
	e := entries[digest]
	switch {
	case e == nil && reply.Text == "":
		return nil
	case e == nil:
		return reply
	case e.failure != nil && reply.Unavailable == "":
		reply.Unavailable = e.failure.Reason
	}

	reply.Plans = e.plans
	if reply.Unavailable == "" && e.result != nil {
		x.describeLeader(e, entries, in.Engine, reply)
	}

	return reply
}

// copyEntries lets a reply parse texts without mu, which the tick needs.
func (x *instance) copyEntries() map[string]*entry {
	x.mu.Lock()
	defer x.mu.Unlock()
	entries := make(map[string]*entry, len(x.entries))
	for digest, e := range x.entries {
		copied := *e
		copied.tenants = slices.Clone(e.tenants)
		entries[digest] = &copied
	}
	return entries
}

// refresh plans a statement unless its entry is recent. It returns the reason if it had no turn.
func (x *instance) refresh(ctx context.Context, in *state.Instance, reply *agentpb.QueryPlanReply, force bool) string {
	const busy = "too many plans of this instance are requested, or its server is slow: try again in a minute"
	select {
	case x.busy <- struct{}{}:
		defer x.release()
	case <-ctx.Done():
		return busy
	}

	x.restore(ctx)
	if reply.Text == "" {
		return ""
	}

	x.readLogins(in.Engine)
	isTenantDue := olderThan(cachedFor)
	if force {
		isTenantDue = olderThan(0)
	}

	x.mu.Lock()
	now := time.Now()
	e := x.entry(reply.Digest, now)
	age := now.Sub(e.attempted)
	due := force || !e.advised || age >= cachedFor
	if e.failure != nil {
		due = age >= e.pause || force && age >= min(e.pause, requestedRetry) || force && in.Engine == state.MongoDB
	}
	tenantsDue := x.dueTenant(e, isTenantDue) != nil
	x.mu.Unlock()
	if !due && !tenantsDue {
		return ""
	}

	if due {
		err := x.cfg.Budgets.Of(x.id).Wait(ctx, 0)
		if err != nil {
			return err.Error()
		}
	}

	// A user who stops waiting must not leave a failure behind. The connection has timeouts of its own.
	p := x.cfg.Open(context.WithoutCancel(ctx), in)
	defer p.Close()
	if due {
		x.plan(p, e, true, 0)
	}
	x.planTenants(ctx, p, e, isTenantDue)
	return ""
}

// describeLeader describes the plan of the tenant that spends the time, and says how the others differ.
func (x *instance) describeLeader(e *entry, entries map[string]*entry, engine state.Engine, reply *agentpb.QueryPlanReply) {
	examined, _ := e.examinedTenants()
	leader := leadingTenant(examined)
	shown := &examined[leader]

	view := e
	if leader > 0 {
		view = &entry{digest: e.digest, sampled: e.sampled}
		view.succeeded(shown.result, true, shown.planned)
		reply.Plans = view.plans
	}
	x.describe(view, entries, engine, reply)

	notes, needsIndex := differences(examined, shown)
	if len(notes) > 0 {
		reply.Notes = append(reply.Notes, "the plan is that of "+shown.label())
	}
	if leader > 0 && shown.seen == 0 {
		reply.Notes = append(reply.Notes, "no call was seen running there, but it has sessions and the most costly plan")
	}

	gaps := e.gapsElsewhere(shown)
	reply.Notes = slices.Concat(reply.Notes, notes, gaps)
	reply.AdviceIncomplete = reply.AdviceIncomplete || needsIndex || len(gaps) > 0
}

// describe adds the catalog and the advice.
func (x *instance) describe(e *entry, entries map[string]*entry, engine state.Engine, reply *agentpb.QueryPlanReply) {
	reply.Notes = slices.Concat(e.result.Notes, e.staleTables())
	reply.AdviceIncomplete = len(e.result.Gaps) > 0

	// firsts has the entry of each index that lists the affected statements.
	var firsts []*agentpb.IndexAdvice
	for _, a := range e.result.Advice {
		entries := adviceMessages(e.result.Query.Dialect, a)
		firsts = append(firsts, entries[0])
		reply.Advice = append(reply.Advice, entries...)
	}

	if age := time.Since(e.sampled); age > oldSample && !e.sampled.IsZero() && e.result.Plan.Basis == agentpb.BasisSampled {
		reply.Notes = append(reply.Notes, fmt.Sprintf("the values are those of a call %.0f hours ago", age.Hours()))
	}
	for _, t := range e.result.Tables {
		reply.Tables = append(reply.Tables, tableMessage(t))
	}
	if len(reply.Advice) == 0 {
		return
	}
	sum := trend.Merge(x.cfg.Steps.Since(x.id, time.Now().Add(-ratePeriod)), math.MaxInt)
	rates := map[string]float64{}
	for _, d := range sum.Digests {
		rates[d.ID] = sum.Rate(d.Calls)
	}
	digests := slices.Concat(slices.Collect(maps.Keys(rates)), slices.Collect(maps.Keys(entries)))
	slices.SortFunc(digests, func(a, b string) int { return cmp.Or(cmp.Compare(rates[b], rates[a]), cmp.Compare(a, b)) })
	for _, digest := range slices.Compact(digests) {
		text := x.textOf(digest)
		listed := &agentpb.AffectedStatement{Digest: digest, Text: sqltext.Shorten(text, affectedText), CallsPerSecond: rates[digest]}
		for i, a := range e.result.Advice {
			message := firsts[i]
			if digest == e.digest || len(message.Helps) < maxAffected && entries[digest].benefits(e, a.Index) {
				message.Helps = append(message.Helps, listed)
			}
			if len(message.Writes) < maxAffected && maintains(engine, text, a.Index) {
				message.Writes = append(message.Writes, listed)
			}
		}
	}
}

// benefits reports whether the statement could use an index that is advised for another. e may be nil.
func (e *entry) benefits(other *entry, x indexadvice.Index) bool {
	return e != nil && e.result != nil && e.result.Plan.Database == other.result.Plan.Database && e.result.Query.Benefits(x)
}

func maintains(engine state.Engine, normalized string, x indexadvice.Index) bool {
	defer panics.Recover(nil)
	s, err := sqlshape.Parse(sqlshape.DialectOf(engine), normalized)
	return err == nil && (s.Changes(x.Table.Schema, x.Table.Table, x.Columns()) ||
		x.Table.Parent != "" && s.Changes(x.Table.Schema, x.Table.Parent, x.Columns()))
}

// adviceMessages returns an entry for each statement that creates an index. They lack the affected statements.
func adviceMessages(d indexadvice.Dialect, a indexadvice.Advice) (all []*agentpb.IndexAdvice) {
	for i, ddl := range d.Create(a.Index) {
		all = append(all, &agentpb.IndexAdvice{
			Schema:     a.Table.Schema,
			Table:      a.Table.Table,
			Keys:       keyNames(a.Keys),
			Ddl:        ddl,
			Confirmed:  a.Confirmed,
			CostBefore: a.CostBefore,
			CostAfter:  a.CostAfter,
			Continues:  i > 0,
		})
	}

	all[0].Undo = d.Drop(a.Index)
	all[0].Bytes = a.Bytes()
	return all
}

func keyNames(keys []catalog.Key) (names []string) {
	for _, k := range keys {
		names = append(names, k.String())
	}
	return names
}

func tableMessage(t *catalog.Table) *agentpb.PlannedTable {
	m := &agentpb.PlannedTable{Schema: t.Schema, Name: t.Table, DataBytes: t.DataBytes, IndexBytes: t.IndexBytes}
	if t.Rows != catalog.Unknown {
		m.Rows = &t.Rows
	}
	if t.Modified != catalog.Unknown {
		m.ModifiedRows = &t.Modified
	}
	if !t.Analyzed.IsZero() {
		m.Analyzed = timestamppb.New(t.Analyzed)
	}

	for _, x := range t.Indexes {
		m.Indexes = append(m.Indexes, &agentpb.TableIndex{
			Name: x.Name, Keys: keyNames(x.Keys), Unique: x.Unique, Partial: x.Partial, Invalid: x.Invalid,
		})
	}
	return m
}
