package rpc

import (
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func durabilityToPB(d *state.Durability) *agentpb.Durability {
	if d == nil {
		return nil
	}

	out := &agentpb.Durability{
		Needed: int32(d.Needed), Rule: d.Rule, Listed: d.Listed, Acknowledges: d.Acknowledges,
		Log: d.Position.Log, Offset: d.Position.Offset,
	}
	for _, s := range d.Standbys {
		out.Standbys = append(out.Standbys, &agentpb.Standby{
			Name: s.Name, Host: s.Host, Port: uint32(s.Port),
			Acknowledges: s.Acknowledges, Confirmed: s.Confirmed, Behind: s.Behind,
		})
	}
	return out
}

func configuredToPB(c *state.Configured) *agentpb.Configured {
	if c == nil {
		return nil
	}
	out := &agentpb.Configured{Role: c.Role}
	if c.Needed != nil {
		out.Needed = new(int32(*c.Needed))
	}
	return out
}
