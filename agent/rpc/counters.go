package rpc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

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

const (
	// DefaultTextBytes is the default length limit for the text of a digest.
	DefaultTextBytes = 256
	// A diagnosis covers at least three steps. A HistoryRequest covers at most what memory has.
	minSince = 3 * trend.Step
	maxSince = 6 * time.Hour
)

// Counters implements agentpb.AgentServer.
func (s *Server) Counters(_ context.Context, r *agentpb.CountersRequest) (*agentpb.CountersReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	only, err := instanceFilter(snap, r.GetInstance())
	if err != nil {
		return nil, err
	}

	text := int(r.GetTextBytes())
	if text <= 0 {
		text = DefaultTextBytes
	}
	return CountersToPB(snap, only, text), nil
}

// Explain implements agentpb.AgentServer.
func (s *Server) Explain(ctx context.Context, r *agentpb.ExplainRequest) (*agentpb.ExplainReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	since := explain.DefaultSince
	if r.Since != nil {
		since = r.GetSince().AsDuration()
	}
	if err := checkSince(since); err != nil {
		return nil, StatusOf(err)
	}

	in, findErr := snap.Find(r.GetInstance())
	x, found := s.Agent.Archive.Find(func(x trendbook.Identity) bool {
		if in != nil {
			return x.ID == in.ID
		}
		return x.ID == r.GetInstance() || x.Key == r.GetInstance() || x.Name == r.GetInstance()
	})
	if !found || errors.Is(findErr, state.ErrAmbiguous) {
		return nil, StatusOf(reject.Invalid(cmp.Or(findErr, trendbook.ErrUnknown)))
	}

	now := time.Now()
	q := history.Query{Identity: x, From: now.Add(-since), To: now}
	page, _, err := s.Agent.ExplainPeriod(ctx, q, explain.Page.WithNeighbors)
	if err != nil {
		return nil, StatusOf(err)
	}
	if in == nil || since > maxSince {
		return PageToPB(page), nil
	}
	return s.Agent.withLayers(PageToPB(page), snap, in), nil
}

// CountersToPB converts the counters of the instance whose ID is only, or of all instances if that is
// empty.
func CountersToPB(snap *state.Snapshot, only string, text int) *agentpb.CountersReply {
	whole := SnapshotToPB(&state.Snapshot{Time: snap.Time, NodeName: snap.NodeName, Version: snap.Version, Probe: snap.Probe})
	r := &agentpb.CountersReply{Time: whole.Time, NodeName: whole.NodeName, Version: whole.Version, Probe: whole.Probe}
	for i := range snap.Instances {
		if in := &snap.Instances[i]; only == "" || in.ID == only {
			r.Instances = append(r.Instances, sampleToPB(withoutOwnDigests(trend.SampleOf(snap, in), in), text))
		}
	}
	return r
}

// withoutOwnDigests removes the statements of the active probe.
func withoutOwnDigests(s trend.Sample, in *state.InstanceStatus) trend.Sample {
	if in.Active != nil {
		s.Digests = slices.DeleteFunc(s.Digests, func(d trend.Digest) bool { return slices.Contains(in.Active.Digests, d.ID) })
	}
	return s
}

// liveCountersReply adds an earlier reading if that is requested and known, so that top need not wait for a second one.
func (a *Components) liveCountersReply(snap *state.Snapshot, in *state.InstanceStatus, withEarlier bool) *agentpb.PodCountersReply {
	reply := &agentpb.PodCountersReply{Counters: CountersToPB(snap, in.ID, DefaultTextBytes)}
	if !withEarlier {
		return reply
	}

	earlier, known := a.Trends.SampleBefore(in.ID, snap.Time)
	if !known {
		return reply
	}

	// It needs no texts, and the policy may have hidden them since.
	earlier.Running = nil
	reply.Before = &agentpb.CountersReply{
		Time:      timeToPB(earlier.Time),
		Probe:     &agentpb.Probe{Lost: earlier.Lost.ByReason()},
		Instances: []*agentpb.Counters{sampleToPB(withoutOwnDigests(earlier, in), 0)},
	}
	return reply
}

func sampleToPB(s trend.Sample, text int) *agentpb.Counters {
	r := &agentpb.Counters{
		Id:                sanitizeUTF8(s.ID),
		Name:              sanitizeUTF8(s.Name),
		Engine:            s.Engine,
		CgroupId:          s.Cgroup,
		MainPid:           int32(s.MainPID),
		Statements:        s.Statements,
		Total:             callsToPB(s.Total, s.Histogram, s.LoadSplit),
		InFlight:          int32(s.InFlight),
		OpenTransactions:  int32(s.OpenTransactions),
		Connections:       int32(s.Connections),
		OldestInFlight:    durationpb.New(s.OldestInFlight),
		OldestTransaction: durationpb.New(s.OldestTransaction),
		ErrorCodes:        s.Codes,
		Resources:         s.Limits.Known,
		CpuMillicores:     s.Limits.CPUMillicores,
		MemoryLimitBytes:  s.Limits.MemoryBytes,
		MemoryInUseBytes:  s.Limits.MemoryInUse,
		OomKills:          s.OOMKills,
		Waits:             waitsToPB(s.Waits),
		Fsync:             latencyToPB(s.Fsync),
		Block:             latencyToPB(s.Block),
		SeenBytes:         s.SeenBytes,
		SocketBytes:       s.SocketBytes,
		Unread:            unreadToPB(s.Unread),
		Running:           runningToPB(s.Running),
		TlsShare:          s.TLSShare,
		Templates:         templatesToPB(s.Templates, text),
		Ended:             endedToPB(s.Ended),
	}
	if s.Limits.LocalKnown {
		r.LocalShare = &s.Limits.LocalShare
	}

	if s.CPU.Known {
		r.CpuUsed = durationpb.New(s.CPU.Total)
	}
	if l := s.Lately; l != nil {
		r.Lately = &agentpb.CountedLately{Length: durationpb.New(l.Length), Waits: waitsToPB(l.Waits), Fsyncs: l.Fsyncs}
	}
	if s.Replication.Known {
		r.Replication = &agentpb.CountedReplication{Delay: durationpb.New(s.Replication.Delay), Bytes: s.Replication.Bytes}
	}

	for _, d := range s.Digests {
		r.Digests = append(r.Digests, &agentpb.CountedDigest{
			Id:        d.ID,
			Operation: d.Operation,
			Text:      sqltext.Shorten(sanitizeUTF8(d.Text), text),
			Counts:    callsToPB(d.Counts, d.Histogram, d.LoadSplit),
		})
	}
	return r
}

func waitsToPB(waits [trend.WaitCount]trend.Meter) map[string]*durationpb.Duration {
	known := map[string]*durationpb.Duration{}
	for w, m := range waits {
		if m.Known {
			known[trend.Wait(w).String()] = durationpb.New(m.Total)
		}
	}
	return known
}

func callsToPB(c trend.Counts, h trend.Histogram, load state.TimeSplit) *agentpb.CountedCalls {
	return &agentpb.CountedCalls{
		Calls: c.Calls, Errors: c.Errors, Rows: c.Rows, Busy: durationpb.New(c.Busy), Histogram: histogramToPB(h),
		Batched: c.Batched, Abandoned: c.Abandoned, TimeSplit: timeSplitToPB(c.Time), Load: timeSplitToPB(load),
	}
}

func histogramToPB(h trend.Histogram) *agentpb.CountedHistogram {
	r := &agentpb.CountedHistogram{Schema: int32(h.Schema), Buckets: make(map[int32]uint64, len(h.Buckets))}
	for i, n := range h.Buckets {
		r.Buckets[int32(i)] = n
	}
	return r
}

func latencyToPB(l trend.Latency) *agentpb.CountedLatency {
	if !l.Known {
		return nil
	}
	return &agentpb.CountedLatency{Count: l.Count, Sum: durationpb.New(l.Sum), Histogram: histogramToPB(l.Histogram)}
}

func PageToPB(p explain.Page) *agentpb.ExplainReply {
	r := &agentpb.ExplainReply{
		Instance:    sanitizeUTF8(p.ID),
		Name:        sanitizeUTF8(p.Name),
		Engine:      p.Engine,
		From:        timeToPB(p.From),
		To:          timeToPB(p.To),
		History:     durationpb.New(p.History),
		Checked:     sanitizeAllUTF8(p.Checked),
		NotMeasured: sanitizeAllUTF8(p.NotMeasured),
		Verdict:     explain.VerdictMessage(p.Result()),
		Widened:     p.Widened,
	}
	for _, f := range p.Findings {
		r.Findings = append(r.Findings, f.Message())
	}

	for _, c := range p.Changes {
		r.Changes = append(r.Changes, &agentpb.RecordedChange{Time: timeToPB(c.Time), Kind: string(c.Kind), Detail: sanitizeUTF8(c.Detail)})
	}
	return r
}

// sanitizeAllUTF8 applies sanitizeUTF8 to each string.
func sanitizeAllUTF8(in []string) []string {
	if len(in) == 0 {
		return nil
	}
	out := make([]string, len(in))
	for i, s := range in {
		out[i] = sanitizeUTF8(s)
	}
	return out
}

// sanitizeUTF8 replaces invalid UTF-8, which would make protobuf reject the whole reply. Paths, cgroup names
// and client-supplied values can contain any bytes.
func sanitizeUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
