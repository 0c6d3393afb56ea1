package canary

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// A simulation is a Service whose first server fails at 10s. From 23.35s, it leads to a second one.
type simulation struct {
	ledger               *ledger
	check, commit, login time.Duration
	// brokenWrite and brokenLogin are what the failed server does. A nil brokenWrite means that it never fails.
	brokenWrite, brokenLogin func(context.Context) error
	// unreachable means that the failed server accepts no TCP connections.
	unreachable bool
	// canary has the limits of the burst. Without it, there is none.
	canary                  *v1alpha1.Canary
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
		if !sleep.For(ctx, s.login/4) {
			return nil, ctx.Err()
		}
		notify(serverSentData)
	}

	s.maxOpen.Store(max(s.maxOpen.Load(), s.open.Add(1)))
	return simulatedSession{simulation: s, name: name}, nil
}

func (s simulatedSession) server() string { return s.name }
func (s simulatedSession) close()         { s.open.Add(-1) }

func (s simulatedSession) checkPrimary(context.Context) error {
	time.Sleep(s.check)
	return nil
}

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
	budget := 0
	synctest.Test(t, func(t *testing.T) {
		s.ledger = newLedger()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		b := newBurst(cmp.Or(s.canary, &v1alpha1.Canary{MaxWriteRate: 10}))
		b.active.Store(true)
		budget = b.left
		write(ctx, s.connect, s.ledger, b)
		summarize(status, s.ledger, newHistory(), injection{span: span{failsAt, switchesAt}},
			slices.Repeat([]bool{true}, len(s.ledger.attempts)+1))
	})
	require.Zero(t, s.open.Load())
	require.LessOrEqual(t, s.maxOpen.Load(), int32(maxWritesInFlight))
	require.LessOrEqual(t, len(s.ledger.attempts), int(time.Minute/interval)+1+budget)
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
			s.commit = time.Millisecond
			s.login = 4 * time.Millisecond
			downtime := s.measure(t).Downtime
			require.Len(t, downtime.Periods, 1)
			require.False(t, downtime.Ongoing)
			require.GreaterOrEqual(t, downtime.Total.Duration, switchesAt-failsAt)
			resolution := 2 * interval
			logins := 2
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

func TestTheRoleCheckIsNotLatency(t *testing.T) {
	status := (&simulation{check: 50 * time.Millisecond, commit: 52 * time.Millisecond}).measure(t)
	require.Equal(t, 52*time.Millisecond, status.Latency.During.P50.Duration)
	status = (&simulation{check: 1500 * time.Millisecond, commit: 1500 * time.Millisecond, login: 5 * second}).measure(t)
	require.Zero(t, status.Downtime.Total)
}

func TestABurstStaysWithinItsLimits(t *testing.T) {
	for name, c := range map[string]struct {
		canary    v1alpha1.Canary
		commit    time.Duration
		writes    int
		blindSpot time.Duration
	}{
		"defaults":     {v1alpha1.Canary{}, 100 * time.Microsecond, 60_000, time.Millisecond},
		"lower rate":   {v1alpha1.Canary{MaxWriteRate: 200}, time.Millisecond, 12_000, 5 * time.Millisecond},
		"slow commits": {v1alpha1.Canary{}, 10 * time.Millisecond, 6000, 10 * time.Millisecond},
		"small budget": {v1alpha1.Canary{MaxFastWrites: 5000}, 100 * time.Microsecond, 5550, interval},
	} {
		t.Run(name, func(t *testing.T) {
			s := &simulation{canary: &c.canary, commit: c.commit}
			status := s.measure(t)
			require.InDelta(t, c.writes, len(s.ledger.attempts), 3)
			require.Equal(t, c.blindSpot+time.Millisecond, status.LostCommits.BlindSpot.Duration)
			require.EqualValues(t, 1, s.accepted.Load(), "a burst needs no further connection")
		})
	}
}

func TestABurstContinuesOnTheNextPrimaryWhileTheOldOneHangs(t *testing.T) {
	s := &simulation{canary: &v1alpha1.Canary{}, commit: time.Millisecond, brokenWrite: hang, brokenLogin: hang, unreachable: true}
	status := s.measure(t)
	require.InDelta(t, switchesAt-failsAt, status.Downtime.Total.Duration, float64(2*interval))
	require.InEpsilon(t, int((time.Minute-switchesAt+failsAt)/time.Millisecond), status.Acknowledged, 0.01)
}

func TestTheBurstEndsWithTheFailover(t *testing.T) {
	for name, c := range map[string]struct {
		steadySince, faultEnd time.Duration
		sameServer, active    bool
	}{
		"no outage yet":          {steadySince: second, active: true},
		"just after an outage":   {steadySince: 55 * second, active: true},
		"steady after an outage": {steadySince: 40 * second},
		"steady after a stall":   {steadySince: 40 * second, sameServer: true, active: true},
		"just after the fault":   {steadySince: second, faultEnd: 55 * second, active: true},
		"steady after the fault": {steadySince: second, faultEnd: 40 * second},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := &measurement{run: &run{canary: newCanary(nil, "", nil)}, ledger: newLedger(), burst: &burst{}}
			time.Sleep(time.Minute)
			m.fault.start = failsAt
			m.ledger.steady = span{c.steadySince, time.Minute}
			m.ledger.serving["first"] = span{}
			if !c.sameServer {
				m.ledger.serving["second"] = span{}
			}
			m.paceBurst(&v1alpha1.ChaosExperiment{Spec: v1alpha1.ChaosExperimentSpec{Canary: &v1alpha1.Canary{}}}, c.faultEnd)
			require.Equal(t, c.active, m.burst.active.Load(), name)
		})
	}
}

func TestFastWritesAreTheDefaultOnlyWhereTheyDoNoHarm(t *testing.T) {
	for manifest, want := range map[string]bool{
		`spec: {target: {role: primary}}`:                                      true,
		`spec: {target: {role: replica}}`:                                      false,
		`spec: {target: {role: replica}, canary: {maxWriteRate: 500}}`:         true,
		`spec: {target: {role: replica}, fault: {nodeRestart: {}}}`:            true,
		`status: {targets: [{role: replica}]}`:                                 false,
		`status: {targets: [{role: replica}, {role: primary}]}`:                true,
		`spec: {target: {role: primary}, guards: [{maxErrors: 1%}]}`:           true,
		`spec: {target: {role: primary}, guards: [{of: Targets, minRate: 5}]}`: false,
		`spec: {guards: [{maxP99: 300%}]}`:                                     false,
		`spec: {guards: [{maxReplicationDelay: 5s}]}`:                          true,
	} {
		e := &v1alpha1.ChaosExperiment{Spec: v1alpha1.ChaosExperimentSpec{Canary: &v1alpha1.Canary{}}}
		require.NoError(t, yaml.UnmarshalStrict([]byte(manifest), e))
		require.Equal(t, want, wantsBurst(e), manifest)
	}
}

func TestConnectDowntime(t *testing.T) {
	for name, s := range map[string]*simulation{
		"refused": {brokenWrite: refuse, brokenLogin: refuse},
		"hanging": {brokenWrite: hang, brokenLogin: hang},
		"slow":    {login: 3600 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			s.ledger = script([]span{{0, time.Minute}}, acknowledged) // open sessions keep working
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			testLogins(ctx, s.connect, s.ledger)
			status := results(s.ledger, nil)
			require.Zero(t, status.Downtime.Total, name)
			require.False(t, status.ConnectDowntime.Ongoing, name)
			if s.brokenLogin == nil {
				require.Zero(t, status.ConnectDowntime.Total, name)
				require.EqualValues(t, 1, s.maxOpen.Load(), name)
				require.EqualValues(t, 7, s.accepted.Load(), "five seconds pass between slow logins")
			} else {
				require.Equal(t, 15*second, status.ConnectDowntime.Total.Duration, name) // from 9s to 24s
			}

			require.LessOrEqual(t, s.accepted.Load(), int32(61), name)
			require.Zero(t, s.open.Load(), name)
		})
	}
}
