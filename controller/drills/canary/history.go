package canary

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// maxSilence is how long an instance can take to answer before its state is unknown.
	maxSilence = 3 * time.Second
	maxEvents  = 4096
	// maxPeriods is the API's limit for each list of periods.
	maxPeriods = 16
)

type eventKind int

const (
	becameWritable eventKind = iota
	// caughtUpAsPrimary and caughtUpAsReplica mean that an instance has current data again.
	caughtUpAsPrimary
	caughtUpAsReplica
	// markedDown and markedPrimary are changes of a pod's readiness or role label.
	markedDown
	markedPrimary
	// reportedDown means that a Sentinel considers the primary to be down. It names no pod.
	reportedDown
)

type event struct {
	kind eventKind
	at   time.Duration
	pod  string
	// detail is the server's identity for becameWritable. For a pod event, it describes what changed.
	detail string
}

// instanceState is the last known state of one instance.
type instanceState struct {
	probed            bool
	answered          time.Duration
	err               error
	writable, current bool
	// down means that the last probe found no server that could accept writes.
	down bool
	// accepting is the period in which the instance certainly accepted writes. It starts when the first
	// of a series of successful writes was acknowledged, and ends when the last was sent. After a single
	// write, its end is therefore before its start.
	accepting span
}

// A miss is a period in which the state of an instance was unknown while another accepted writes.
type miss struct {
	span
	// refused means that the instance refused connections. Otherwise it did not answer, or rejected the login.
	refused bool
}

type splitBrain struct {
	span
	pods []string
}

// A history records what the observer saw on the instances. It is safe for concurrent use.
type history struct {
	mu        sync.Mutex
	instances map[string]*instanceState
	events    []event
	splits    []splitBrain
	// misses has the periods in which each instance could have been a second primary.
	misses       map[string][]miss
	multiPrimary bool
}

func newHistory() *history {
	return &history{instances: map[string]*instanceState{}, misses: map[string][]miss{}}
}

func (h *history) add(pod string, now time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.instances[pod] = &instanceState{answered: now}
}

func (h *history) remove(pod string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.instances, pod)
}

func (h *history) record(e event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.append(e)
}

func (h *history) append(e event) {
	if len(h.events) < maxEvents {
		h.events = append(h.events, e)
	}
}

// failed records a probe without a result.
func (h *history) failed(pod string, now time.Duration, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.instances[pod]
	s.probed = true
	s.err = err
	s.writable = false
	s.current = false

	s.down = errors.Is(err, errNotServing) || errors.Is(err, syscall.ECONNREFUSED)
	if s.down {
		s.answered = now
	}
}

func (h *history) isDown(pod string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.instances[pod]
	return s != nil && s.down
}

// skipped records that an instance is not probed.
func (h *history) skipped(pod string, now time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addMiss(pod, now, false)
}

func (h *history) addMiss(pod string, now time.Duration, refused bool) {
	all := h.misses[pod]
	if n := len(all); n > 0 && all[n-1].refused == refused && now-all[n-1].end < maxSilence {
		all[n-1].end = now
	} else {
		h.misses[pod] = append(all, miss{span{now, now}, refused})
	}
}

// answered records a successful probe that ran during took. watermark is the result of ledger.watermark
// at the start of the probe.
func (h *history) answered(pod, server string, took span, r probeResult, watermark int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.instances[pod]
	h.multiPrimary = h.multiPrimary || r.multiPrimary
	unbroken := s.writable == r.writable && took.end-s.answered < maxSilence
	s.probed = true
	s.err = nil
	s.answered = took.end
	s.writable = r.writable
	s.down = false
	if r.replicaFor > 0 {
		h.misses[pod] = slices.DeleteFunc(h.misses[pod], func(m miss) bool { return m.start > took.end-r.replicaFor })
	}

	wasCurrent := s.current && unbroken
	s.current = wasCurrent
	if watermark != 0 {
		s.current = r.latest >= watermark
	}
	if s.current && !wasCurrent {
		kind := caughtUpAsReplica
		if r.writable {
			kind = caughtUpAsPrimary
		}
		h.append(event{kind: kind, at: took.end, pod: pod})
	}
	if !r.writable {
		return
	}
	if !unbroken {
		s.accepting.start = took.end
		h.append(event{becameWritable, took.end, pod, server})
	}
	s.accepting.end = took.start
	for name, other := range h.instances {
		if name == pod {
			continue
		}
		if silent := took.end-other.answered >= maxSilence; silent || errors.Is(other.err, syscall.ECONNREFUSED) {
			h.addMiss(name, took.end, !silent)
		}
		// If the periods overlap, one instance accepted a write between two writes that the other
		// accepted. That cannot happen in a clean failover.
		if a, b := s.accepting, other.accepting; a.start < b.end && b.start < a.end {
			from := max(a.start, b.start)
			to := min(a.end, b.end)
			h.addSplit(span{min(from, to), max(from, to)}, pod, name)
		}
	}
}

func (h *history) addSplit(s span, pods ...string) {
	if n := len(h.splits); n == 0 || s.start > h.splits[n-1].end && n < maxPeriods {
		h.splits = append(h.splits, splitBrain{span: s})
	}
	last := &h.splits[len(h.splits)-1]
	last.end = max(last.end, s.end)
	last.pods = slices.Compact(slices.Sorted(slices.Values(append(last.pods, pods...))))
}

// overview is the state of all instances at one time.
type overview struct {
	writable, current       []string
	allProbed, multiPrimary bool
	// undecided is true if there was a split brain, and an instance does not answer.
	undecided bool
	// errs has the error of each instance whose last probe failed.
	errs map[string]error
}

func (h *history) overview(now time.Duration) overview {
	h.mu.Lock()
	defer h.mu.Unlock()
	o := overview{allProbed: true, multiPrimary: h.multiPrimary, errs: map[string]error{}}
	for pod, s := range h.instances {
		o.allProbed = o.allProbed && s.probed
		fresh := now-s.answered < maxSilence
		if s.writable && fresh && !h.multiPrimary {
			o.writable = append(o.writable, pod)
		}
		if len(h.splits) > 0 && (!fresh || s.err != nil) {
			o.undecided = true
		}
		if s.current && fresh {
			o.current = append(o.current, pod)
		}

		if s.err != nil {
			o.errs[pod] = s.err
		}
	}

	slices.Sort(o.writable)
	return o
}
