package canary

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// timeline returns the failover steps that the canary observed. The caller passes only the outages that
// ended after the fault started.
func timeline(l *ledger, h *history, fault injection, outages []outage) (steps []v1alpha1.FailoverEvent) {
	add := func(step v1alpha1.FailoverStep, at time.Duration, pod, evidence string) {
		steps = append(steps, v1alpha1.FailoverEvent{Step: step, Time: l.time(at), Pod: pod, Evidence: evidence})
	}
	first := func(after time.Duration, match func(event) bool) (event, bool) {
		for _, e := range h.events {
			if e.at > after && match(e) {
				return e, true
			}
		}
		return event{}, false
	}
	add(v1alpha1.StepFault, fault.start, "", "the experiment reported the start of the fault")

	old := ""
	for _, e := range h.events {
		if e.kind == becameWritable && e.at <= fault.start && !h.multiPrimary {
			old = e.pod
		}
	}
	promotion, promoted := first(fault.start, func(e event) bool {
		return e.kind == becameWritable && old != "" && e.pod != old
	})
	if !promoted && len(outages) == 0 && !h.multiPrimary {
		return steps
	}

	// firstWrite stays zero if writes never resumed.
	var firstWrite time.Duration
	lostAt := promotion.at
	if len(outages) > 0 {
		longest := slices.MinFunc(outages, longestFirst)
		if !longest.ongoing {
			firstWrite = longest.end
		}
		lostAt = longest.start
	}
	if promoted {
		evidence := "the instance accepted a direct write"
		if served := l.serving[promotion.detail].start; served > fault.start && served < promotion.at {
			promotion.at = served
			evidence = "the instance accepted a write through the Service"
		}
		add(v1alpha1.StepPromotion, promotion.at, promotion.pod, evidence)
		lostAt = promotion.at
	}
	if firstWrite != 0 {
		add(v1alpha1.StepFirstWrite, firstWrite, "", "a write through the Service was acknowledged")
	}

	detection, detected := first(fault.start, func(e event) bool {
		return old != "" && (e.kind == markedDown && e.pod == old || e.kind == markedPrimary && e.pod != old ||
			e.kind == reportedDown)
	})
	// Ignore an event after the failover, because it does not show when the primary's failure was
	// detected.
	if detected && (promoted && detection.at <= promotion.at || !promoted && (firstWrite == 0 || detection.at < firstWrite)) {
		add(v1alpha1.StepDetection, detection.at, cmp.Or(detection.pod, old), detection.detail)
	}
	if h.multiPrimary && len(fault.targets) == 1 {
		old = fault.targets[0] // every member is a primary
	}
	rejoin, rejoined := first(max(lostAt, fault.start), func(e event) bool {
		return e.pod == old && (e.kind == caughtUpAsReplica || e.kind == caughtUpAsPrimary && !promoted)
	})
	if rejoined {
		evidence := "the instance had current data as a replica"
		if h.multiPrimary {
			evidence = "the instance had current data again"
		} else if rejoin.kind == caughtUpAsPrimary {
			evidence = "the instance had current data and was still the primary"
		}
		add(v1alpha1.StepRejoined, rejoin.at, old, evidence)
	}
	slices.SortStableFunc(steps, func(a, b v1alpha1.FailoverEvent) int { return a.Time.Compare(b.Time.Time) })
	return steps
}
