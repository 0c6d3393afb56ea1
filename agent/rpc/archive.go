package rpc

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// These limit the size of replies.
const (
	maxFormerInstances = 256
	maxIncidents       = 100
	storedDigests      = 50
)

// podRequest selects an instance by its pod.
type podRequest interface {
	GetNamespace() string
	GetPod() string
	GetInstance() string
	GetNotBefore() *timestamppb.Timestamp
}

// selectedBy matches the instances of a request. A controller may read only what belongs to a namespace.
func selectedBy(ctx context.Context, r podRequest) func(trendbook.Identity) bool {
	return func(x trendbook.Identity) bool {
		return (x.Owner.Namespace != "" || onLocalSocket(ctx)) &&
			x.Owner.Namespace == r.GetNamespace() && x.Owner.Pod == r.GetPod() &&
			slices.Contains([]string{"", x.ID, x.Key}, r.GetInstance()) && x.Last.After(TimeOf(r.GetNotBefore()))
	}
}

// formerInstances lists the instances of pods that have a history on this node, but are not running.
func (a *Components) formerInstances(snap *state.Snapshot) (all []*agentpb.FormerInstance) {
	running := make(map[string]bool, len(snap.Instances))
	for i := range snap.Instances {
		running[snap.Instances[i].ID] = true
	}

	for _, x := range a.Archive.Identities() {
		if x.Owner.Pod != "" && !running[x.ID] && len(all) < maxFormerInstances {
			all = append(all, &agentpb.FormerInstance{
				Id: sanitizeUTF8(x.Key), Namespace: x.Owner.Namespace, Pod: x.Owner.Pod, Policy: x.Owner.Policy,
				Since: timeToPB(x.First), Until: timeToPB(x.Last),
			})
		}
	}
	return all
}

func checkSince(since time.Duration) error {
	if since < minSince || since > history.Retention {
		return reject.Invalid(fmt.Errorf("since %v is not between %v and %v", since, minSince, history.Retention))
	}
	return nil
}

// ExplainPeriod diagnoses a period from memory and disk. withNeighbors adds the live findings of isolation.
func (a *Components) ExplainPeriod(
	ctx context.Context, q history.Query, withNeighbors func(explain.Page, *state.Isolation) explain.Page,
) (explain.Page, trendbook.History, error) {
	p, err := a.Archive.Read(ctx, q)
	if len(p.Points)+len(p.Incidents) == 0 {
		return explain.Page{}, p.History, reject.Refused(cmp.Or(err, noHistory(q)))
	}
	o := explain.Options{Now: p.To, Since: p.To.Sub(p.From), Past: q.Past, Identify: true, Kubectl: usesKubectl(ctx)}
	page := explain.Explain(p.History, o)
	page.Widened = p.Widened
	for i := range p.Incidents {
		p.Incidents[i].Reword(q.Identity, o.Kubectl)
	}
	in, _ := a.Snapshots.Latest().Find(q.ID) // it is nil while the server is down
	if _, current := a.Trends.Last(q.ID); !q.Past && (in == nil || !current) {
		for i := range page.Findings { // none is known to go on
			page.Findings[i].Until = cmp.Or(page.Findings[i].Until, p.Points[len(p.Points)-1].End())
		}
	}
	if in != nil {
		page = withNeighbors(page, in.Isolation)
	}
	if err != nil {
		page.NotMeasured = append(page.NotMeasured, err.Error())
	}
	if q.Past {
		return incidents.AsFound(page, p.Points, p.Incidents), p.History, nil
	}

	page.Evidence = explain.WithProbe(page.Evidence, in)
	page = a.Findings.Peers.Judge(q.ID, time.Now())(page, &p.History)
	if in != nil {
		page = page.WithOutgrown(a.Findings.Templates.Outgrown(in, p.To))
	}
	a.Findings.AddStatistics(page.Findings, &p.History)
	a.Findings.AddPlans(page.Findings, &p.History, o.Kubectl)
	return incidents.WithIncidents(page, p.Incidents).WithRules(q.Rules), p.History, nil
}

// noHistory explains why a period has no steps.
func noHistory(q history.Query) error {
	first := slices.MaxFunc([]time.Time{q.First, q.NotBefore}, time.Time.Compare)
	switch {
	case !q.Past && q.Last.After(q.From):
		return fmt.Errorf("%w of %q: the first measurements are available %v after discovery", trendbook.ErrUnknown, q.Name, trend.Step)
	case !first.Before(q.To):
		return fmt.Errorf("the agent's history of %q starts at %s: choose a later time", q.Name, first.UTC().Format(time.RFC3339))
	}
	return fmt.Errorf("the agent has no history of %q in this period: choose another time or a longer window", q.Name)
}

func (a *Components) incidentsReply(ctx context.Context, q history.Query) *agentpb.Incidents {
	all, err := a.Archive.Incidents(ctx, q)
	all = incidents.WithoutEffects(all)
	r := &agentpb.Incidents{}
	if err != nil {
		r.Notes = append(r.Notes, err.Error())
	}

	switch first := slices.MaxFunc([]time.Time{q.First, q.NotBefore}, time.Time.Compare); {
	case a.Config.HistoryMiB == 0 || a.Archive.Err() != nil:
		r.Notes = append(r.Notes, "incidents may be missing: the history on this node's disk is turned off or failing")
	case first.After(q.From):
		r.Since = timeToPB(first)
	}
	if q.To.Sub(q.Last) > trend.MaxGap {
		r.Notes = append(r.Notes, "no server has been seen on this node since "+q.Last.UTC().Format(time.RFC3339))
	}

	if q.Rules != "" {
		r.Notes = append(r.Notes, "findings are not recorded while the policy's spec.findings makes them notices or silences them")
	}
	if len(all) > maxIncidents {
		r.Notes = append(r.Notes, fmt.Sprintf("only the %d worst incidents are listed: choose a shorter window", maxIncidents))
	}

	for _, in := range incidents.Worst(all, maxIncidents) {
		in.Reword(q.Identity, usesKubectl(ctx))
		r.Items = append(r.Items, &agentpb.Incident{Finding: in.Message(), Blocking: blockingToPB(in.Blocking)})
	}
	return r
}

// storedCountersReply presents a period as two readings of counters, so that top shows it like a live interval.
func (a *Components) storedCountersReply(ctx context.Context, q history.Query) (*agentpb.PodCountersReply, error) {
	p, err := a.Archive.Read(ctx, q)
	sum := trend.Merge(slices.DeleteFunc(p.Points, func(s trend.Summary) bool { return !s.End().After(p.From) }), storedDigests)
	if err != nil || sum.Length == 0 {
		return nil, reject.Refused(cmp.Or(err, noHistory(q)))
	}

	before := trend.Sample{ID: q.ID, Name: q.Name, Engine: q.Engine, Statements: sum.Statements, Limits: sum.Limits}
	before.CPU.Known = sum.CPU.Known
	before.Fsync.Known = sum.Fsync.Known
	for w, m := range sum.Waits {
		before.Waits[w].Known = m.Known
	}

	after := before
	after.MainPID = sum.Restarts // a different process shows as a restart
	after.Total = sum.Total
	after.LoadSplit = sum.LoadSplit
	after.Histogram = histogramAt(sum.P99)
	after.Unread = sum.Unread
	after.Gauges = sum.Gauges
	after.CPU = sum.CPU
	after.Waits = sum.Waits
	after.OOMKills = sum.OOMKills
	after.Fsync.Count = sum.Fsync.Count
	after.Fsync.Sum = sum.Fsync.Sum
	after.Ended = sum.Ended()
	for _, d := range sum.Digests {
		after.Digests = append(after.Digests, trend.Digest{
			ID: d.ID, Text: p.Texts[d.ID], Counts: d.Counts, LoadSplit: d.Waits().Scaled(d.Active()), Histogram: histogramAt(d.P99),
		})
	}

	for _, t := range sum.Templates {
		t.Steps = slices.Clone(t.Steps)
		for i := range t.Steps {
			t.Steps[i].Text = p.Texts[t.Steps[i].Digest]
		}
		after.Templates = append(after.Templates, t)
	}

	reading := func(s trend.Sample, at time.Time) *agentpb.CountersReply {
		return &agentpb.CountersReply{Time: timeToPB(at), Instances: []*agentpb.Counters{sampleToPB(s, DefaultTextBytes)}}
	}
	return &agentpb.PodCountersReply{Before: reading(before, sum.Start), Counters: reading(after, sum.End())}, nil
}

// histogramAt returns a histogram whose quantiles are within 0.3% of d.
func histogramAt(d time.Duration) trend.Histogram {
	const schema = 8
	if d <= 0 {
		return trend.Histogram{}
	}
	return trend.Histogram{Schema: schema, Buckets: map[int]uint64{int(math.Ceil(math.Log2(d.Seconds()) * (1 << schema))): 1}}
}
