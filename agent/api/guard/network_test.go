package guard

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

func TestNetworkGuards(t *testing.T) {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	end := start.Add(10 * time.Second)
	step := func(f measure.Figures) []measure.Measured {
		return []measure.Measured{{Start: start, Step: measure.Step{Seconds: 10, Figures: f}}}
	}
	normal := measure.Figures{
		measure.Rate:            8,
		measure.RemoteClients:   8,
		measure.RoundTrip:       0.015,
		measure.Retransmissions: 0,
		measure.Resets:          0,
		measure.FailedConnects:  0,
	}
	for want, c := range map[string]struct {
		limit crdtypes.GuardLimit
		harm  measure.Figures
	}{
		"roundTrip 526ms for 10s (limit: 200ms)": {
			crdtypes.GuardLimit{MaxRoundTrip: new(crdtypes.Duration("200ms"))}, measure.Figures{measure.RoundTrip: 0.526},
		},
		"retransmissions 6/s for 10s (limit: 5/s)": {
			crdtypes.GuardLimit{MaxRetransmissions: new(int32(5))}, measure.Figures{measure.Retransmissions: 6},
		},
		"resets 0.1/s for 10s (limit: 0/s)": {crdtypes.GuardLimit{MaxResets: new(int32(0))}, measure.Figures{measure.Resets: 0.1}},
		"failedConnects 2/s for 10s (limit: 1/s)": {
			crdtypes.GuardLimit{MaxFailedConnects: new(int32(1))}, measure.Figures{measure.FailedConnects: 2},
		},
	} {
		s, ok, err := NewGuard(&c.limit, step(normal))
		require.NoError(t, err)
		require.True(t, ok)
		v, err := Evaluate(&s, step(normal), start, start, end)
		require.NoError(t, err)
		require.Empty(t, v.Broken)

		harmed := maps.Clone(normal)
		maps.Copy(harmed, c.harm)
		v, err = Evaluate(&s, step(harmed), start, start, end)
		require.NoError(t, err)
		require.Equal(t, want, v.Broken)

		_, _, err = NewGuard(&c.limit, step(measure.Figures{measure.Rate: 8}))
		require.ErrorContains(t, err, "not measured", "an older agent")
	}
	limit := crdtypes.GuardLimit{MaxRoundTrip: new(crdtypes.Duration("200ms"))}
	_, _, err := NewGuard(&limit, step(measure.Figures{measure.Rate: 8, measure.RemoteClients: 0}))
	require.ErrorContains(t, err, "outside the pod", "clients behind a sidecar")
}
