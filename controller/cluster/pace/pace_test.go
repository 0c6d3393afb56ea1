package pace

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWorkWaitsOnlyWhileOthersNeedTheCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for busyFor, want := range map[time.Duration]time.Duration{0: 0, 3 * pause: 3 * pause, time.Hour: time.Duration(Question)} {
			start := time.Now()

			require.NoError(t, Question.yieldWhile(t.Context(), func() bool { return time.Since(start) < busyFor }))
			require.Equal(t, want, time.Since(start))
		}

		left, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, Question.yieldWhile(left, func() bool { return true }), context.Canceled)
		require.ErrorIs(t, Question.yieldWhile(left, func() bool { return false }), context.Canceled)
	})
}

func TestRunnableGoroutinesMakeTheControllerBusy(t *testing.T) {
	var spinners sync.WaitGroup

	ctx, stop := context.WithCancel(t.Context())
	for range 4 * runtime.GOMAXPROCS(0) {
		spinners.Go(func() {
			for ctx.Err() == nil {
				runtime.Gosched()
			}
		})
	}

	require.Eventually(t, isBusy, time.Minute, time.Millisecond)

	stop()
	spinners.Wait()
	require.Eventually(t, func() bool { return !isBusy() }, time.Minute, time.Millisecond)
}
