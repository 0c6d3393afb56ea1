package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/explain"
	"github.com/mooring-dev/mooring/agent/internal/reject"
	"github.com/mooring-dev/mooring/agent/sqltext"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/agent/trend"
)

// diagnosedDigests is the number of digests in a diagnosis.
const diagnosedDigests = 5

// Diagnose implements agentpb.AgentServer.
func (s *Server) Diagnose(_ context.Context, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	id := cmp.Or(r.GetInstance(), s.agent.trends.LastSeenIn(r.GetNamespace(), r.GetPod()))
	requested := func(namespace, pod string) bool {
		return namespace != "" && namespace == r.GetNamespace() && pod == r.GetPod()
	}
	in, _ := snap.Find(id) // its error lists the instances of all namespaces
	if r.GetCounters() {
		if in == nil || !requested(in.Namespace, in.Pod) {
			return nil, statusOf(reject.Refused(fmt.Errorf("the agent finds no database server in pod %q", r.GetPod())))
		}
		return &agentpb.DiagnoseReply{Counters: countersToPB(snap, in.ID, defaultTextBytes)}, nil
	}
	h, err := s.agent.trends.History(id)
	if err != nil || !requested(h.Owner.Namespace, h.Owner.Pod) {
		return nil, statusOf(reject.Refused(fmt.Errorf(
			"the agent has no history of pod %q; it starts %v after a database server is found there", r.GetPod(), trend.Step)))
	}
	o, err := selectWindow(&h, r, snap.Time)
	if err != nil {
		return nil, statusOf(err)
	}
	s.agent.usage.WatchPeers(id)
	h.Owner.Kubelet = h.Owner.Kubelet || h.Owner.Policy != "" // advise a resize with kubectl, not on the node
	page := explain.Explain(h, o)
	if in != nil {
		page = page.WithAnonymousNeighbors(in.Isolation)
	}
	return diagnoseReply(h, page), nil
}

// selectWindow validates the requested window, and removes from h what happened after it.
func selectWindow(h *trend.History, r *agentpb.DiagnoseRequest, now time.Time) (explain.Options, error) {
	o := explain.Options{Now: now, Since: cmp.Or(r.GetSince().AsDuration(), explain.DefaultSince), Identify: true}
	if o.Since < minSince || o.Since > maxSince {
		return o, reject.Invalid(fmt.Errorf("since %v is not between %v and %v", o.Since, minSince, maxSince))
	}
	until := r.GetUntil().AsTime()
	if r.Until == nil || !until.Before(now) {
		return o, nil
	}
	if start := h.Points[0].Start; !start.Before(until) {
		return o, reject.Refused(fmt.Errorf("the agent's history of pod %q starts at %s: choose a later time",
			r.GetPod(), start.UTC().Format(time.RFC3339)))
	}
	h.Points = slices.DeleteFunc(h.Points, func(p trend.Summary) bool { return !p.Start.Before(until) })
	h.Current, h.Blocking = trend.Summary{}, nil
	// A step cannot be split, so the window includes all of its last one.
	rest := max(0, h.Points[len(h.Points)-1].End().Sub(until))
	o.Now, o.Since = until.Add(rest), o.Since+rest
	return o, nil
}

func diagnoseReply(h trend.History, page explain.Page) *agentpb.DiagnoseReply {
	points := slices.DeleteFunc(h.Points, func(p trend.Summary) bool { return !p.End().After(page.From) })
	if slices.ContainsFunc(points, func(p trend.Summary) bool { return p.Length > trend.MaxGap }) {
		page.NotMeasured = append(page.NotMeasured, "short problems more than 10 minutes ago: that history has 5-minute steps")
	}
	r := &agentpb.DiagnoseReply{Explain: pageToPB(page)}
	for i := range points {
		step := stepToPB(&points[i])
		step.Load = timeSplitToPB(points[i].LoadSplit)
		r.Steps = append(r.Steps, step)
	}
	sum := trend.Merge(points, diagnosedDigests)
	for _, d := range sum.Digests {
		load := &agentpb.DigestLoad{
			Id: d.ID, Text: sqltext.Shorten(sanitizeUTF8(h.Texts[d.ID]), defaultTextBytes),
			Load: sum.Load(d.Busy + d.Unfinished), CallsPerSecond: sum.Rate(d.Calls), TimeSplit: timeSplitToPB(d.Time),
		}
		if d.Timed() > 0 {
			load.Mean = durationpb.New(d.Mean())
		}
		r.Digests = append(r.Digests, load)
	}
	return r
}

func diagnosisToPB(d *state.Diagnosis) *agentpb.Diagnosis {
	if d == nil {
		return nil
	}
	r := &agentpb.Diagnosis{}
	for _, f := range d.Findings {
		r.Findings = append(r.Findings, &agentpb.Finding{
			Kind: f.Kind, Severity: f.Severity, Title: sanitizeUTF8(f.Title), Since: timeToPB(f.Since), Until: timeToPB(f.Until),
		})
	}
	return r
}
