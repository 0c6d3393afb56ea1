package kerneltest

import "time"

// This file lets tests check deadlines and delays on a machine that is slow or that stalls.
//
// The test's own clock cannot do that: when the host deschedules a virtual machine, the clock
// advances while nothing runs, and a fault that ended on time appears to have ended late.

const (
	poll = 10 * time.Millisecond
	// maxOverrun is where Overrun stops waiting.
	maxOverrun = time.Minute
	attempts   = 20
)

// Overrun waits until active returns false, and returns for how long after deadline it returned
// true. The result counts polls instead of reading a clock, so a stall adds at most one poll.
func Overrun(deadline time.Time, active func() bool) time.Duration {
	var overrun time.Duration
	for overrun < maxOverrun {
		late := time.Now().After(deadline)
		if !active() {
			break
		}
		if late {
			overrun += poll
		}
		time.Sleep(poll)
	}
	return overrun
}

// Fastest repeats measure until a result is below limit, at most 20 times, and returns the
// smallest result. Load makes some attempts slow, whereas an injected delay makes all of them slow.
func Fastest(limit time.Duration, measure func() time.Duration) time.Duration {
	fastest := measure()
	for i := 1; i < attempts && fastest >= limit; i++ {
		fastest = min(fastest, measure())
	}
	return fastest
}
