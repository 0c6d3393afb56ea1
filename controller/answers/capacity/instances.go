package capacity

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// hoursForAdvice is profile.WholeWeek of the agent.
const hoursForAdvice = 160

// instance is a server, with what the sums over it need.
type instance struct {
	status *agentpb.Instance
	// pod is empty for a server outside Kubernetes.
	pod    *fit.Pod
	trend  trends.Shard
	cpu    demand
	memory demand
	// week is nil with less than a week of data.
	week *week
	row  query.InstanceCapacity
}

func (o *overview) newInstance(h *host, status *agentpb.Instance) *instance {
	profile := status.GetProfile()
	resources := status.GetResources()

	in := &instance{
		status: status,
		pod:    cmp.Or(o.cluster.Pod(status.GetNamespace(), status.GetPod()), &fit.Pod{}),
		trend:  o.trends.Of(status),
		week:   weekOf(status),
	}

	// A new profile has no hour yet.
	cpuPeak := profile.GetPeakMillicores()
	if profile.GetKnownHours() == 0 {
		cpuPeak = int64(1000 * status.GetLoad().GetCpuCores())
	}

	memoryPeak := max(profile.GetPeakMemoryBytes(), resources.GetMemoryInUseBytes())

	in.cpu = in.demandOf(cpuPeak, in.trend.CPU, (*agentpb.UsageDay).GetCpuMillicores, o.now)
	in.memory = in.demandOf(memoryPeak, in.trend.Memory, (*agentpb.UsageDay).GetMemoryBytes, o.now)

	in.row = query.InstanceCapacity{
		Namespace:          status.GetNamespace(),
		Pod:                cmp.Or(status.GetPod(), status.GetId()),
		Node:               h.node.Name,
		Load:               profile.GetLoadType(),
		CPU:                in.usage(in.pod.Requests.CPU, resources.GetCpuMillicores(), in.cpu, o.now),
		Memory:             in.usage(in.pod.Requests.Memory, resources.GetMemoryLimitBytes(), in.memory, o.now),
		MissingHours:       max(0, hoursForAdvice-int(profile.GetKnownHours())),
		AdvisedMillicores:  profile.GetAdvisedMillicores(),
		AdvisedMemoryBytes: profile.GetAdvisedMemoryBytes(),
	}

	visiblePartner := func(other *agentpb.Instance) bool {
		return other.GetId() == profile.GetPartner() && o.visible(other.GetNamespace())
	}

	if slices.ContainsFunc(h.status.GetInstances(), visiblePartner) {
		in.row.Partner = profile.GetPartner()
		in.row.PartnerShare = profile.GetComplement()
	}

	return in
}

// isReplica prefers the server's own word, because only some pods have a label for their role.
func (in *instance) isReplica() bool {
	return cmp.Or(inventory.LastReportedRole(in.status), in.status.GetConfigured().GetRole(), in.status.GetRole()) == state.RoleReplica
}

// demandOf gives an instance its share of the shard's trend, which is that of the busiest member.
func (in *instance) demandOf(peak int64, series trends.Series, valueOf func(*agentpb.UsageDay) int64, now time.Time) demand {
	d := demand{
		peak:  peak,
		level: float64(peak),
	}

	// Like any other pod, a server without a policy counts as constant.
	if in.status.GetPolicy() == "" {
		d.growth = forecast.Steady(0)
		return d
	}

	// Without a day of its own, a member counts as the busiest, unless it is a replica.
	share := 1.0

	days := in.status.GetProfile().GetDays()
	switch {
	case len(days) > 1: // the last one is today
		var own int64
		for _, row := range days {
			own = max(own, valueOf(row))
		}

		share = min(1, float64(own)/max(1, series.PeakSince(days[0].GetDay())))
	case in.isReplica():
		d.partial = true
		return d
	}

	growth := series.Growth()
	d.level = max(d.level, share*(series.Latest()+growth.Swing))
	d.growth = growth.Times(share)
	d.growth.Swing = 0
	d.observed = time.Duration(series.Days()) * day
	d.partial = !growth.Known

	return d
}

func (in *instance) usage(requested, limit int64, d demand, now time.Time) query.Usage {
	allocation := query.Usage{
		Capacity:  limit,
		Requested: requested,
		Limited:   limit,
	}

	usage := withDemand(allocation, d, now)
	if in.status.GetPolicy() == "" && usage.Outlook.State == query.OutlookNoTrend {
		usage.Outlook.State = query.OutlookNoPolicy
	}

	return usage
}
