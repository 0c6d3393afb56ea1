package loss

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

const (
	hoursPerWeek = 7 * 24
	// unlimited is larger than any node, and can be added up.
	unlimited = 1 << 50
)

// demand is what an instance needs at its peak.
type demand struct {
	fit.Amounts
	// hours has its CPU usage in each hour of the week, if that is known.
	hours []uint32
}

func (d demand) cpuAt(hour int) int64 {
	if len(d.hours) != hoursPerWeek {
		return d.CPU
	}
	return int64(d.hours[hour])
}

// measured returns the peak so far, which the real one may exceed.
func measured(in *agentpb.Instance) demand {
	d := demand{hours: in.GetWeeklyMillicores()}
	d.CPU = in.GetProfile().GetPeakMillicores()
	d.Memory = in.GetProfile().GetPeakMemoryBytes()
	return d
}

// possible returns the peak of a whole week, or else the limits, which it cannot exceed.
func possible(in *agentpb.Instance) demand {
	if in.GetProfile().GetKnownHours() >= hoursPerWeek {
		return measured(in)
	}
	return demand{Amounts: limitsOf(in)}
}

func limitsOf(in *agentpb.Instance) fit.Amounts {
	return fit.Amounts{
		CPU:    cmp.Or(in.GetResources().GetCpuMillicores(), unlimited),
		Memory: cmp.Or(in.GetResources().GetMemoryLimitBytes(), unlimited),
	}
}

// loads has what the agents report, by pod.
type loads struct {
	cluster   *fit.Cluster
	instances map[types.UID]*agentpb.Instance
}

func newLoads(snapshot *clusters.Snapshot) loads {
	l := loads{
		cluster:   snapshot.Cluster,
		instances: map[types.UID]*agentpb.Instance{},
	}
	for _, d := range snapshot.Databases {
		for _, in := range d.Instances {
			l.instances[types.UID(in.GetPodUid())] = in
		}
	}
	return l
}

// promotions maps each replica that may be promoted to the primary that it would replace.
func promotions(outcomes []outcome) map[types.UID]types.UID {
	promoted := map[types.UID]types.UID{}
	for _, o := range outcomes {
		for _, m := range o.successors {
			promoted[m.Pod.UID] = o.primary.Pod.UID
		}
	}
	return promoted
}

// check decides whether every successor can carry the primary's peak, because an operator does not choose by size.
func (l loads) check(o outcome, promoted map[types.UID]types.UID) query.FitAnswer {
	answer := query.FitAnswer{Verdict: query.Fits}
	for _, m := range o.successors {
		if l.instances[m.Pod.UID] == nil {
			answer.Verdict = query.FitUnknown
			answer.Reason = "no agent reports the limits of " + m.Pod.Name
			continue
		}

		lack := l.lack(m, promoted, measured)
		if lack != "" {
			answer.Verdict = query.DoesNotFit
			answer.Reason = lack
			return answer
		}
		if l.lack(m, promoted, possible) != "" {
			answer.Verdict = query.FitUnknown
			answer.Reason = m.Pod.Name + " has less reserved than the primary's limits, and its peak needs a week of measurements"
		}
	}
	return answer
}

// lack describes what a promoted replica lacks for its primary's demand, or returns "".
func (l loads) lack(m inventory.Member, promoted map[types.UID]types.UID, demandOf func(*agentpb.Instance) demand) string {
	peak := demandOf(l.instances[promoted[m.Pod.UID]])
	limits := limitsOf(l.instances[m.Pod.UID])
	switch {
	case peak.CPU > limits.CPU:
		return fmt.Sprintf("%s is limited to %s, and the peak is %s", m.Pod.Name, units.CPU(limits.CPU), units.CPU(peak.CPU))
	case peak.Memory > limits.Memory:
		return fmt.Sprintf("%s is limited to %s, and the peak is %s", m.Pod.Name, units.Memory(limits.Memory), units.Memory(peak.Memory))
	}

	pod := l.cluster.Pod(m.Pod.Namespace, m.Pod.Name)
	n := l.cluster.Node(m.Pod.Spec.NodeName)
	if pod == nil || n == nil {
		return ""
	}

	// What the pod requests is reserved for it. It shares the rest with the other pods of its node.
	total := l.nodePeak(n, promoted, demandOf)
	switch {
	case peak.CPU > pod.Requests.CPU && total.CPU > n.Allocatable.CPU:
		return fmt.Sprintf("the node of %s has too few CPUs for the peaks of its pods", m.Pod.Name)
	case peak.Memory > pod.Requests.Memory && total.Memory > n.Allocatable.Memory:
		return fmt.Sprintf("the node of %s has too little memory for the peaks of its pods", m.Pod.Name)
	}
	return ""
}

// nodePeak adds up the demands on a node after all promotions. Other pods than databases count with their requests.
func (l loads) nodePeak(n *fit.Node, promoted map[types.UID]types.UID, demandOf func(*agentpb.Instance) demand) fit.Amounts {
	var total fit.Amounts
	var hours [hoursPerWeek]int64
	for _, pod := range n.Pods {
		own := demand{Amounts: pod.Requests}
		in := l.instances[pod.UID]
		if in != nil {
			own = demandOf(in)
		}

		var inherited demand
		primary, isPromoted := promoted[pod.UID]
		if isPromoted {
			inherited = demandOf(l.instances[primary])
		}

		total.Memory += max(own.Memory, inherited.Memory)
		for hour := range hours {
			hours[hour] += max(own.cpuAt(hour), inherited.cpuAt(hour))
		}
	}
	total.CPU = slices.Max(hours[:])
	return total
}
