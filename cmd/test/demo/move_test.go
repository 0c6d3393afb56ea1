package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWhoWaitsWhenAPinBeginsWaitsDuringIt(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	before, during := split([]wait{
		{at(1), 3 * time.Second},
		{at(2), time.Second},
		{at(9), 2 * time.Second},  // under way at the beginning
		{at(19), 9 * time.Second}, // and at the end
		{at(21), time.Hour},
	}, at(10), at(20))
	require.Equal(t, times{time.Second, 3 * time.Second}, before)
	require.Equal(t, times{2 * time.Second, 9 * time.Second}, during)
}

func TestTheHostsScaleIsThatOfWhatTakesTheFewestTimesAsLong(t *testing.T) {
	here := costs{2 * time.Millisecond, 30 * time.Millisecond, 5 * time.Millisecond, time.Millisecond}
	var host costs
	require.NoError(t, host.Set(""))
	require.InDelta(t, 1, here.comparedTo(host), 0, "its own times count where the host was not measured")
	require.NoError(t, host.Set("100µs,10ms,500µs,50µs"))
	require.InDelta(t, 3, here.comparedTo(host), 0)
	var again costs
	require.NoError(t, again.Set(host.String()))
	require.Equal(t, host, again)
	require.Error(t, again.Set("100µs"))
	require.Error(t, again.Set("1,2,3,4"))
}
