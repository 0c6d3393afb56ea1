package monitor

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// nearlyFullPercent is the use of a map from which doctor reports it.
const nearlyFullPercent = 80

// SetSize sizes the probe for a number of instances or, with 0, for the machine. limit is the agent's memory limit
// in bytes, or 0. Call it before Open and NewRecords.
func (pr *Probe) SetSize(instances int, limit int64) error {
	pr.capacity = probe.CapacityFor(limit)
	if instances == 0 {
		return nil
	}
	pr.capacity.Instances = instances
	if need := pr.capacity.Bytes(); limit > 0 && need > limit/3*2 {
		return fmt.Errorf("--node-size %d needs %s for BPF maps, more than two thirds of the agent's memory limit of %s: raise the limit or lower the size",
			instances, units.Memory(need), units.Memory(limit))
	}
	return nil
}

// capacityCheck tells doctor whether the probe has room. The detail is a metric label, so it has no changing number.
func capacityCheck(c probe.Capacity, maps map[string]probe.Fill) state.Capability {
	var full []string
	for _, m := range [][2]string{
		{"connections", "connections"}, {"prepared", "prepared statements"}, {"pids", "processes"}, {"errors", "error codes"},
	} {
		if f := maps[m[0]]; 100*f.Entries > nearlyFullPercent*f.Capacity {
			full = append(full, m[1])
		}
	}

	detail := fmt.Sprintf("node size %d, for %d connections", c.Instances, c.Connections())
	if len(full) > 0 {
		detail = fmt.Sprintf("more than %d%% of the room for %s is in use: raise --node-size above %d, and the agent's memory limit with it",
			nearlyFullPercent, strings.Join(full, " and "), c.Instances)
	}
	return state.Capability{Name: "probe-capacity", OK: len(full) == 0, Detail: detail}
}
