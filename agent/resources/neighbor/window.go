package neighbor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// windowSamples is how many steps are judged together. minBadSamples of them must be bad, in any order.
	windowSamples = 20
	minBadSamples = 3
	// minWait is about 15 samples of a run queue.
	minWait = 150 * time.Millisecond
	// A workload counts if it has majorPart of the largest share, and its pod if it has minShare of the wait.
	majorPart = 1.0 / 3
	minShare  = 0.02
	// sampledShare of a CPU wait can count beside any larger share, because it is measured, not inferred from usage.
	sampledShare = 0.15
	// jointShare is how much of the wait the named pods must have together. It must be leadOverHost times the host's.
	jointShare   = 0.45
	leadOverHost = 1.25
)

// shares divides a quantity by pod UID, with Host for the rest.
type shares map[string]float64

func (s shares) total() (sum float64) {
	for _, n := range s {
		sum += n
	}
	return sum
}

// scaled returns the same proportions with another total.
func (s shares) scaled(total float64) shares {
	out := shares{}
	sum := s.total()
	for uid, n := range s {
		if n > 0 && total > 0 {
			out[uid] = n * total / sum
		}
	}
	return out
}

// sample is one step of one database and resource, or the sum of several. Times are in seconds.
type sample struct {
	length, calls, readBytes float64
	// spent is the total time of the requests, and base is the time with which a wait is compared.
	spent, base, wait float64
	// behind divides the wait. It is empty without contention.
	behind shares
	// anonymous is the part of the host's share that can also be the buffered writes of pods.
	anonymous float64
	// bad is true if the wait behind other pods is material.
	bad bool
}

func sampleOf(v state.Interval) sample {
	return sample{
		length: v.Length.Seconds(), calls: float64(v.Calls), readBytes: float64(v.Time.DiskReadBytes),
		spent: v.Active().Total().Seconds(),
	}
}

func (s sample) latency() float64 { return s.spent / max(s.calls, 1) }

func (s sample) material(wait float64) bool { return wait > 0 && wait >= state.ContendedAbove*s.base }

// window holds the latest samples, oldest first.
type window []sample

func (w window) last(n int) window { return w[max(0, len(w)-n):] }

func (w window) sum() sample {
	sum := sample{behind: shares{}}
	for _, s := range w {
		sum.length += s.length
		sum.calls += s.calls
		sum.readBytes += s.readBytes
		sum.spent += s.spent
		sum.base += s.base
		sum.wait += s.wait
		sum.anonymous += s.anonymous
		for uid, wait := range s.behind {
			sum.behind[uid] += wait
		}
	}
	return sum
}

func (w window) countBad() (n int) {
	for _, s := range w {
		if s.bad {
			n++
		}
	}
	return n
}

// episode omits the samples before the first bad one.
func (w window) episode() window {
	return w[max(0, slices.IndexFunc(w, func(s sample) bool { return s.bad })):]
}

// workloadOf keeps the victim apart from the other pods of its workload.
func (d *Detector) workloadOf(v *victim, uid string) string {
	if p := d.pods[uid]; p != nil && uid != v.Pod {
		return cmp.Or(p.Workload, uid)
	}
	return uid
}

// major returns the other pods with a large share, and its sum. The pods of one workload count together.
func (d *Detector) major(v *victim, s shares) (uids []string, sum float64) {
	workload := func(uid string) string { return d.workloadOf(v, uid) }
	workloads := shares{}
	top := 0.0
	total := s.total()
	for uid, n := range s {
		workloads[workload(uid)] += n
		top = max(top, workloads[workload(uid)])
	}
	large := majorPart * top
	if v.Resource == state.SharedCPU {
		large = min(large, sampledShare*total)
	}
	for uid, n := range s {
		p := d.pods[uid]
		if p != nil && uid != v.Pod && !p.Disturbed && n > minShare*total && workloads[workload(uid)] >= large {
			uids = append(uids, uid)
		}
	}

	if v.Resource == state.SharedCPU {
		uids = d.withoutLight(v, uids, func(uid string) bool { return workloads[workload(uid)] >= jointShare*total })
		if top < jointShare*total && !d.busyTogether(v, uids, s) {
			return nil, 0
		}
	}

	for _, uid := range uids {
		sum += s[uid]
	}
	if sum < max(jointShare*total, leadOverHost*s[Host]) {
		return nil, 0
	}
	slices.SortFunc(uids, func(a, b string) int { return cmp.Or(cmp.Compare(s[b], s[a]), cmp.Compare(a, b)) })
	return uids, sum
}

// attribute adds a sample, and then reports whom the victim waits behind. describe takes one share in percent.
func (d *Detector) attribute(v *victim, s sample, describe func(sum sample, percent float64) string) {
	if slices.ContainsFunc(v.active, func(f *finding) bool { return d.pods[f.uid] == nil }) {
		v.window = nil // the share of a deleted neighbor would hide the next one
	}
	s.bad = s.material(s.behind.total() - s.behind[v.Pod] - s.behind[Host])

	v.window = append(v.window.last(windowSamples-1), s)
	if len(s.behind) == 0 {
		return
	}

	sum := v.window.episode().sum()
	total := sum.behind.total()
	if total < minWait.Seconds() {
		return
	}
	for uid, kind := range map[string]state.WaitCauseKind{Host: state.CauseHost, v.Pod: state.CauseOwnLoad} {
		wait := sum.behind[uid]
		switch {
		case !sum.material(wait) || wait < majorPart*total:
		case uid == Host && 2*sum.anonymous > wait:
			v.explain(d.now, state.CauseUnknown, fmt.Sprintf("%.0f%% of the disk's work is charged to no pod, and is mostly "+
				"writes; cgroup v1 does not show whether buffered writes come from this database, another pod or the host", 100*wait/total))
		default:
			v.explain(d.now, kind, describe(sum, 100*wait/total))
		}
	}
	uids, wait := d.major(v, sum.behind)
	if !s.bad || v.window.countBad() < minBadSamples || !sum.material(wait) {
		return
	}
	lately := v.window.last(minBadSamples).sum().behind.scaled(total)
	for _, uid := range uids {
		if lately[uid] >= majorPart*sum.behind[uid] { // otherwise it has stopped
			d.accuse(v, uid, describe(sum, 100*sum.behind[uid]/total))
		}
	}
}
