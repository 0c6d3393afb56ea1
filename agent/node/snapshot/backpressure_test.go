package snapshot

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// suffering is an agent whose ticks show one instance with this mean of statements and
// this share of time in which it waited for memory.
type suffering struct {
	snapshots *Store
	mean      time.Duration
	pressure  float64
	next      state.InstanceStatus
}

func (s *suffering) look() {
	const turn = time.Second
	s.next.Operations = []state.Operation{
		{Name: "select", Count: s.next.Operations[0].Count + 100, Sum: s.next.Operations[0].Sum + 100*s.mean},
	}
	some := s.next.Usage.Group.Pressure.Memory.Some + time.Duration(s.pressure*float64(turn))
	s.next.Usage = &state.Usage{Group: &state.GroupUsage{Pressure: &state.Pressure{Memory: state.Stall{Some: some}}}}
	s.snapshots.Publish(&state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{s.next}})
}

func TestMovingWaitsWhileTheInstanceSuffersFromIt(t *testing.T) {
	for name, tt := range map[string]struct {
		quiet, mean time.Duration
		pressure    float64
		paused      time.Duration
	}{
		"not while all is well":                {quiet: 2 * time.Millisecond, mean: 5 * time.Millisecond},
		"not for what is slower and quick":     {quiet: 50 * time.Microsecond, mean: 900 * time.Microsecond},
		"for statements that take longer":      {quiet: 2 * time.Millisecond, mean: 40 * time.Millisecond, paused: 2 * time.Second},
		"for quick ones that take much longer": {quiet: 300 * time.Microsecond, mean: 2 * time.Millisecond, paused: 2 * time.Second},
		"for memory that is waited for": {
			quiet:    2 * time.Millisecond,
			mean:     5 * time.Millisecond,
			pressure: 0.3,
			paused:   2 * time.Second,
		},
		"not for a moment's wait of memory": {quiet: 2 * time.Millisecond, mean: 5 * time.Millisecond, pressure: 0.05},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &suffering{snapshots: NewStore(), mean: tt.quiet}
				s.next = state.InstanceStatus{Instance: state.Instance{ID: "db"}, Operations: make([]state.Operation, 1),
					Usage: &state.Usage{Group: &state.GroupUsage{Pressure: &state.Pressure{}}}}
				s.look()
				c := s.snapshots.Backpressure("db", slog.New(slog.DiscardHandler))
				wait := func() time.Duration {
					began := time.Now()
					done := make(chan struct{})
					go func() { c.Wait(t.Context()); close(done) }()
					for {
						synctest.Wait()
						select {
						case <-done:
							return time.Since(began)
						default:
						}
						time.Sleep(time.Second)
						s.look()
					}
				}
				require.Zero(t, wait(), "nothing new is known")
				s.mean = tt.mean
				s.pressure = tt.pressure
				time.Sleep(time.Second)
				s.look()
				require.Equal(t, tt.paused, wait())
				time.Sleep(time.Second)
				s.look()
				require.Zero(t, wait(), "a pause did not help, so it is not the move")
			})
		})
	}
}
