package probe

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// simulatedTarget runs the loop of sliceTLS on a fake clock.
type simulatedTarget struct {
	account        tlsAccount
	now            time.Time
	cost, attached time.Duration
	pauses         int
}

// switchTime is how long attaching and detaching each take. The probes cost as much as ever in that time.
const switchTime = 100 * time.Millisecond

func newSimulatedTarget() *simulatedTarget {
	s := &simulatedTarget{account: tlsAccount{tlsBudget: tlsBudget{}.orDefault()}, now: time.Unix(1000, 0)}
	s.account.begin(0, s.now)
	return s
}

// run applies a load, in CPUs used by attached probes, for at least d. It returns the time that passed.
func (s *simulatedTarget) run(load float64, d time.Duration) time.Duration {
	spend := func(d time.Duration) {
		s.now = s.now.Add(d)
		s.cost = s.cost + time.Duration(load*float64(d))
	}
	began := s.now
	for wait, ok := tlsIdlePoll, true; s.now.Sub(began) < d; {
		spend(wait)
		s.attached += wait

		wait, ok = s.account.poll(s.cost, s.now)
		if ok {
			continue
		}

		stopped := s.now
		spend(switchTime)
		s.now = s.now.Add(s.account.end(s.cost, stopped, s.now))
		s.pauses++
		s.account.rest(s.now)
		spend(switchTime)
		s.account.begin(s.cost, s.now)
		wait = tlsBusyPoll
	}
	return s.now.Sub(began)
}

func TestTLSProbesWithinTheirBudgetStayAttached(t *testing.T) {
	s := newSimulatedTarget()
	s.run(0.049, time.Hour)
	s.run(0.5, time.Second) // a burst within the budget of one window
	s.run(0.01, time.Minute)
	require.Zero(t, s.pauses)
	require.Zero(t, s.account.share)
}

func TestTLSSlicesHoldTheBudget(t *testing.T) {
	for _, load := range []float64{0.06, 0.2, 1, 16} {
		t.Run(fmt.Sprint(load), func(t *testing.T) {
			s := newSimulatedTarget()
			s.run(0, time.Hour) // saves up no more than one window
			s.attached = 0
			elapsed := s.run(load, 4*time.Hour)
			require.InEpsilon(t, TLSBudget, float64(s.cost)/float64(elapsed), 0.01)
			require.InEpsilon(t, float64(s.attached)/float64(elapsed), s.account.share, 0.1)
			require.LessOrEqual(t, s.pauses, int(elapsed/tlsWindow))
		})
	}
}

func TestTLSProbesStayAttachedAgainWhenTheLoadFalls(t *testing.T) {
	s := newSimulatedTarget()
	s.run(1, time.Minute)
	require.Positive(t, s.account.share)
	s.run(0.04, time.Minute)
	require.Zero(t, s.account.share)
	pauses := s.pauses
	s.run(0.04, time.Hour)
	require.Equal(t, pauses, s.pauses)
}

func TestServersThatShareProbesHaveABudgetEach(t *testing.T) {
	var b busiestServer
	require.Equal(t, time.Second, b.charge(time.Second), "a server alone")
	b.compare(map[uint32]uint64{1: 100, 2: 100, 3: 100, 4: 100}, time.Now())
	require.Equal(t, 2*time.Second, b.charge(5*time.Second), "four equal loads do not add up")
	b.compare(map[uint32]uint64{1: 500, 2: 100, 3: 100, 4: 100}, time.Now())
	require.Equal(t, 6*time.Second, b.charge(9*time.Second), "one server cannot use the budgets of the others")
}
