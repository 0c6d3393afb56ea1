package isolation

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// whyNoWeights explains why disk protection cannot work for a tenant, or returns "".
func (e *enforcer) whyNoWeights(t *tenant, users func() map[string][]string) string {
	for _, device := range e.node.Stack(t.in.DataDevice.String()) {
		dir := filepath.Join(e.Host.SysRoot(), "dev/block", device)
		if slices.Contains([]string{"raid4", "raid5", "raid6"}, strings.TrimSpace(readFile(dir, "md/level"))) {
			return "software RAID 4, 5 and 6 write stripes without the pod's cgroup, so weights miss them: use limits"
		}
		// Only blk-mq calls iocost (blk_mq_submit_bio in block/blk-mq.c).
		if _, err := os.Stat(dir + "/mq"); err != nil && slices.Contains(t.disks, device) {
			return "device " + device + " is bio-based, like NVMe multipath, so the kernel applies no weights: use limits"
		}
	}

	for _, disk := range t.disks {
		// A disk stays shared, because jobs come and go.
		t.sharesDisk = t.sharesDisk || slices.ContainsFunc(users()[disk], func(uid string) bool { return uid != t.uid })
	}
	if !t.sharesDisk {
		return "nothing else on the node uses its disk, so it is not limited to the pool's figures; " +
			"if volumes share a SAN, Ceph or cloud storage, set limits on the other databases"
	}
	return ""
}

// diskUsers returns the UIDs of the pods that have data or requests on each device, and "" for the node's own data.
func (e *enforcer) diskUsers() map[string][]string {
	users := map[string][]string{}
	add := func(uid, volume string) {
		for _, device := range e.node.Stack(volume) {
			users[device] = append(users[device], uid)
		}
	}
	for uid, in := range e.node.instances {
		add(uid, in.DataDevice.String())
	}

	for device := range e.Volumes.VolumeUsers(&state.Instance{}, state.Device{}) {
		add("", device.String())
	}

	usage := e.node.Usage(state.SharedDisk)
	for _, p := range e.node.pods {
		for m := range usage[p.UID] {
			if !p.System { // a CSI driver touches every volume
				add(p.UID, m.Device)
			}
		}
	}
	return users
}
