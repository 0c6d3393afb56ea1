package canary

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// A simulation is a Service whose first server fails at 10s. From 23.35s, it leads to a second one.
type simulation struct {
	ledger        *ledger
	commit, login time.Duration
	// brokenWrite and brokenLogin are what the failed server does. A nil brokenWrite means that it never fails.
	brokenWrite, brokenLogin func(context.Context) error
	// unreachable means that the failed server accepts no TCP connections.
	unreachable             bool
	open, maxOpen, accepted atomic.Int32
}

const (
	failsAt    = 10 * time.Second
	switchesAt = 23350 * time.Millisecond
)

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func refuse(context.Context) error { return errors.New("connection refused") }

type simulatedSession struct {
	session
	*simulation
	name string
}

func (s *simulation) broken(name string) bool {
	return s.brokenWrite != nil && name == "first" && s.ledger.now() >= failsAt
}

func (s *simulation) connect(ctx context.Context, notify func(loginEvent)) (session, error) {
	name := "first"
	if s.brokenWrite != nil && s.ledger.now() >= switchesAt {
		name = "second"
	}
	if !s.broken(name) || !s.unreachable {
		s.accepted.Add(1)
		notify(serverAccepted)
	}
	if s.broken(name) && s.brokenLogin != nil {
		return nil, s.brokenLogin(ctx)
	}
	for range 4 {
		if !sleep(ctx, s.login/4) {
			return nil, ctx.Err()
		}
		notify(serverSentData)
	}
	s.maxOpen.Store(max(s.maxOpen.Load(), s.open.Add(1)))
	return simulatedSession{simulation: s, name: name}, nil
}

func (s simulatedSession) server() string { return s.name }
func (s simulatedSession) close()         { s.open.Add(-1) }

func (s simulatedSession) write(ctx context.Context, _ int64) error {
	if s.broken(s.name) {
		return s.brokenWrite(ctx)
	}
	time.Sleep(s.commit)
	return nil
}

// measure runs the writer for a minute on a fake clock.
func (s *simulation) measure(t *testing.T) *v1alpha1.CanaryStatus {
	status := &v1alpha1.CanaryStatus{}
	synctest.Test(t, func(t *testing.T) {
		s.ledger = newLedger()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		write(ctx, s.connect, s.ledger)
		summarize(status, s.ledger, newHistory(), injection{span: span{failsAt, switchesAt}}, nil)
	})
	require.Zero(t, s.open.Load())
	require.LessOrEqual(t, s.maxOpen.Load(), int32(maxWritesInFlight))
	require.LessOrEqual(t, len(s.ledger.attempts), int(time.Minute/interval)+1)
	return status
}

func TestTimeoutsDoNotInflateDowntime(t *testing.T) {
	for name, s := range map[string]*simulation{
		"killed":                      {brokenWrite: refuse, brokenLogin: refuse, unreachable: true},
		"partitioned":                 {brokenWrite: hang, brokenLogin: hang, unreachable: true},
		"frozen or overloaded":        {brokenWrite: hang, brokenLogin: hang},
		"starting up":                 {brokenWrite: refuse, brokenLogin: refuse},
		"commits wait for a standby":  {brokenWrite: hang},
		"the server became read-only": {brokenWrite: func(context.Context) error { return errRejected }},
	} {
		t.Run(name, func(t *testing.T) {
			s.commit, s.login = time.Millisecond, 4*time.Millisecond
			downtime := s.measure(t).Downtime
			require.Len(t, downtime.Periods, 1)
			require.False(t, downtime.Ongoing)
			require.GreaterOrEqual(t, downtime.Total.Duration, switchesAt-failsAt)
			resolution, logins := 2*interval, 2
			if !s.unreachable {
				resolution += loginInterval
				logins += int((switchesAt-failsAt)/time.Second) + 1
			}
			require.LessOrEqual(t, downtime.Total.Duration, switchesAt-failsAt+resolution)
			require.LessOrEqual(t, int(s.accepted.Load()), logins, "at most one login a second during the outage")
		})
	}
}

func TestSlowCommitsAreLatency(t *testing.T) {
	status := (&simulation{commit: 1500 * time.Millisecond, login: 3 * time.Second}).measure(t)
	require.Zero(t, status.Downtime.Total)
	require.Zero(t, status.UnknownWrites.Count)
	require.Equal(t, 1500*time.Millisecond, status.Latency.During.P50.Duration)
}
