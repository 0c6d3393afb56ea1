package kube

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestParallelizeUpTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sum atomic.Int64
		start := time.Now()
		ParallelizeUpTo(4, 10, func(i int) {
			time.Sleep(time.Second)
			sum.Add(1 << i)
		})
		require.EqualValues(t, 1<<10-1, sum.Load())
		require.Equal(t, 3*time.Second, time.Since(start))
	})
}

func TestAReplyBeyondTheAllowanceLeavesRoomForSmallOnes(t *testing.T) {
	var a Allowance
	require.NoError(t, a.Take(allowanceBytes-10))
	require.ErrorIs(t, a.Take(11), ErrTooLarge)
	require.NoError(t, a.Take(10))
}
