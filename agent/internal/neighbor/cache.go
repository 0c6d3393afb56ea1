package neighbor

import (
	"fmt"
	"time"
)

const (
	// memoryInterval is how often the memory of all pods is read, and peakFor how long a larger cache is remembered.
	memoryInterval, peakFor = 15 * time.Second, 10 * time.Minute
	// A loss of page cache counts from minLostBytes and minLostShare.
	minLostBytes, minLostShare = 16 << 20, 0.2
)

// judgeCache suspects the pods whose memory of any kind has grown since the victim's page cache was largest.
func (d *Detector) judgeCache(v *victim) {
	if d.now.Sub(d.memoryRead) >= memoryInterval {
		d.memory, d.memoryRead = d.node.Memory(), d.now
	}
	p := d.pods[v.Pod]
	now, known := d.memory.Cached[v.Pod]
	before := v.peak.Cached[v.Pod]
	if !known || now >= before || p.AtMemoryLimit || len(v.active) == 0 && d.now.Sub(v.peaked) > peakFor {
		v.peak, v.peaked = d.memory, d.now
		return
	}
	lost, s := before-now, diskSample(p.Interval)
	deleted := d.memory.HasReclaimed && d.memory.Reclaimed-v.peak.Reclaimed < lost/2
	if lost < max(minLostBytes, minLostShare*before) || deleted || !s.material(s.wait) || s.readBytes == 0 && !p.Interval.Estimated() {
		return
	}
	grown := shares{}
	for uid, used := range d.memory.Used {
		grown[uid] = max(0, used-v.peak.Used[uid])
	}
	grown[v.Pod] = max(0, d.memory.Used[v.Pod]-v.peak.Used[v.Pod]+lost) // its own heap
	grown[Host] = max(0, lost-grown.total())
	uids, _ := d.major(v.Pod, grown)
	for _, uid := range uids {
		d.accuse(v, uid, fmt.Sprintf("the database waits for the disk, and its page cache shrank from %s to %s while the "+
			"neighbor's memory grew by %s", formatBytes(before), formatBytes(now), formatBytes(grown[uid])))
	}
}
