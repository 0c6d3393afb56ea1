package rpc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/storage/excerpt"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// These limit the digests in a diagnosis and, apart from gaps, its steps.
const diagnosedDigests, diagnosedSteps = 5, 360

// Diagnose implements agentpb.AgentServer.
func (s *Server) Diagnose(ctx context.Context, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	snap, err := s.snapshot()
	if past := r.Until != nil || r.GetIncidents(); past && s.Agent.Snapshots.Latest() != nil {
		snap = s.Agent.Snapshots.Latest() // its age does not matter
	} else if err != nil {
		return nil, err
	}

	diagnose := func(ctx context.Context) (*agentpb.DiagnoseReply, error) {
		reply, err := s.Agent.diagnose(ctx, snap, r)
		if err != nil {
			return nil, StatusOf(err)
		}
		return reply, nil
	}
	if !usesKubectl(ctx) {
		return diagnose(ctx)
	}

	request, err := proto.MarshalOptions{Deterministic: true}.Marshal(r)
	if err != nil {
		return nil, StatusOf(reject.Invalid(err))
	}

	// Other users may wait for the reply. Reading the history has its own timeout.
	key := diagnosisKey{snapshot: snap.Time.UnixNano(), request: string(request)}
	return s.diagnoses.do(key, func() (*agentpb.DiagnoseReply, error) { return diagnose(context.WithoutCancel(ctx)) })
}

func (a *Components) diagnose(ctx context.Context, snap *state.Snapshot, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	notBefore := TimeOf(r.GetNotBefore())
	x, found := a.Archive.Find(selectedBy(ctx, r))
	in, _ := snap.Find(x.ID) // its error lists the instances of all namespaces
	switch live := r.GetCounters() && r.Until == nil; {
	case live && found && in != nil:
		return a.liveCountersReply(snap, in, r.GetDetail()), nil
	case live:
		return nil, reject.Refused(fmt.Errorf("the agent finds no database server in pod %q", r.GetPod()))
	case !found:
		return nil, reject.Refused(fmt.Errorf(
			"the agent has no history of pod %q; it starts %v after a database server is found there", r.GetPod(), trend.Step))
	case r.GetNoText() && in == nil:
		a.Archive.HideTexts(x)
		x.NoText = true
	}
	x.Owner.Kubelet = x.Owner.Kubelet || x.Owner.Policy != "" // advise a resize with kubectl, not on the node
	q := history.Query{Identity: x, To: snap.Time, NotBefore: notBefore}
	if r.Until != nil && r.GetUntil().AsTime().Before(q.To) {
		q.To, q.Past = r.GetUntil().AsTime(), true
	}
	since := cmp.Or(r.GetSince().AsDuration(), explain.DefaultSince)
	if err := checkSince(since); err != nil {
		return nil, err
	}
	digests := diagnosedDigests
	if r.GetAllDigests() {
		digests = storedDigests
	}
	q.From = q.To.Add(-since)
	switch {
	case r.GetIncidents():
		q.NoText = q.NoText || r.GetDetail() // the web UI polls for the titles, which need none of the large files of texts
		return a.incidentsReply(ctx, q), nil
	case r.Timeline != nil:
		q.StepsOnly = true
		p, err := a.Archive.Read(ctx, q)
		t := excerpt.Timeline(p.History, q.From, q.To, r.GetTimeline(), stepToPB)
		t.Incomplete = err != nil
		return &agentpb.DiagnoseReply{Timeline: t}, nil
	case r.GetCounters():
		q.StepsOnly = true
		return a.storedCountersReply(ctx, q)
	case r.GetLoadOnly():
		q.StepsOnly = true
		p, err := a.Archive.Read(ctx, q)
		if err != nil && len(p.Points) == 0 { // otherwise the missing steps show as a gap
			return nil, reject.Refused(err)
		}
		page := explain.Page{From: p.From, To: p.To, Widened: p.Widened}
		if r.GetDigest() != "" {
			return detailReply(p.History, page, r.GetDigest()), nil
		}
		return diagnoseReply(p.History, page, digests), nil
	}
	a.Usage.WatchPeers(x.ID)
	page, h, err := a.ExplainPeriod(ctx, q, explain.Page.WithAnonymousNeighbors)
	if err != nil {
		return nil, err
	}
	var reply *agentpb.DiagnoseReply
	if r.GetDetail() {
		reply = detailReply(h, page, r.GetDigest())
	} else {
		reply = diagnoseReply(h, page, digests)
	}
	reply.Explain.ForKubectl = usesKubectl(ctx)
	return reply, nil
}

func onLocalSocket(ctx context.Context) bool {
	p, ok := peer.FromContext(ctx)
	return ok && p.LocalAddr != nil && p.LocalAddr.Network() == "unix"
}

// usesKubectl reports whether a request is a controller's, whose users have no shell on the node.
func usesKubectl(ctx context.Context) bool {
	_, called := peer.FromContext(ctx)
	return called && !onLocalSocket(ctx)
}

// windowOf returns the steps of a page's window, and adds to the page what they are too long to show.
func windowOf(h trendbook.History, page *explain.Page) []trend.Summary {
	points := slices.DeleteFunc(h.Points, func(p trend.Summary) bool { return !p.End().After(page.From) })
	var longest time.Duration
	for i := range points {
		longest = max(longest, points[i].Length)
	}
	if longest > trend.MaxGap {
		page.NotMeasured = append(page.NotMeasured, fmt.Sprintf(
			"short problems that were not recorded as incidents: this history has %.0f-minute steps", longest.Minutes()))
	}
	return points
}

func diagnoseReply(h trendbook.History, page explain.Page, digests int) *agentpb.DiagnoseReply {
	points := windowOf(h, &page)
	r := &agentpb.DiagnoseReply{Explain: PageToPB(page)}
	for _, p := range history.Coarsen(points, page.To.Sub(page.From)/diagnosedSteps) {
		step := stepToPB(&p)
		step.Load = timeSplitToPB(p.LoadSplit)
		if p.Total.Timed() > 0 {
			step.Mean = durationpb.New(p.Total.Mean())
		}
		r.Steps = append(r.Steps, step)
	}
	sum := trend.Merge(points, digests)
	r.Load = namedLoadToPB(sum.NamedLoad, sum.Length)
	for _, d := range sum.Digests {
		text := sqltext.Shorten(sanitizeUTF8(h.Texts[d.ID]), DefaultTextBytes)
		r.Digests = append(r.Digests, digestLoadToPB(&sum, d, text))
	}
	return r
}

func digestLoadToPB(sum *trend.Summary, d trend.DigestSummary, text string) *agentpb.DigestLoad {
	load := &agentpb.DigestLoad{
		Id: d.ID, Text: text, Load: sum.Load(d.Active()), CallsPerSecond: sum.Rate(d.Calls), TimeSplit: timeSplitToPB(d.Time),
	}
	if d.Timed() > 0 {
		load.Mean = durationpb.New(d.Mean())
	}
	return load
}

func diagnosisToPB(d *state.Diagnosis) *agentpb.Diagnosis {
	if d == nil {
		return nil
	}
	r := &agentpb.Diagnosis{Leading: d.Leading, Silenced: d.Silenced, Verdict: explain.VerdictMessage(d.Verdict)}
	for _, f := range d.Findings {
		r.Findings = append(r.Findings, &agentpb.Finding{
			Kind: f.Kind, Severity: f.Severity, Title: sanitizeUTF8(f.Title), Since: timeToPB(f.Since), Until: timeToPB(f.Until),
			Digest: f.Digest, Recovered: timeToPB(f.Recovered),
		})
	}
	return r
}
