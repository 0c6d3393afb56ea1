package neighbor

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// RecoveryTime is how long a pod is neither victim nor neighbor after a fault or a change of its size.
const RecoveryTime = 30 * time.Second

// Observe sets the fields that come from the pod's instance.
func (p *Pod) Observe(in *state.InstanceStatus, now time.Time) {
	r := &in.Resources
	p.Database = true
	p.Devices = devicesInUse(in)
	p.AtMemoryLimit = r.MemoryLimitBytes > 0 && r.MemoryUsageBytes >= r.MemoryLimitBytes/10*9
	p.Interval = in.Interval
	p.Disturbed = now.Sub(in.Interval.LastDisturbed) < RecoveryTime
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
