package canary

import (
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// interval is the time between two writes, except in a burst.
	interval = 100 * time.Millisecond
	// maxWrites bounds the rows and the memory of one experiment, together with the budget of its burst. It lasts
	// for more than eight hours.
	maxWrites = 300_000
	// minPause is the shortest time without a tick that counts as a pause of the canary itself.
	minPause = 500 * time.Millisecond
	// maxLag is how far an instance can be behind and still have current data.
	maxLag = 5 * time.Second
)

type outcome uint8

const (
	inFlight outcome = iota
	acknowledged
	// rejected also covers a write whose connection failed.
	rejected
	unanswered
)

// An attempt is one write. Its times are offsets from the start of the ledger, so a step of the clock has no effect.
type attempt struct {
	sent, done time.Duration
	outcome    outcome
	// overhead is the time that the canary's role check added to an acknowledged write.
	overhead time.Duration
}

type span struct{ start, end time.Duration }

func (s span) length() time.Duration { return s.end - s.start }

func (s span) overlap(o span) time.Duration { return max(0, min(s.end, o.end)-max(s.start, o.start)) }

// A ledger records the writes and the test logins through the Service. It is safe for concurrent use.
type ledger struct {
	start time.Time
	// limit is the most writes that the ledger records.
	limit int

	mu sync.Mutex
	// attempts has the write with number n at index n-1.
	attempts []attempt
	pauses   []span
	lastTick time.Duration
	// steady is the latest period with acknowledgments and without downtime.
	steady span
	// serving is the latest period in which each server acknowledged writes.
	serving map[string]span
	lastErr error
	// logins has the finished test logins, and loginErr the result of the one that started last.
	logins   []attempt
	loginErr error
}

func newLedger() *ledger {
	return &ledger{start: time.Now(), limit: maxWrites, serving: map[string]span{}}
}

func (l *ledger) now() time.Duration { return time.Since(l.start) }

// tick records that the canary is running.
func (l *ledger) tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	if l.lastTick > 0 && now-l.lastTick >= minPause {
		l.pauses = append(l.pauses, span{l.lastTick, now})
	}
	l.lastTick = now
}

// begin returns the number of a new write.
func (l *ledger) begin() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts = append(l.attempts, attempt{sent: l.now()})
	return int64(len(l.attempts))
}

// finish records the result of a write. overhead is the time since begin that does not count as latency.
func (l *ledger) finish(number int64, server string, overhead time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := &l.attempts[number-1]
	a.done = l.now()
	if err != nil {
		a.outcome = unanswered
		l.lastErr = err
		if errors.Is(err, errRejected) {
			a.outcome = rejected
		}
		return
	}

	a.outcome = acknowledged
	a.overhead = overhead
	l.steady = extend(l.steady, a.done, minStall+overhead)
	l.serving[server] = extend(l.serving[server], a.done, maxLag)
}

// extend continues a period until now, or starts a new one after a gap.
func extend(s span, now, gap time.Duration) span {
	if s.end == 0 || now-s.end >= gap {
		return span{now, now}
	}
	return span{s.start, now}
}

// connectFailed records a write that could not be sent.
func (l *ledger) connectFailed(started time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts = append(l.attempts, attempt{sent: started, done: l.now(), outcome: rejected})
	l.lastErr = err
}

// loggedIn records the result of a test login.
func (l *ledger) loggedIn(started time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := attempt{sent: started, done: l.now(), outcome: acknowledged}
	if err != nil {
		a.outcome = rejected
	}

	i := len(l.logins)
	for i > 0 && l.logins[i-1].sent > started {
		i--
	}
	if i == len(l.logins) {
		l.loginErr = err
	}
	l.logins = slices.Insert(l.logins, i, a)
}

type progress struct {
	attempts, servers int
	logins            int
	steady            span
	lastErr, loginErr error
}

func (l *ledger) progress() progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return progress{len(l.attempts), len(l.serving), len(l.logins), l.steady, l.lastErr, l.loginErr}
}

// watermark returns the number of a write that an instance must have to count as up to date. This is the
// oldest write within maxLag that was acknowledged after the last failure, or zero if there is none.
func (l *ledger) watermark() (number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest := l.now() - maxLag
	for i, a := range slices.Backward(l.attempts) {
		switch {
		case a.outcome == acknowledged && a.sent >= oldest:
			number = int64(i + 1)
		case number != 0, a.sent < oldest-loginTimeout:
			return number
		}
	}
	return number
}
