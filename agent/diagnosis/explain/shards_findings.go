package explain

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// KindHotShard is a shard with many more calls than its peers.
const KindHotShard = "hot-shard"

// ComparesShards reports whether a finding is about a slow or hot shard.
func ComparesShards(f *agentpb.Finding) bool {
	return f.GetKind() == KindShard || f.GetKind() == KindHotShard
}

// classOf is the wait class in which each kind of finding adds time.
var classOf = map[string]state.WaitClass{
	KindThrottled: state.WaitRunQueue, KindQueue: state.WaitRunQueue, KindIO: state.WaitDisk, KindMemory: state.WaitDisk,
	KindClient: state.WaitClient, KindLock: state.WaitAsleep, KindCommit: state.WaitAsleep,
	KindServerWait: state.WaitAsleep, KindBacklog: state.WaitQueued,
}

// saturation lists the kinds of findings that too many calls can cause.
var saturation = []string{KindThrottled, KindQueue, KindIO, KindBacklog, KindCalls, KindLock, KindCommit, KindServerWait}

// WithPeers adds a slow or hot shard to a page that ends now. c may be nil. noticed is when the controller first
// reported a difference.
func (p Page) WithPeers(h *trendbook.History, c *agentpb.ShardComparison, noticed time.Time) Page {
	if !wellFormed(c.GetMedian()) {
		return p
	}

	sum := recentSteps(h.Points, p.To)
	if sum == nil {
		return p
	}

	differenceIn := func(s *trend.Summary) shardDifference { return differenceOf(shardLoadOf(state.Engine(h.Engine), s), c) }
	r := shardReport{
		shardDifference: differenceIn(sum), name: cmp.Or(h.Owner.Pod, h.Name), sum: sum, texts: h.Texts,
		engine: state.Engine(h.Engine),
		causes: slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return !f.Until.IsZero() }),
	}
	// Nothing is known about the peers before the first comparison.
	steps := h.Points
	for len(steps) > ComparedSteps && noticed.Sub(steps[0].End()) > sum.Length {
		steps = steps[1:]
	}

	p.Findings = slices.Clone(p.Findings)
	add := func(f *Finding, holds func(shardDifference) bool) {
		if f == nil {
			return
		}

		differs := func(s *trend.Summary) bool { return holds(differenceIn(s)) }
		if first, lasts := lastingSince(steps, differs); lasts {
			f.Since = steps[first].Start
			f.SinceAtLeast = first == 0
			last := len(steps) - 1
			for !differs(&steps[last]) {
				last--
			}
			f.Latest = steps[last].End()
			p.addShardFinding(Adjust([]Finding{*f}, h.Rules)[0])
		}
	}
	_, r.delayed = lastingSince(steps, func(s *trend.Summary) bool { return differenceIn(s).slower() })
	add(r.hotFinding(), shardDifference.hot)
	add(r.slowFinding(), shardDifference.slower)
	return p
}

// lastingSince returns the step at which a condition that still holds has started. Once it has lasted, one step
// without it does not end it.
func lastingSince(steps []trend.Summary, holds func(*trend.Summary) bool) (first int, lasts bool) {
	inRow := 0
	missed := 0
	for i := len(steps) - 1; i >= 0 && missed < 2; i-- {
		if !holds(&steps[i]) {
			inRow = 0
			missed++
			continue
		}
		missed = 0
		inRow++
		if inRow >= ComparedSteps {
			first = i
			lasts = true
		}
	}
	return first, lasts
}

// addShardFinding puts a finding first among those of its severity.
func (p *Page) addShardFinding(f Finding) {
	at := 0
	for i := range p.Findings {
		other := &p.Findings[i]
		if other.Severity > f.Severity {
			at = i + 1
		}
		if f.Kind == KindHotShard && !f.Silenced && other.Until.IsZero() && classOf[other.Kind] == state.WaitRunQueue {
			other.advise(p.reader, advice.SpreadLoad.Then(other.Advice))
		}
	}
	p.Findings = slices.Insert(p.Findings, at, f)
}

// shardReport turns a difference into findings.
type shardReport struct {
	shardDifference
	engine state.Engine
	// name, sum, texts and causes are the copy's name, compared period, statement texts and own findings.
	name   string
	sum    *trend.Summary
	texts  map[string]string
	causes []Finding
	// delayed is true if its statements have been slower for long enough to rule out a burst.
	delayed bool
}

// figures describes the copy with one of its statements, and with its finding at an index unless that is negative.
func (r shardReport) figures(key uint64, cause int) wording.Shard {
	s := wording.Shard{
		Name: r.name, Shard: r.Shard, Rate: pairOf(r.shardRate(), r.Median.CallsPerSecond), Mean: r.common.means(),
		Time: pairOf(timePerCall(r.own), timePerCall(r.Median)), Waits: map[state.WaitClass]wording.Pair{},
	}
	for _, class := range state.WaitClasses() {
		s.Waits[class] = pairOf(waitPerCall(r.own, class), waitPerCall(r.Median, class))
	}

	for _, d := range r.sum.Digests {
		if digestKey(d.ID) == key && key != unreadKey {
			s.Digest = d.ID
			s.Text = r.texts[d.ID]
		}
	}
	if cause >= 0 {
		s.Cause = r.causes[cause].Title
	}
	return s
}

func pairOf(own, peers float32) wording.Pair {
	return wording.Pair{Own: float64(own), Peers: float64(peers)}
}

func (c comparedCalls) means() wording.Pair {
	calls := float64(max(1, c.calls))
	return wording.Pair{Own: c.busy.Seconds() / calls, Peers: c.expected.Seconds() / calls}
}

// slowFinding returns nil unless the copy is slow.
func (r shardReport) slowFinding() *Finding {
	cause := r.causeOfWait()
	// Without digests, a longer wait may only be that of other requests.
	if !r.slow() || isMostlyUnread(r.sum) && cause < 0 && !r.costlier() {
		return nil
	}

	s := r.figures(r.worstKey, cause)
	f := &Finding{Kind: KindShard, Severity: Warning, Digest: s.Digest, Charged: r.sum.Load(r.common.excess())}
	f.Title, f.Evidence = s.Slow(r.worst.means(), r.worstKey == unreadKey, r.sum.Length)
	switch {
	case cause >= 0:
		f.Cause = r.causes[cause].Cause
		f.Advice = r.causes[cause].Advice
		f.Next = r.causes[cause].Next
	case r.costlier():
		f.advise(advice.Reader{Engine: r.engine}, advice.ComparePlans)
	default:
		f.advise(advice.Reader{Engine: r.engine}, advice.ComparePeers)
	}
	return f
}

// causeOfWait returns the index of the copy's first finding that explains the added time, or -1.
func (r shardReport) causeOfWait() int {
	if r.costlier() {
		return -1 // its waits follow from the work
	}
	return slices.IndexFunc(r.causes, func(f Finding) bool {
		class := classOf[f.Kind]
		return f.Kind == KindNeighbor ||
			class != "" && (f.Severity >= Warning || r.accountsFor(threshold.AddedShare, class, state.WaitQueued))
	})
}

// hotFinding returns nil unless the shard is hot. It is a notice unless the calls make statements wait.
func (r shardReport) hotFinding() *Finding {
	if !r.hot() {
		return nil
	}

	harm := slices.IndexFunc(r.causes, func(f Finding) bool {
		return f.Severity >= Warning && slices.Contains(saturation, f.Kind)
	})
	key, rates := r.mostAddedCalls()
	s := r.figures(key, harm)
	delayed := r.delayed && !r.costlier()
	f := &Finding{Kind: KindHotShard, Severity: Warning, Digest: s.Digest}
	f.Title, f.Evidence = s.Hot(rates, r.CallShare, r.Peers+1, delayed)
	if harm < 0 && !delayed {
		f.Severity = Notice
		f.Advice = advice.WatchLatency
	}

	f.advise(advice.Reader{}, f.Advice.Then(advice.SpreadHotKey))
	return f
}

func (r shardReport) mostAddedCalls() (key uint64, most wording.Pair) {
	for i, k := range r.own.Digests {
		rates := pairOf(r.own.Calls[i]/r.own.Length, 0)
		if at, shared := slices.BinarySearch(r.Median.Digests, k); shared {
			rates.Peers = float64(r.Median.Calls[at] / r.Median.Length)
		}
		if rates.Own-rates.Peers > most.Own-most.Peers {
			key = k
			most = rates
		}
	}
	return key, most
}

func endsBefore(a, b *agentpb.Finding) bool {
	return a.GetUntil() != nil && a.Until.AsTime().Before(b.GetSince().AsTime())
}

// RaiseSlowShards makes a slow shard critical if another finding of the same instance is at that time. A comparison
// measures no harm, but it heads the verdict of the database.
func RaiseSlowShards(findings []*agentpb.Finding) {
	for _, slow := range findings {
		if slow.GetKind() != KindShard || slow.GetSeverity() != agentpb.HealthWarning {
			continue
		}

		harms := func(f *agentpb.Finding) bool {
			return f.GetSeverity() == agentpb.HealthCritical && !ComparesShards(f) && !endsBefore(f, slow) && !endsBefore(slow, f)
		}
		if slices.ContainsFunc(findings, harms) {
			slow.Severity = agentpb.HealthCritical
		}
	}
}

// JoinShardIncidents makes one incident of a slow shard and the finding of the same instance that causes it.
func JoinShardIncidents(all []*agentpb.Incident) []*agentpb.Incident {
	var findings []*agentpb.Finding
	for _, in := range all {
		findings = append(findings, in.GetFinding())
	}
	RaiseSlowShards(findings)

	return slices.DeleteFunc(slices.Clone(all), func(in *agentpb.Incident) bool {
		slow := in.GetFinding()
		if slow.GetKind() != KindShard || slow.GetCause() == nil {
			return false
		}
		for _, other := range all {
			f := other.GetFinding()
			if ComparesShards(f) || !proto.Equal(f.GetCause(), slow.Cause) || endsBefore(f, slow) || endsBefore(slow, f) {
				continue
			}
			if !slices.Contains(f.Effects, KindShard) {
				f.Title = wording.Causes(f.Title, slow.Title)
				f.Effects = append(f.Effects, KindShard)
			}
			return true
		}
		return false
	})
}
