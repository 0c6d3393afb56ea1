package collect

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/discovery"
)

// slowSource reports the number of its scans as UnknownListeners.
type slowSource struct {
	delay  time.Duration
	scans  int
	panics bool
}

func (s *slowSource) Instances(context.Context) (discovery.Result, error) {
	time.Sleep(s.delay)
	if s.panics {
		panic("bug")
	}

	s.scans++
	return discovery.Result{UnknownListeners: s.scans}, nil
}

// detached returns a Discovery whose second scan is due.
func detached(t *testing.T, source *slowSource) *Discovery {
	d := NewDiscovery(source, 5*time.Second, slog.New(slog.DiscardHandler))
	d.Detach()
	require.NoError(t, d.Refresh(t.Context()))
	require.Equal(t, 1, d.Result().UnknownListeners, "the first tick waits")
	time.Sleep(5 * time.Second)
	return d
}

func TestSlowScanDoesNotDelayTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := detached(t, &slowSource{delay: time.Minute})
		start := time.Now()
		require.NoError(t, d.Refresh(t.Context()))
		require.Equal(t, scanWait, time.Since(start))
		time.Sleep(40 * time.Second)
		require.ErrorContains(t, d.Refresh(t.Context()), "stale")
		require.Equal(t, 1, d.Result().UnknownListeners)
		time.Sleep(time.Minute)
		require.NoError(t, d.Refresh(t.Context()))
		require.Equal(t, 2, d.Result().UnknownListeners)
	})
}

func TestInvalidationDuringScanCausesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := detached(t, &slowSource{delay: 3 * time.Second})
		require.NoError(t, d.Refresh(t.Context()))
		for d.Invalidate(); d.Outdated(); {
			time.Sleep(time.Second)
			require.NoError(t, d.Refresh(t.Context()))
		}
		require.Equal(t, 3, d.Result().UnknownListeners)
	})
}

func TestFailedScanIsReportedUntilOneSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &slowSource{}
		d := detached(t, source)
		source.panics = true
		require.ErrorContains(t, d.Refresh(t.Context()), "panic: bug")
		source.panics = false
		source.delay = time.Second
		require.ErrorContains(t, d.Refresh(t.Context()), "panic: bug")
		require.Equal(t, 1, d.Result().UnknownListeners)
		time.Sleep(time.Second)
		require.NoError(t, d.Refresh(t.Context()))
	})
}
