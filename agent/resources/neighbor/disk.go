package neighbor

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// A disk may have a queue from this average number of requests in flight, or from this utilization.
	queueDepth      = 2
	fullUtilization = 0.9
	// slowRequest counts as high latency on a disk that has never been seen without a queue.
	slowRequest = 2 * time.Millisecond
	// Latency is high from highFactor times its usual value. Without a queue, a change must reach changeFactor.
	highFactor   = 2
	changeFactor = 3
	// minRequests is the smallest number from which a mean is learned, and learnSteps how long that takes.
	minRequests = 5
	learnSteps  = 5
	// sleepersPerWait is how many sessions one delayed commit is assumed to keep asleep at most.
	sleepersPerWait = 6
)

// usual is a moving average that falls within seconds, but takes many minutes to rise.
type usual struct {
	value   float64
	samples int
}

func (u *usual) add(x float64) {
	const (
		fallSteps = 10
		riseSteps = 600
	)
	steps := min(u.samples+1, fallSteps)
	if u.known() && x > highFactor*u.value {
		steps = riseSteps
	} else if u.known() && x > u.value {
		steps = 3 * fallSteps
	}

	u.value = u.value + (x-u.value)/float64(steps)
	u.samples = u.samples + 1
}

func (u usual) known() bool { return u.samples >= learnSteps }

func (u usual) exceeded(x, factor float64) bool { return u.known() && x > factor*u.value }

// disk is one physical disk in the latest step.
type disk struct {
	counters DiskCounters
	// latency is in seconds per request, and load in the unit of Meter.cost.
	latency, depth, load  float64
	usualRead, usualWrite usual
	usual                 *usual
	queued, congested     bool
	// slowSteps counts the consecutive steps with high latency but no queue.
	slowSteps int
	// shares is nil until a victim needs it.
	shares shares
	// writeLoad is the part of load that writes. unchargedWrites is the part of that in the host's share.
	writeLoad, unchargedWrites float64
}

// hostIsProven reports whether the host's share consists mainly of requests that cannot be those of pods.
func (k *disk) hostIsProven() bool {
	return !k.counters.AnonymousWriteback || 2*k.unchargedWrites <= k.shares[Host]
}

func (k *disk) update(now DiskCounters, elapsed time.Duration) {
	was := k.counters
	seconds := elapsed.Seconds()
	read := now.Reads.minus(was.Reads)
	written := now.Writes.minus(was.Writes)
	k.counters = now
	k.shares = nil
	k.depth = (read.Seconds + written.Seconds) / seconds
	k.load = (read.cost() + written.cost()) / seconds
	k.writeLoad = written.cost() / seconds
	// Reads and writes differ too much for one mean, so the direction that takes more time stands for the disk.
	main := read

	k.usual = &k.usualRead
	if written.Seconds > read.Seconds {
		main = written
		k.usual = &k.usualWrite
	}

	k.latency = main.Seconds / max(main.Requests, 1)
	k.queued = k.depth >= queueDepth || (now.Busy-was.Busy).Seconds() >= fullUtilization*seconds
	high := k.usual.exceeded(k.latency, highFactor) || !k.usual.known() && k.latency >= slowRequest.Seconds()

	k.congested = k.queued && high
	if main.Requests < minRequests {
		return
	}

	k.slowSteps++
	if k.queued || !k.usual.exceeded(main.Seconds/main.cost(), changeFactor) { // large requests take longer
		k.slowSteps = 0
	}

	// What is learned from a queue could follow a neighbor that grows slowly.
	if !k.queued || !high && (!k.usual.known() || k.latency < k.usual.value) {
		// One outlier among the first samples must not hide every later queue.
		k.usual.add(k.latency)
		if k.usual.samples <= 2*learnSteps {
			k.usual.value = min(k.usual.value, changeFactor*k.latency)
		}
	}
}

func (k *disk) String() string {
	text := fmt.Sprintf("the disk takes %.1f ms per request", 1e3*k.latency)
	if k.usual.known() {
		text += fmt.Sprintf(", usually %.1f ms,", 1e3*k.usual.value)
	}
	return fmt.Sprintf("%s with %.1f in flight", text, k.depth)
}

func (d *Detector) readDisks(elapsed time.Duration) {
	known := d.disks
	d.disks = map[string]*disk{}
	for device, counters := range d.node.Disks() {
		d.disks[device] = known[device]
		if known[device] == nil {
			d.disks[device] = &disk{counters: counters}
		}

		d.disks[device].update(counters, elapsed)
	}
}

func diskSample(v state.Interval) sample {
	s := sampleOf(v)
	t := v.Waits()
	s.wait = t.Disk.Seconds()
	s.base = (t.Total() - t.Client - t.Asleep + t.Asleep/sleepersPerWait).Seconds()
	if !v.HasStatements && v.WaitsForDisk() {
		s.wait = v.IOStall.Seconds()
		s.base = (v.IOStall + v.CPU).Seconds()
	}
	return s
}

func (d *Detector) judgeDisk(v *victim) {
	p := d.pods[v.Pod]
	s := diskSample(p.Interval)
	k := d.slowestDisk(v)
	if k.congested && s.material(s.wait) {
		v.waited = d.now
	}
	if d.now.Sub(v.waited) < sampleFor {
		switch rates := d.ratesOf(state.SharedDisk); {
		case rates == nil || !k.congested || atOwnLimit(p, v.Resource, rates[p.UID]):
		case d.diskShares(v.device, rates).total() == k.shares[Host]:
			v.explain(d.now, state.CauseUnknown, k.String()+", but the kernel counts no requests of pods")
		default:
			s.behind = k.shares.scaled(s.wait)
			if !k.hostIsProven() {
				s.anonymous = s.behind[Host]
			}
		}
	}

	d.attribute(v, s, func(sum sample, percent float64) string {
		total := sum.behind.total()
		return fmt.Sprintf("%s, and this load is %.0f%% of its work (database %.0f%%, host %.0f%%)",
			k, percent, 100*sum.behind[v.Pod]/total, 100*sum.behind[Host]/total)
	})
	if d.now.Sub(v.waited) >= sampleFor && len(v.active) == 0 {
		v.judgeWithoutQueue(d.now, k)
	}
}

// judgeWithoutQueue learns the usual request, and distinguishes slower storage from more work per request.
func (v *victim) judgeWithoutQueue(now time.Time, k *disk) {
	sum := v.window.last(learnSteps).sum()
	if sum.calls < minRequests {
		return
	}

	switch read := sum.readBytes / sum.calls; {
	case !sum.material(sum.wait) || sum.wait < minWait.Seconds():
	case k.slowSteps >= learnSteps:
		v.explain(now, state.CauseSlowerStorage, k.String())
	case v.readBytes.exceeded(read, changeFactor):
		v.explain(now, state.CauseMoreReads,
			fmt.Sprintf("a request reads %s from disk, usually %s", formatBytes(read), formatBytes(v.readBytes.value)))
	}

	v.latency.add(sum.latency())
	v.readBytes.add(sum.readBytes / sum.calls)
}

// slowestDisk selects among the disks below the victim's volumes, and prefers a congested one.
func (d *Detector) slowestDisk(v *victim) *disk {
	worst := &disk{usual: &usual{}}
	for _, volume := range d.pods[v.Pod].Devices {
		for _, device := range d.node.Stack(volume) {
			k := d.disks[device]
			if k != nil && (k.congested && !worst.congested || k.congested == worst.congested && k.latency > worst.latency) {
				worst = k
				v.device = device
			}
		}
	}
	return worst
}

// diskShares divides the work of a disk. What the kernel charges to no pod counts for the host.
func (d *Detector) diskShares(device string, rates map[string]Usage) shares {
	k := d.disks[device]
	if k.shares == nil {
		k.shares = shares{}
		k.unchargedWrites = k.writeLoad
		for uid, usage := range rates {
			var read, written float64
			for m, rate := range usage {
				switch {
				case !slices.Contains(d.node.Stack(m.Device), device):
				case m.Writes():
					written = max(written, m.cost(rate))
				default:
					read = max(read, m.cost(rate))
				}
			}

			k.shares[uid] = read + written
			k.unchargedWrites -= written
		}
		k.shares[Host] = max(0, k.load-k.shares.total())
	}
	return k.shares
}
