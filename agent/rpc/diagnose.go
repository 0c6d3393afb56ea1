package rpc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// These limit the digests in a diagnosis and, apart from gaps, its steps.
const (
	diagnosedDigests = 5
	diagnosedSteps   = 360
)

// Diagnose implements agentpb.AgentServer.
func (s *Server) Diagnose(ctx context.Context, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	return answer(ctx, s, r, r.Until != nil, s.Agent.diagnose)
}

func (a *Components) diagnose(ctx context.Context, snap *state.Snapshot, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	q, err := a.queryOf(ctx, snap, r.Window())
	if err != nil {
		return nil, err
	}

	digests := diagnosedDigests
	if r.GetAllDigests() {
		digests = storedDigests
	}

	if r.GetLoadOnly() {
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
	a.Usage.WatchPeers(q.ID)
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
