// Package excerpt reduces the history of an instance to what a comparison of two periods needs.
package excerpt

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// These limit a reply.
const (
	maxParts       = 360
	maxTextBytes   = 1024
	changesPerKind = 50
)

// Timeline returns the steps that overlap a period. convert provides the fields that any step has.
func Timeline(
	h trendbook.History, from, to time.Time, r *agentpb.TimelineRequest, convert func(*trend.Summary) *agentpb.HistoryStep,
) *agentpb.Timeline {
	points := slices.DeleteFunc(slices.Clone(h.Points), func(s trend.Summary) bool {
		return !s.End().After(from) || !s.Start.Before(to)
	})
	for i := range points {
		simplify(&points[i], r.GetStatements())
	}

	t := &agentpb.Timeline{Engine: h.Engine, Changes: changesOf(points, h.Texts)}
	indexes := map[string]uint32{}
	for _, s := range reduce(points, from, to, min(max(1, r.GetParts()), maxParts)) {
		step := convert(&s)
		step.CpuLimitMillicores = s.Limits.CPUMillicores
		step.Detail = detailOf(&s)
		addReportedCodes(step, &s)

		shares := cpuWaitsOf(&s)
		step.Detail.Total = shares.cost(s.Total, s.LoadSplit)
		for _, d := range s.Digests {
			index, known := indexes[d.ID]
			if !known {
				index = uint32(len(t.Statements))
				indexes[d.ID] = index
				text := sqltext.Shorten(valid(h.Texts[d.ID]), maxTextBytes)
				t.Statements = append(t.Statements, &agentpb.CountedDigest{Id: d.ID, Operation: d.Operation, Text: text})
			}

			cost := shares.cost(d.Counts, d.Waits())
			cost.Statement = index
			cost.EarlierMean = float32(trend.Counts{Calls: d.BeforeCalls, Busy: d.BeforeBusy}.Mean().Seconds())
			step.Detail.Statements = append(step.Detail.Statements, cost)
		}
		t.Steps = append(t.Steps, step)
	}
	return t
}

func valid(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// simplify removes what is expensive to merge, and not needed.
func simplify(s *trend.Summary, statements bool) {
	if len(s.Clients) == 0 { // earlier releases have not stored the list
		s.Clients = trend.ClientsOf(s.PeerTraffic, s.Sessions.Ended)
	}

	s.Sessions = trend.SessionSummary{}
	s.Templates = nil
	s.NamedLoad = nil
	s.Supplies = nil
	if !statements {
		s.Digests = nil
		s.Clients = nil
		s.PeerTraffic = state.PeerTraffic{}
	}
}

// changesOf keeps the first and the last changes of each kind, so that frequent DDL cannot displace a restart.
func changesOf(points []trend.Summary, texts map[string]string) []*agentpb.RecordedChange {
	totals := map[state.ChangeKind]int{}
	for i := range points {
		for _, c := range points[i].Changes {
			totals[c.Kind]++
		}
	}

	var all []*agentpb.RecordedChange
	seen := map[state.ChangeKind]int{}
	for i := range points {
		for _, c := range points[i].Changes {
			seen[c.Kind]++
			if seen[c.Kind] <= changesPerKind/2 || totals[c.Kind]-seen[c.Kind] < changesPerKind/2 {
				all = append(all,
					&agentpb.RecordedChange{Time: timestamppb.New(c.Time), Kind: string(c.Kind), Detail: detailText(c, texts)})
			}
		}
	}
	return all
}

// detailText replaces the digest of a statement by its text.
func detailText(c state.Change, texts map[string]string) string {
	const maxBytes = 200

	digest := strings.TrimPrefix(c.Detail, "digest ")
	return valid(cmp.Or(sqltext.Shorten(texts[digest], maxBytes), c.Detail))
}

// reduce merges the steps into about the given number of parts.
func reduce(points []trend.Summary, from, to time.Time, parts uint32) []trend.Summary {
	if len(points) == 0 {
		return nil
	}

	covered := points[len(points)-1].End().Sub(points[0].Start)
	width := (covered / time.Duration(parts)).Round(trend.Step)
	if width > time.Minute {
		width = width.Round(time.Minute)
	}

	standsAlone := func(s *trend.Summary) bool { return s.Restarts > 0 || s.Start.Before(from) || s.End().After(to) }
	joins := func(a, b *trend.Summary) bool {
		return width > trend.Step && !standsAlone(a) && !standsAlone(b) && roleOf(a) == roleOf(b) && a.Statements == b.Statements
	}

	var reduced []trend.Summary
	for len(points) > 0 {
		n := 1
		for n < len(points) && joins(&points[n-1], &points[n]) {
			n++
		}
		reduced = append(reduced, history.Coarsen(points[:n], width)...)
		points = points[n:]
	}
	return reduced
}

func roleOf(s *trend.Summary) string {
	switch r := s.Replication; {
	case r.Role != "":
		return r.Role
	case r.SeemsReplica:
		return state.RoleReplica
	case r.Down:
		return ""
	}
	return state.RolePrimary
}

func detailOf(s *trend.Summary) *agentpb.StepDetail {
	d := &agentpb.StepDetail{
		Role:              roleOf(s),
		FailedConnections: s.Activity.FailedLogins + s.Activity.FailedConnections(),
		Clients:           s.Clients,
		MemoryLimitBytes:  s.Limits.MemoryBytes,
	}
	if s.Reported.Known && s.ErrorsUnknown() {
		d.ReportedErrors = new(s.Reported.Count)
	}

	switch r := s.Replication; {
	case r.Down:
		d.CopyFault = "it does not answer"
	case r.Stopped:
		d.CopyFault = "it does not replicate"
	case r.Delay > state.MaxCopyLag:
		d.CopyFault = "it lags too far"
	}
	return d
}

// addReportedCodes adds the server's own counts, which include the errors that were seen.
func addReportedCodes(step *agentpb.HistoryStep, s *trend.Summary) {
	if !s.ErrorsUnknown() || step.ErrorCodes == nil {
		return
	}
	for _, c := range s.Reported.Codes {
		code := valid(c.Code)
		step.ErrorCodes[code] = max(step.ErrorCodes[code], c.Count)
	}
}

// cpuWaits says which parts of a step's statement time were waits for a CPU.
type cpuWaits struct {
	// queued and unattributed are shares of those wait classes.
	queued       float64
	unattributed float64
	// limited is the share of all such waits that the instance's own limit explains.
	limited float64
}

func cpuWaitsOf(s *trend.Summary) cpuWaits {
	share := func(part, whole time.Duration) float64 {
		if whole <= 0 {
			return 0
		}
		return min(max(0, part.Seconds()/whole.Seconds()), 1)
	}

	v := s.Interval()
	split := v.Active()

	// A server that is woken late finds its request queued, also if it is far from busy.
	w := cpuWaits{queued: max(v.QueuedForCPU(), share(v.RunDelay-split.RunQueue, split.Queued))}
	if split.RunQueue > split.Total()-split.RunQueue-split.Queued {
		w.queued = 1 // the statements ahead have spent most of their time waiting for a CPU
	}
	if v.Estimated() {
		estimated := v.Waits().RunQueue - split.WithQueuedForCPU(v.QueuedForCPU()).RunQueue
		w.unattributed = share(estimated, split.Unattributed)
	}

	w.limited = share(v.ThrottledTime, v.Waits().RunQueue)
	if v.Throttled() || v.Saturated() {
		w.limited = 1
	}
	return w
}

func (w cpuWaits) cost(c trend.Counts, split state.TimeSplit) *agentpb.StepCost {
	seconds := func(d time.Duration, share float64) float32 { return float32(max(0, d.Seconds()) * share) }

	split.Unattributed += max(0, c.Active()-split.Total())
	forCPU := split.RunQueue + time.Duration(w.queued*float64(split.Queued)+w.unattributed*float64(split.Unattributed))

	return &agentpb.StepCost{
		Calls:        c.Calls,
		Timed:        c.Timed(),
		Errors:       min(c.Calls, c.Errors+c.Abandoned),
		Rows:         c.Rows,
		Cpu:          seconds(split.CPU, 1),
		Disk:         seconds(split.Disk, 1),
		Asleep:       seconds(split.Asleep, 1),
		Queued:       seconds(split.Queued, 1-w.queued),
		Unattributed: seconds(split.Unattributed, 1-w.unattributed),
		Throttled:    seconds(forCPU, w.limited),
		Contended:    seconds(forCPU, 1-w.limited),
		Client:       seconds(split.Client, 1),
	}
}
