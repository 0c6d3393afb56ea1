package diagnosis

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/policy"
)

// minDowntime is more than the steps of a running server can lack at the edge of a period.
const minDowntime = 2 * compareInterval

// uptime is a step in which an agent saw a server.
type uptime struct {
	start, end time.Time
	node       string
	// restarted is true if the server is not that of the previous step.
	restarted bool
}

// addDowntime adds a step without calls for each gap in which the member did not run. Averaging over the rest would
// overstate the sums. A gap in which it ran without being measured stays unknown.
func (m *measured) addDowntime(from, to time.Time, outages []outage) {
	if len(m.steps) == 0 && (m.err != nil || len(m.uptimes) > 0) {
		return // its calls are unknown
	}
	slices.SortFunc(m.uptimes, func(a, b uptime) int { return a.start.Compare(b.start) })

	before := uptime{end: from}
	for _, after := range append(m.uptimes, uptime{start: to}) {
		if length := after.start.Sub(before.end); length >= minDowntime && m.wasDown(before, after, outages) {
			m.steps = append(m.steps, timedStep{start: before.end, end: after.start})
			m.seconds += length.Seconds()
		}
		before = after
	}
}

// wasDown judges the gap between two steps. One without a node is an edge of the period.
func (m *measured) wasDown(before, after uptime, outages []outage) bool {
	failed := slices.ContainsFunc(outages, func(o outage) bool {
		overlaps := o.Since.Time.Before(after.start) && (o.Until == nil || o.Until.After(before.end))
		return overlaps && o.Kind == policy.KindMemberDown && o.Pod == m.Pod.Name && o.State != v1alpha1.MemberCutOff
	})
	switch {
	case len(m.gaps) > 0: // another node has a part of its history
		return false
	case failed, after.restarted:
		return true
	case before.node != "" && after.node != "":
		return before.node != after.node
	case m.Instance == nil && !m.State.Lost && after.node == "":
		return true
	}
	return startedAfter(m.Pod, before.end)
}

// startedAfter reports whether a pod, or one of its running containers, is younger than t.
func startedAfter(pod *corev1.Pod, t time.Time) bool {
	return pod.CreationTimestamp.After(t) || slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil && c.State.Running.StartedAt.After(t)
	})
}
