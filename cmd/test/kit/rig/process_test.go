package rig

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func startScript(t *testing.T, script string) (*Group, *Process, <-chan error) {
	exits := make(chan error, 1)
	g := &Group{Dir: t.TempDir(), OnExit: func(err error) { exits <- err }}
	p, err := g.Start("script", exec.Command("sh", "-c", script))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Kill()) })
	return g, p, exits
}

func missing(context.Context) error { return os.ErrNotExist }

func TestUnexpectedExitIsReportedWithTheLog(t *testing.T) {
	g, p, exits := startScript(t, "echo no room >&2; exit 3")
	for _, err := range []error{<-exits, g.Died(), p.Await(t.Context(), time.Hour, "a file", missing)} {
		require.ErrorContains(t, err, "script exited: exit status 3: no room")
	}
	require.Error(t, p.Wait(t.Context()))
}

func TestStoppedProcessIsNotReported(t *testing.T) {
	g, p, exits := startScript(t, "exec sleep 1000")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, p.Wait(ctx), context.Canceled)
	require.NoError(t, g.Stop())
	require.NoError(t, g.Stop())
	require.NoError(t, g.Died())
	require.Empty(t, exits)
}

func TestStopKillsAfterTheGracePeriod(t *testing.T) {
	_, p, _ := startScript(t, "trap '' TERM; echo ready; exec sleep 1000")
	require.Eventually(t, func() bool { return p.Tail() == "ready" }, time.Minute, time.Millisecond)
	require.NoError(t, p.Stop(time.Millisecond))
	require.Equal(t, "signal: killed", p.Exited().String())
}

func TestFreezeAndThaw(t *testing.T) {
	_, p, _ := startScript(t, "exec sleep 1000")
	require.Error(t, p.frozen(t.Context()))
	require.NoError(t, p.Freeze(t.Context()))
	require.NoError(t, p.Thaw())
	require.Eventually(t, func() bool { return p.frozen(t.Context()) != nil }, time.Minute, time.Millisecond)
}

func TestMemoryIncludesChildren(t *testing.T) {
	_, p, _ := startScript(t, "dd if=/dev/zero bs=32M | tail -f /dev/null --pid $$")
	require.Eventually(t, func() bool { return p.Memory() > 30<<20 }, time.Minute, 50*time.Millisecond)
}

func TestRunReturnsTheOutputOfAFailure(t *testing.T) {
	out, err := Run(exec.Command("sh", "-c", "echo out; echo err >&2; exit 1"))
	require.Equal(t, "out\nerr\n", out)
	require.ErrorContains(t, err, "exit status 1: out\nerr")
}

func TestPollNamesWhatItWaitedFor(t *testing.T) {
	err := Poll(t.Context(), time.Millisecond, "a file", missing)
	require.ErrorContains(t, err, "wait for a file: not within 1ms")
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestCachedFollowsTheEnvironment(t *testing.T) {
	t.Setenv("MOORING_CACHE", "")
	t.Setenv("XDG_CACHE_HOME", "")
	for _, c := range [][2]string{{"HOME", "/d/.cache/mooring"}, {"XDG_CACHE_HOME", "/d/mooring"}, {"MOORING_CACHE", "/d"}} {
		t.Setenv(c[0], "/d")
		require.Equal(t, c[1], Cached())
	}
}
