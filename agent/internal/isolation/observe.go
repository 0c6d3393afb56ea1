package isolation

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/internal/neighbor"
	"github.com/mooring-dev/mooring/agent/state"
)

// recoveryTime is how long a pod is neither victim nor neighbor after a fault or a change of its size.
const recoveryTime = 30 * time.Second

func gradeOf(rules *state.IsolationRules, podUID string) state.Grade {
	return cmp.Or(rules.Grades[podUID], state.GradeNormal)
}

// observe converts a snapshot to the detector's input. The caller holds mu.
func (m *Manager) observe(
	snap *state.Snapshot, rules *state.IsolationRules, declared []state.Declared,
) map[string]*neighbor.Pod {
	node := m.capper.node
	node.refresh(snap)
	all := make(map[string]*neighbor.Pod, len(node.pods))
	for _, p := range node.pods {
		all[p.UID] = &neighbor.Pod{
			UID: p.UID, Namespace: p.Namespace, Name: p.Name, System: p.System, Grade: gradeOf(rules, p.UID),
			Workload: p.Controller,
		}
	}
	for i := range declared {
		if d, p := &declared[i], all[declared[i].PodUID]; p != nil {
			p.Database, p.Declared, p.Cluster, p.Limits = true, true, d.Cluster, d.Limits
			// Without a cluster label, the cluster is named after the policy, and another policy can select members.
			if d.Policy == d.Namespace+"/"+d.Cluster {
				p.Cluster = ""
			}
		}
	}
	for uid, in := range node.instances {
		if p := all[uid]; p != nil {
			describe(p, in)
			p.Disturbed = snap.Time.Sub(in.Interval.LastDisturbed) < recoveryTime
		}
	}
	return all
}

func describe(p *neighbor.Pod, in *state.InstanceStatus) {
	r := &in.Resources
	p.Database, p.Devices = true, devicesInUse(in)
	p.AtMemoryLimit = r.MemoryLimitBytes > 0 && r.MemoryUsageBytes >= r.MemoryLimitBytes/10*9
	p.Interval = in.Interval
	var total state.Peer
	for _, peer := range in.PeerTraffic.Peers {
		total.RoundTripSum += peer.RoundTripSum
		total.Samples += peer.Samples
	}
	p.RoundTrip = total.RoundTrip()
}

// devicesInUse returns the data volume, and the devices with recent requests, such as a volume for the log.
func devicesInUse(in *state.InstanceStatus) []string {
	devices := []string{in.DataDevice.String()}
	if in.Usage == nil || in.Usage.Group == nil || in.UsageBefore == nil || in.UsageBefore.Group == nil {
		return devices
	}
	for _, disk := range in.Usage.Group.Disks {
		if !slices.Contains(in.UsageBefore.Group.Disks, disk) {
			devices = append(devices, disk.Device)
		}
	}
	return devices
}
