package testbed

import (
	"sync"
	"testing"
	"time"
)

// headStart orders the tests that Go resumes at the same moment.
const headStart = 200 * time.Millisecond

var (
	// slots limits how many busy scenarios run at the same time.
	slots = make(chan struct{}, 4)
	// calm has a reader for each running scenario that needs a calm machine.
	calm sync.RWMutex
)

// schedule runs a scenario when its options allow it. Go runs tests one by one, and pauses each parallel one until the
// last has had its turn. So the order is: Alone, then Calm, then the others, of which the Long ones start first.
func schedule(t *testing.T, o Options) {
	switch {
	case o.Background:
		defer startInSandbox(t)()
		t.Parallel()
		return
	case o.Alone:
	case o.Calm:
		t.Parallel()
		calm.RLock()
		defer calm.RUnlock()
	default:
		t.Parallel()
		awaitCalmScenarios()
		if !o.Long {
			time.Sleep(headStart)
		}
		if !o.MostlyIdle {
			slots <- struct{}{}
			defer func() { <-slots }()
		}
	}
	startInSandbox(t)()
}

func awaitCalmScenarios() {
	time.Sleep(headStart)
	calm.Lock()
	defer calm.Unlock()
}
