package canary

import (
	"slices"
	"sync"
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
	// accepting is the period in which the instance certainly accepted writes. It starts when the first
	// of a series of successful writes was acknowledged, and ends when the last was sent. After a single
	// write, its end is therefore before its start.
	accepting span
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
	// unobserved is the last time at which each instance was silent while another accepted writes.
	unobserved   map[string]time.Duration
	multiPrimary bool
}

func newHistory() *history {
	return &history{instances: map[string]*instanceState{}, unobserved: map[string]time.Duration{}}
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

// failed records a probe without a result. down means that the instance certainly accepts no writes.
func (h *history) failed(pod string, now time.Duration, err error, down bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.instances[pod]
	s.probed, s.err, s.writable, s.current = true, err, false, false
	if down {
		s.answered = now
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
	s.probed, s.err, s.answered, s.writable = true, nil, took.end, r.writable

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
		if took.end-other.answered >= maxSilence {
			h.unobserved[name] = took.end
		}
		// If the periods overlap, one instance accepted a write between two writes that the other
		// accepted. That cannot happen in a clean failover.
		if a, b := s.accepting, other.accepting; a.start < b.end && b.start < a.end {
			from, to := max(a.start, b.start), min(a.end, b.end)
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
