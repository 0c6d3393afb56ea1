package activeprobe

import (
	"context"
	"io"
	"net"
	"os/exec"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// supervised is a server that restarts at once. Its PID is the number of its starts.
type supervised struct {
	*fake
	pid     atomic.Int64
	spec    state.ProbeSpec
	onLogin func() error
}

func newSupervised() *supervised {
	s := &supervised{fake: newFake(), spec: spec(), onLogin: func() error { return nil }}
	s.pid.Store(1)
	return s
}

func (s *supervised) exit() { s.pid.Add(1) }

func (s *supervised) exits() int { return int(s.pid.Load() - 1) }

// runAgent probes for ten minutes with the previous agent's state. It calls each once a second.
func (s *supervised) runAgent(t *testing.T, each func(p *Prober, second int)) *state.Active {
	p := New(s, func(ctx context.Context, target Target) (net.Conn, error) {
		if int64(target.PID) != s.pid.Load() {
			return nil, io.EOF
		}
		return s.dial(ctx, target)
	})
	require.NoError(t, p.Restore(s.kept, func(data []byte) { s.kept = data }))
	p.jitter = func() float64 { return 0.5 }
	p.exits.running = func(pid int) bool { return int64(pid) == s.pid.Load() }
	p.engines[state.MySQL] = engine{login: func(conn net.Conn, target Target, l *Login) (session, error) {
		if err := s.onLogin(); err != nil {
			return nil, err
		}
		return s.login(conn, target, l)
	}}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- p.Run(ctx) }()
	var discovered int
	for second := range 600 {
		pid := int(s.pid.Load())
		if pid == discovered {
			p.Set([]Target{{ID: "a", Engine: state.MySQL, PID: pid, Spec: s.spec}})
		} else {
			p.Set(nil)
		}
		discovered = pid
		after(time.Second)
		if each != nil {
			each(p, second)
		}
	}

	result := p.Results()["a"]
	cancel()
	require.NoError(t, <-done)
	return result
}

func TestALoginThatEndsTheServerIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised()
		s.onLogin = func() error {
			s.exit()
			return io.EOF
		}
		for range 2 {
			a := s.runAgent(t, nil)
			require.Equal(t, 1, s.exits())
			require.Contains(t, a.Stopped, "the server exited right after the probe's login")
			require.Nil(t, a.Up, "a server that is not asked is not down")
		}

		s.onLogin = func() error { return nil }
		s.spec.Read += time.Second
		a := s.runAgent(t, nil)
		require.Empty(t, a.Stopped)
		require.Equal(t, state.RolePrimary, a.Role)
	})
}

func TestASecondExitAfterALoginStopsTheProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised()
		s.onLogin = func() error {
			time.AfterFunc(3*time.Second, s.exit)
			return nil
		}
		require.NotEmpty(t, s.runAgent(t, nil).Stopped)
		require.Equal(t, 2, s.exits())
	})
}

func TestOtherExitsDoNotStopTheProbe(t *testing.T) {
	for name, c := range map[string]struct {
		every, until int
		byFault      bool
	}{
		"one coincidence":          {every: 5, until: 5},
		"a crash loop of its own":  {every: 6, until: 500},
		"restarts":                 {every: 40, until: 500},
		"faults right after login": {every: 5, until: 590, byFault: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSupervised()
			a := s.runAgent(t, func(p *Prober, second int) {
				if second == 0 || second%c.every != 0 || second > c.until {
					return
				}
				s.exit()
				if c.byFault {
					p.Soon("a")
				}
			})
			require.Empty(t, a.Stopped, name)
			require.Equal(t, state.RolePrimary, a.Role, name)
		})
	}
}

func TestKillsOfAHungServerDoNotStopTheProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised()
		s.answers = nil
		s.runAgent(t, func(p *Prober, second int) {
			if second%20 == 19 {
				s.exit()
			}
		})
		s.answers = primary
		require.Equal(t, state.RolePrimary, s.runAgent(t, nil).Role)
	})
}

func TestAZombieHasExited(t *testing.T) {
	p := New(nil, nil)
	child := exec.Command("sleep", "600")
	p.WatchExits("/proc")
	require.NoError(t, child.Start())
	running := p.exits.running(child.Process.Pid)
	require.NoError(t, child.Process.Kill())
	require.True(t, running)
	require.Eventually(t, func() bool { return !p.exits.running(child.Process.Pid) }, time.Minute, time.Millisecond)
	require.Error(t, child.Wait())
}
