package dbserver

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

// An agent in the test's process discards a thread whenever it enters a network namespace.
func TestClientSurvivesDiscardedThreads(t *testing.T) {
	var agent sync.WaitGroup
	t.Cleanup(agent.Wait)
	for range 8 {
		agent.Go(func() {
			for t.Context().Err() == nil {
				proc.OnDiscardedThread(runtime.GC) // a collection moves goroutines to other threads
				time.Sleep(time.Millisecond)
			}
		})
	}

	for range 50 {
		require.Equal(t, "done\n", Run(t, "sh", "-c", "sleep 0.02; echo done"))
	}
}
