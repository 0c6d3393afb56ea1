package rpc

import (
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func autoscalePolicyOf(p *agentpb.AutoscalePolicy) state.AutoscalePolicy {
	return state.AutoscalePolicy{ShrinkAfter: p.GetShrinkAfter().AsDuration(), CacheFollows: p.GetCacheFollows()}
}

func autoscaleToPB(a *state.Autoscale) *agentpb.Autoscale {
	if a == nil {
		return nil
	}
	demand := func(d state.Demand) *agentpb.Demand {
		return &agentpb.Demand{Wanted: d.Wanted, Reason: string(d.Reason), Evidence: d.Evidence, Need: d.Need}
	}
	return &agentpb.Autoscale{
		Cpu: demand(a.CPU), Memory: demand(a.Memory), Volume: demand(a.Volume),
		VolumeBytes: a.VolumeBytes, VolumeFullAt: timeToPB(a.VolumeFullAt),
	}
}
