package rpc

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// TrendPoints is the resolution of a small load chart.
const TrendPoints = 20

// detailReply is the diagnosis for the web UI. With a digest, the steps and digests are those of that statement.
func detailReply(h trendbook.History, page explain.Page, digest string) *agentpb.DiagnoseReply {
	points := windowOf(h, &page)
	r := &agentpb.DiagnoseReply{Explain: PageToPB(page), Detail: true}
	for i, f := range page.Findings {
		r.Explain.Findings[i].Blocking = blockingToPB(f.Blocking)
	}

	sum := trend.Merge(points, math.MaxInt)
	for _, d := range sum.Digests {
		if len(r.Digests) == storedDigests || digest != "" && d.ID != digest {
			continue
		}

		load := digestLoadToPB(&sum, d, sanitizeUTF8(h.Texts[d.ID]))
		load.LoadSplit = timeSplitToPB(d.Waits())
		load.Trend = loadTrend(points, sum.Start, points[len(points)-1].End(), func(p *trend.Summary) (time.Duration, bool) {
			own, known := digestIn(p, d.ID)
			return own.Active(), known
		})
		if d.Timed() > 0 {
			load.P99 = quantileToPB(d.P99, d.Counts)
		}

		if !sum.ErrorsUnknown() {
			load.ErrorsPerSecond = new(sum.Rate(d.Errors))
		}
		r.Digests = append(r.Digests, load)
	}

	if digest == "" {
		r.Load = namedLoadToPB(sum.NamedLoad, sum.Length)
		r.Transactions = transactionsToPB(&sum, h.Texts)
		r.Ended = endedToPB(sum.Ended())
		for _, c := range explain.LogCounts(sum.ErrorLog) {
			r.ErrorLog = append(r.ErrorLog, &agentpb.ErrorCount{Code: string(c.Class), Count: c.Lines})
		}
	} else {
		points = stepsOfDigest(points, digest)
	}

	for _, p := range history.Coarsen(points, page.To.Sub(page.From)/diagnosedSteps) {
		step := stepToPB(&p)
		step.Load = cmp.Or(timeSplitToPB(p.LoadSplit), &agentpb.TimeSplit{})
		step.CpuLimitMillicores = p.Limits.CPUMillicores
		step.TimeSplit = nil
		step.Waits = nil // no chart shows them, and the reply passes through etcd
		if p.Total.Timed() > 0 {
			step.Mean = durationpb.New(p.Total.Mean())
		}
		r.Steps = append(r.Steps, step)
	}
	return r
}

// digestIn returns the activity of a digest in a step. A step keeps only its heaviest digests, so that a missing one
// is known to be idle only if the others account for all calls.
func digestIn(p *trend.Summary, id string) (_ trend.DigestSummary, known bool) {
	var listed uint64
	for i := range p.Digests {
		switch d := &p.Digests[i]; d.ID {
		case id:
			return *d, true
		case state.DigestOther, state.DigestUnsampled, state.DigestTLS, state.DigestBatch:
		default:
			listed += d.Calls
		}
	}
	return trend.DigestSummary{}, p.Statements && listed >= p.Total.Calls
}

func transactionsToPB(sum *trend.Summary, texts map[string]string) (all []*agentpb.TransactionLoad) {
	for _, t := range sum.Templates {
		if t.Calls == 0 {
			continue
		}

		each := func(n uint64) float64 { return float64(n) / float64(t.Calls) }
		x := &agentpb.TransactionLoad{
			CallsPerSecond: sum.Rate(t.Calls), RollbackShare: each(t.Rollbacks), StatementCount: each(t.Statements),
			InDatabase:    durationpb.New(t.Busy / time.Duration(t.Calls)),
			InApplication: durationpb.New(t.Idle / time.Duration(t.Calls)),
		}
		if t.Commits+t.Rollbacks < t.Calls {
			x.RollbackShare = -1 // some outcomes are unknown
		}

		for _, step := range t.Steps {
			text := sqltext.Shorten(sanitizeUTF8(cmp.Or(texts[step.Digest], "digest "+step.Digest)), DefaultTextBytes)
			if repeats := each(step.Calls); repeats >= 1.5 {
				text = fmt.Sprintf("%.0f× %s", repeats, text)
			}
			x.Statements = append(x.Statements, text)
		}
		all = append(all, x)
	}
	return all
}

// stepsOfDigest returns the steps of an instance that ran nothing else. It has gaps where the digest is unknown.
func stepsOfDigest(points []trend.Summary, id string) (steps []trend.Summary) {
	for i := range points {
		p := &points[i]
		d, known := digestIn(p, id)
		if !known {
			continue
		}

		step := trend.Summary{
			Start: p.Start, Length: p.Length, Statements: true, Total: d.Counts, LoadSplit: d.Waits(), P99: d.P99,
		}
		if p.ErrorsUnknown() {
			step.Unread = p.Unread
		}
		steps = append(steps, step)
	}
	return steps
}

// loadTrend returns the average load in equal parts of a period, or -1 for a part without measurements.
func loadTrend(steps []trend.Summary, from, to time.Time, active func(*trend.Summary) (time.Duration, bool)) []float32 {
	var load, covered [TrendPoints]float64
	part := max(to.Sub(from)/TrendPoints, 1)
	for i := range steps {
		p := &steps[i]
		busy, known := active(p)
		start := max(0, p.Start.Sub(from))
		end := p.End().Sub(from)
		for n := start / part; known && n < TrendPoints && n*part < end; n++ {
			overlap := (min(end, (n+1)*part) - max(start, n*part)).Seconds()
			load[n] += overlap * p.Load(max(0, busy))
			covered[n] += overlap
		}
	}

	all := make([]float32, TrendPoints)
	for n := range all {
		all[n] = -1
		if covered[n] > 0 {
			all[n] = float32(load[n] / covered[n])
		}
	}
	return all
}
