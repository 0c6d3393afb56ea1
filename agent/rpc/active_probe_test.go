package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestProbeResultsAreReported(t *testing.T) {
	yes := true
	no := false
	lag := time.Second
	bytes := int64(7)
	age := 2 * time.Second
	at := time.Date(2026, 11, 21, 7, 0, 0, 0, time.UTC)
	r := activeToPB(&state.Active{
		Up:           &yes,
		Role:         "replica",
		ReadOnly:     &yes,
		Lag:          &lag,
		LagBytes:     &bytes,
		Replicating:  &no,
		HeartbeatAge: &age,
		Stopped:      "s",
		Note:         "n",
		Probes: []state.ActiveProbe{
			{Kind: "read", Ended: at, Took: time.Millisecond, Err: "e", Failures: map[string]uint64{"gone": 2}},
		},
	})
	require.True(t, r.GetUp())
	require.True(t, r.GetReadOnly())
	require.Equal(t, []string{"replica", "s", "n"}, []string{r.GetRole(), r.GetStopped(), r.GetNote()})
	require.Equal(t, []time.Duration{lag, age}, []time.Duration{r.GetLag().AsDuration(), r.GetHeartbeatAge().AsDuration()})
	require.EqualValues(t, 7, r.GetLagBytes())
	require.False(t, *r.Replicating)
	p := r.GetProbes()[0]
	require.Equal(t, "read e", p.GetKind()+" "+p.GetError())
	require.True(t, p.GetEnded().AsTime().Equal(at))
	require.Equal(t, uint64(2), p.GetFailures()["gone"])
	empty := activeToPB(&state.Active{})
	require.Nil(t, empty.Up)
	require.Nil(t, empty.LagBytes)
	require.Nil(t, empty.Replicating)
	require.Nil(t, empty.GetLag())
	require.Nil(t, activeToPB(nil))
}

func TestAProbeThatIsWrongIsRefused(t *testing.T) {
	good := func() *agentpb.ActiveProbeSpec {
		return &agentpb.ActiveProbeSpec{
			Secret:      "s",
			Read:        durationpb.New(time.Second),
			Write:       "replicated",
			WritePeriod: durationpb.New(10 * time.Second),
			Tls:         "verify-ca",
			Database:    "d",
		}
	}
	s, err := probeSpecOf(good())
	require.NoError(t, err)
	require.Equal(t, state.ProbeSpec{
		Secret:      "s",
		Read:        time.Second,
		Write:       "replicated",
		WritePeriod: 10 * time.Second,
		TLS:         "verify-ca",
		Database:    "d",
	}, s)
	none, err := probeSpecOf(nil)
	require.NoError(t, err)
	require.Zero(t, none)
	for says, spoil := range map[string]func(*agentpb.ActiveProbeSpec){
		"is required":    func(p *agentpb.ActiveProbeSpec) { p.Secret = "" },
		"read period":    func(p *agentpb.ActiveProbeSpec) { p.Read = durationpb.New(time.Millisecond) },
		"invalid period": func(p *agentpb.ActiveProbeSpec) { p.Read = nil },
		`write "local`:   func(p *agentpb.ActiveProbeSpec) { p.Write = "local" },
		"write period":   func(p *agentpb.ActiveProbeSpec) { p.WritePeriod = durationpb.New(time.Second) },
		`tls "prefer`:    func(p *agentpb.ActiveProbeSpec) { p.Tls = "prefer" },
	} {
		p := good()
		spoil(p)
		_, err := probeSpecOf(p)
		require.ErrorContains(t, err, says)
	}
}
