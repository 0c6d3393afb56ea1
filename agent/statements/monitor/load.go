package monitor

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// startTolerance covers the time between the agent's and the probe's reading of the clock.
	startTolerance = 10 * time.Millisecond
	// listDelay is the time that a running statement's digest gets to enter the top list.
	listDelay = 3 * runningAfter
	// A request is invisible while its reply is sent, and some requests are never counted. maxAbsent and
	// absentRetention limit how many invisible requests are remembered, and for how long.
	maxAbsent       = 4096
	absentRetention = time.Hour
	// longBuckets is the number of buckets of state.Operation.Native from one second to about a minute.
	longBuckets = 49
)

// request is the request in progress on one connection. Its start and hash identify it from sweep to sweep.
type request struct {
	// executes is true for an EXECUTE, which ends under the digest of its prepared statement.
	executes bool

	start  time.Time
	hash   uint64
	digest string
	// queued and waits are as in bpf.RunningStatement.
	queued time.Duration
	waits  state.TimeSplit
	// counted is the part of its duration that is already in the load, as of seen. classes splits it.
	counted time.Duration
	classes state.TimeSplit
	seen    time.Time
}

// account is the load of an instance or a digest.
type account struct {
	since time.Time
	load  state.TimeSplit
	// sum and split are the last reading of the finished statements.
	sum   time.Duration
	split state.TimeSplit
	// due is the finished time that this tick adds to the load, in the proportions of classes.
	due     time.Duration
	classes state.TimeSplit
}

func (a *account) read(sum time.Duration, split state.TimeSplit) {
	a.due = max(0, sum-a.sum)
	a.classes = split.Since(a.split)
	a.sum = sum
	a.split = split
}

// deduct keeps time that was counted while a request ran from being counted again.
func (a *account) deduct(r request) bool {
	if a == nil || a.due < r.counted-startTolerance {
		return false
	}
	a.due = max(0, a.due-r.counted)
	left := func(c state.WaitClass) time.Duration { return max(0, a.classes.Of(c)-r.classes.Of(c)) }
	a.classes = state.TimeSplit{
		CPU: left(state.WaitCPU), RunQueue: left(state.WaitRunQueue), Queued: left(state.WaitQueued), Disk: left(state.WaitDisk),
		Client: left(state.WaitClient), Asleep: left(state.WaitAsleep), Unattributed: left(state.WaitUnattributed),
	}
	return true
}

func (a *account) flush() state.TimeSplit {
	a.load = a.load.Plus(a.classes.Scaled(a.due))
	return a.load
}

// loadMeter counts an instance's statement time as it passes. The kernel counts it only when a statement ends.
type loadMeter struct {
	total   account
	digests map[string]*account
	// long is the last reading of the histogram of long requests.
	long     [longBuckets]uint64
	requests []request
	// late are finished requests that no digest has counted yet, because digests are read first.
	late []request
}

// update sets the load in s and its digests. The sweep for running must follow the reading of the counters, so
// that no request is in both.
func (m *loadMeter) update(now time.Time, operations []state.Operation, s *state.Statements, running []request) {
	ended := m.read(operations, s)
	running = slices.DeleteFunc(running, func(r request) bool { return m.digests[r.digest] == nil && now.Sub(r.start) < listDelay })
	absent := m.settle(now, match(running, m.requests), ended, s.Digests)
	for i := range running {
		r := &running[i]
		if r.seen.IsZero() {
			absent = r.resume(now, absent)
		}

		passed := max(0, now.Sub(r.start)-r.counted)
		queued := min(passed, max(0, r.queued-r.counted))
		added := r.waits.Scaled(passed - queued)
		added.Queued = queued
		r.counted = r.counted + passed
		r.classes = r.classes.Plus(added)
		r.seen = now
		m.total.load = m.total.load.Plus(added)
		if a := cmp.Or(m.digests[r.digest], m.digests[state.DigestOther]); a != nil {
			a.load = a.load.Plus(added)
		}
	}

	m.requests = append(running, absent...)
	s.Load = m.total.flush()
	for i := range s.Digests {
		s.Digests[i].Load = m.digests[s.Digests[i].ID].flush()
	}
}

// following reports whether requests have yet to be deducted when they end.
func (m *loadMeter) following() bool { return len(m.requests)+len(m.late) > 0 }

// updateTotal replaces update if the digests are unchanged, no request is running, and m is not following one.
func (m *loadMeter) updateTotal(operations []state.Operation, s *state.Statements) {
	m.total.read(statementTime(operations), s.Time)
	s.Load = m.total.flush()
}

func statementTime(operations []state.Operation) (sum time.Duration) {
	for i := range operations {
		if o := &operations[i]; o.Name != "auth" {
			sum += o.Sum
		}
	}
	return sum
}

// read updates the accounts, and returns the histogram of the long requests that have ended since the last call.
func (m *loadMeter) read(operations []state.Operation, s *state.Statements) (ended [longBuckets]uint64) {
	var long [longBuckets]uint64
	for _, o := range operations {
		if o.Name == "auth" {
			continue
		}
		for i, n := range o.Native {
			if i >= 0 {
				long[min(i, longBuckets-1)] += n
			}
		}
	}

	for i, n := range long {
		ended[i] = n - min(n, m.long[i])
	}

	m.total.read(statementTime(operations), s.Time)
	digests := make(map[string]*account, len(s.Digests))
	for _, d := range s.Digests {
		a := m.digests[d.ID]
		if a == nil || !a.since.Equal(d.Since) {
			a = &account{since: d.Since}
		}
		a.read(d.Duration.Sum, d.Time)
		digests[d.ID] = a
	}

	m.long = long
	m.digests = digests
	return ended
}

// match copies what was counted of the known requests to the running ones, and returns the other known requests.
func match(running, known []request) (absent []request) {
	order := func(a, b request) int { return cmp.Or(cmp.Compare(a.hash, b.hash), a.start.Compare(b.start)) }
	slices.SortFunc(running, order)
	slices.SortFunc(known, order)
	for len(running) > 0 && len(known) > 0 {
		switch r, k := &running[0], known[0]; {
		case r.hash == k.hash && r.start.Sub(k.start).Abs() <= startTolerance:
			r.counted = k.counted
			r.classes = k.classes
			r.seen = k.seen
			running = running[1:]
			known = known[1:]
		case order(*r, k) < 0:
			running = running[1:]
		default:
			absent = append(absent, k)
			known = known[1:]
		}
	}
	return append(absent, known...)
}

// resume finds r among the absent requests, and returns the others. A pipeline's hash changes with its members,
// and the probe moves its start forward by each wait for the client.
func (r *request) resume(now time.Time, absent []request) []request {
	i := slices.IndexFunc(absent, func(k request) bool {
		// A request of this age would have been in the sweep that last saw k.
		old := k.seen.Sub(r.start) >= runningAfter-startTolerance
		return (old || k.hash == r.hash) && k.counted <= now.Sub(r.start) && k.start.Sub(r.start) <= startTolerance
	})
	if i < 0 {
		return absent
	}
	r.counted = absent[i].counted
	r.classes = absent[i].classes
	return slices.Delete(absent, i, i+1)
}

// settle deducts the absent requests that have ended, and returns the others. The evidence is a finished request of
// at least the counted length, so a request that vanishes takes no time away from short statements.
func (m *loadMeter) settle(now time.Time, absent []request, ended [longBuckets]uint64, digests []state.Digest) (left []request) {
	for _, r := range m.late {
		m.deductFromDigest(r, digests)
	}

	m.late = nil
	slices.SortFunc(absent, func(a, b request) int { return cmp.Or(b.seen.Compare(a.seen), cmp.Compare(b.counted, a.counted)) })
	for _, r := range absent {
		longer := ended[min(int(8*math.Log2(max(1, r.counted.Seconds()))), longBuckets-1):]
		if i := slices.IndexFunc(longer, func(n uint64) bool { return n > 0 }); i >= 0 && m.total.deduct(r) {
			longer[i]--
			if !m.deductFromDigest(r, digests) {
				m.late = append(m.late, r)
			}
		} else if len(left) < maxAbsent && now.Sub(r.seen) < absentRetention {
			left = append(left, r)
		}
	}
	return left
}

// deductFromDigest deducts a request from its digest, or else from a batch or special digest that it has ended under.
func (m *loadMeter) deductFromDigest(r request, digests []state.Digest) bool {
	return m.digests[r.digest].deduct(r) || slices.ContainsFunc(digests, func(d state.Digest) bool {
		return (r.executes || d.Since.IsZero() || d.Operation == state.OperationBatch) && m.digests[d.ID].deduct(r)
	})
}
