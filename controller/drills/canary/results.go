package canary

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxUnknownWrites is the API's limit for the list of unknown writes.
const maxUnknownWrites = 32

// summarize writes the results to status. present reports, by write number, which writes the primary
// has. It is nil if the writes could not be read back. The writer and the observer must have stopped.
func summarize(status *v1alpha1.CanaryStatus, l *ledger, h *history, fault injection, present []bool) {
	outages, blind := l.outages(l.attempts, minStall)
	outages, from := since(outages, fault.start)
	if i := slices.IndexFunc(blind, func(pause span) bool { return pause.end > fault.start }); i >= 0 {
		addNote(status, "downtime is unknown, because the canary itself did not run for %s: check its node and CPU",
			blind[i].length().Round(interval))
	} else {
		status.Downtime = l.downtime(outages)
		failedLogins, _ := l.outages(l.logins, math.MaxInt64) // a slow login is not a failure
		failedLogins, _ = since(failedLogins, fault.start)
		if slices.ContainsFunc(l.logins, func(a attempt) bool { return a.outcome == acknowledged && a.done <= fault.start }) {
			status.ConnectDowntime = l.downtime(failedLogins)
		} else {
			addNote(status, "connect downtime is unknown, because no test login succeeded before the fault")
		}
	}

	l.countWrites(status, from, present)
	if status.LostCommits != nil {
		// Rounded up, so that it never reads as zero.
		gap := l.blindSpot(fault.span, outages).Truncate(time.Millisecond) + time.Millisecond
		status.LostCommits.BlindSpot = &metav1.Duration{Duration: gap}
	}

	status.Latency = l.latency(from, fault.span)
	if !h.multiPrimary {
		status.SplitBrain = h.splitBrain(l, fault)
		if status.SplitBrain == nil {
			addNote(status, "split brain is unknown, because no instance accepted a direct write: "+
				"allow the canary to connect to the pods")
		}
	}
	status.Timeline = timeline(l, h, fault, outages)
}

// since drops the outages that ended before the fault, and returns the end of the last of them. They have another
// cause, such as another experiment's failover, so everything before that time is ignored.
func since(outages []outage, fault time.Duration) (later []outage, from time.Duration) {
	for len(outages) > 0 && outages[0].end <= fault {
		from = outages[0].end
		outages = outages[1:]
	}
	return outages, from
}

func (l *ledger) time(offset time.Duration) metav1.MicroTime {
	return *kube.MicroTime(l.start.Add(offset))
}

func (l *ledger) period(s span) v1alpha1.Period {
	return v1alpha1.Period{Start: l.time(s.start), End: l.time(s.end)}
}

func (l *ledger) downtime(outages []outage) *v1alpha1.WriteDowntime {
	d := &v1alpha1.WriteDowntime{}
	for _, o := range outages {
		d.Total.Duration += o.length() - o.paused
		d.Ongoing = o.ongoing
	}

	d.Total.Duration = d.Total.Round(time.Millisecond)
	longest := slices.SortedStableFunc(slices.Values(outages), longestFirst)[:min(len(outages), maxPeriods)]
	slices.SortFunc(longest, func(a, b outage) int { return cmp.Compare(a.start, b.start) })
	for _, o := range longest {
		d.Periods = append(d.Periods, l.period(o.span))
	}
	return d
}

func (l *ledger) countWrites(status *v1alpha1.CanaryStatus, from time.Duration, present []bool) {
	unknown := &v1alpha1.UnknownWrites{}
	var lost []time.Duration
	for i, a := range l.attempts {
		number := int64(i + 1)
		switch {
		case a.outcome == acknowledged && a.done >= from:
			status.Acknowledged++
			if present != nil && !present[number] {
				lost = append(lost, a.done)
			}
		case a.outcome == unanswered && a.sent >= from:
			unknown.Count++
			if unknown.Count > maxUnknownWrites {
				continue
			}

			w := v1alpha1.UnknownWrite{Number: number, SentAt: l.time(a.sent)}
			if present != nil {
				w.Committed = new(present[number])
			}
			unknown.Writes = append(unknown.Writes, w)
		}
	}
	status.UnknownWrites = unknown
	if present != nil {
		status.LostCommits = &v1alpha1.LostCommits{Count: int64(len(lost))}
	}
	if len(lost) > 0 {
		status.LostCommits.Window = new(l.period(span{slices.Min(lost), slices.Max(lost)}))
	}
}

// latency summarizes the commit latency before, during and after the fault. A commit that overlaps the
// fault at all counts as during.
func (l *ledger) latency(from time.Duration, fault span) *v1alpha1.WriteLatency {
	var before, during, after []time.Duration
	for _, a := range l.attempts {
		took := span{a.sent + a.overhead, a.done}
		// Find the first pause that ends after the write was sent. The pauses are sorted, so checking
		// that one is enough.
		i, _ := slices.BinarySearchFunc(l.pauses, a.sent+1, func(p span, t time.Duration) int { return cmp.Compare(p.end, t) })
		switch {
		case a.outcome != acknowledged, a.done < from, i < len(l.pauses) && l.pauses[i].overlap(took) > 0:
		case a.done < fault.start:
			before = append(before, took.length())
		case a.sent <= fault.end:
			during = append(during, took.length())
		default:
			after = append(after, took.length())
		}
	}
	return &v1alpha1.WriteLatency{Before: percentiles(before), During: percentiles(during), After: percentiles(after)}
}

func percentiles(all []time.Duration) *v1alpha1.LatencySummary {
	if len(all) == 0 {
		return nil
	}
	slices.Sort(all)
	rank := func(percent int) metav1.Duration {
		return metav1.Duration{Duration: all[(len(all)*percent+99)/100-1].Round(time.Microsecond)}
	}
	return &v1alpha1.LatencySummary{Commits: int64(len(all)), P50: rank(50), P99: rank(99), Max: rank(100)}
}

// splitBrain returns the periods in which several instances accepted writes. It returns nil if no
// instance ever accepted a direct write.
func (h *history) splitBrain(l *ledger, fault injection) *v1alpha1.SplitBrain {
	if !slices.ContainsFunc(h.events, func(e event) bool { return e.kind == becameWritable }) {
		return nil
	}

	result := &v1alpha1.SplitBrain{}
	for _, s := range h.splits {
		if s.end > fault.start {
			result.Periods = append(result.Periods, v1alpha1.SplitBrainPeriod{Period: l.period(s.span), Pods: s.pods})
		}
	}

	for pod, misses := range h.misses {
		if slices.ContainsFunc(misses, func(m miss) bool { return fault.couldHide(pod, m) }) {
			result.Unobserved = append(result.Unobserved, pod)
		}
	}

	slices.Sort(result.Unobserved)
	result.Unobserved = result.Unobserved[:min(len(result.Unobserved), maxInstances)]
	return result
}

// couldHide reports whether an instance could have accepted writes from other clients during a miss.
func (f injection) couldHide(pod string, m miss) bool {
	targeted := slices.Contains(f.targets, pod)
	switch {
	case m.end <= f.start:
		return false
	case slices.Contains(f.blocked, pod):
		return true
	case m.refused:
		// The server is down, unless the fault itself refused the connections.
		return m.start < f.end && (f.kind == "node-isolate" || targeted && strings.HasPrefix(f.kind, "net-"))
	}

	frozen := targeted && f.kind == "freeze" && m.start > f.start && m.end < f.end+maxSilence
	return !frozen
}
