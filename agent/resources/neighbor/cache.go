package neighbor

import (
	"fmt"
	"time"
)

const (
	// memoryInterval is how often the memory of all pods is read, and peakFor how long a larger cache is remembered.
	memoryInterval = 10 * time.Second
	peakFor        = 10 * time.Minute
	// A loss of page cache counts from minLostBytes and minLostShare.
	minLostBytes = 16 << 20
	minLostShare = 0.2
	// minRefaultedShare of the loss must have been read again.
	minRefaultedShare = 0.01
)

// judgeCache suspects the pods whose memory of any kind has grown since the victim's page cache was largest.
func (d *Detector) judgeCache(v *victim) {
	if d.now.Sub(d.memoryRead) >= memoryInterval {
		d.memory = d.node.Memory()
		d.memoryRead = d.now
	}

	p := d.pods[v.Pod]
	now, known := d.memory.Cached[v.Pod]
	before := v.peak.Cached[v.Pod]
	if !known || now >= before || p.AtMemoryLimit || len(v.active) == 0 && d.now.Sub(v.peaked) > peakFor {
		v.peak = d.memory
		v.peaked = d.now
		return
	}

	lost := before - now
	s := diskSample(p.Interval)
	waits := s.material(s.wait) && (s.readBytes > 0 || p.Interval.Estimated())
	if lost < max(minLostBytes, minLostShare*before) || !waits || !d.missesPages(v, lost) {
		return
	}

	// The growth must explain what all pods have lost. Otherwise, the memory went to the host or is free.
	grown := shares{}
	freed := lost
	for uid, used := range d.memory.Used {
		change := used - v.peak.Used[uid]
		if uid == v.Pod {
			change += lost // its own heap
		}
		grown[uid] = max(0, change)
		freed = freed + max(0, -change)
	}

	grown[Host] = max(0, freed-grown.total())
	uids, _ := d.major(v, grown)
	for _, uid := range uids {
		d.accuse(v, uid, fmt.Sprintf("the database waits for the disk, and its page cache shrank from %s to %s while the "+
			"neighbor's memory grew by %s", formatBytes(before), formatBytes(now), formatBytes(grown[uid])))
	}
}

// missesPages reports whether the lost pages were evicted and are still needed, unlike those of a dropped table.
// The node's count is weak evidence, because any pod at its own limit raises it.
func (d *Detector) missesPages(v *victim, lost float64) bool {
	refaulted, known := d.memory.Refaulted[v.Pod]
	return (!known || refaulted-v.peak.Refaulted[v.Pod] >= minRefaultedShare*lost) &&
		(!d.memory.HasReclaimed || d.memory.Reclaimed-v.peak.Reclaimed >= lost/2)
}
