package neighbor

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRandomArrivalsAreNotALossOfThroughput(t *testing.T) {
	const trials = 10000
	random := rand.New(rand.NewPCG(1, 1))
	arrivals := func(rate, seconds float64) sample {
		s := sample{length: seconds}
		for at := random.ExpFloat64(); at < rate*seconds; at += random.ExpFloat64() {
			s.calls++
		}
		return s
	}
	losses := func(before, seconds, after float64) (share float64) {
		for range trials {
			c := control{loop: loop{exposed: arrivals(before, seconds)}}
			if !c.keepsThroughput(arrivals(after, verdictSamples)) {
				share += 1.0 / trials
			}
		}
		return share
	}
	// The second of two neighbors often has one sample before its cap.
	for _, seconds := range []float64{1, 3, 10} {
		require.Less(t, losses(20, seconds, 20), 0.005, "a steady rate after %v s", seconds)
		require.Greater(t, losses(100, seconds, 50), 0.95, "half the rate after %v s", seconds)
	}
}

func TestCoincidenceDoesNotConfirmACap(t *testing.T) {
	for name, change := range map[string]func(*simulation){
		"a lock wait ends": func(s *simulation) { s.extra.Asleep = 0 },
		"the wait varies": func(s *simulation) {
			s.extra.Asleep = 80 * time.Millisecond
			s.service = 160 * time.Millisecond
		},
	} {
		for _, r := range cappable {
			s := simulate(r, 1)
			s.extra.Asleep = 100 * time.Millisecond
			for s.demand["a"] = 900; len(s.active) == 0; {
				s.run(1)
			}
			s.service = s.overload
			s.overload = 0 // the cap has no effect
			change(s)
			s.run(10)
			require.Empty(t, s.active, name)

			s.run(20) // a trial can be repeated
			require.Empty(t, s.active, name)
			require.Contains(t, s.finding(t).Action, notConfirmed, name)
		}
	}
}
