package monitor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestRecentOutcomesExpire(t *testing.T) {
	var w endedWindow
	start := time.Now()
	failed := []state.ClientOutcome{{Client: "10.0.0.7", Outcome: state.Outcome{Result: state.ResultTLSFailed}, Count: 2}}
	first := w.add(start, failed)
	recent := w.add(start.Add(30*time.Second), failed)
	require.Equal(t, 30*time.Second, recent.Period)
	require.EqualValues(t, 4, recent.Clients[0].Count)
	require.EqualValues(t, 2, first.Clients[0].Count, "an earlier snapshot has it")
	require.EqualValues(t, 2, w.add(start.Add(80*time.Second), nil).Clients[0].Count)
	require.Empty(t, w.add(start.Add(110*time.Second), nil).Clients)
}

func TestManyClientsHideNoFailureAndLoseNoCount(t *testing.T) {
	const scanners = 4 * maxClientOutcomes
	failure := state.ClientOutcome{Client: "10.0.0.7", Outcome: state.Outcome{Result: state.ResultDropped}, Count: 1}
	var all []state.ClientOutcome
	for i := range scanners {
		all = append(all,
			state.ClientOutcome{Client: fmt.Sprint("10.1.0.", i), Outcome: state.Outcome{Result: state.ResultUnused}, Count: 5})
	}

	clients := new(endedWindow).add(time.Now(), append(all, failure)).Clients
	require.Len(t, clients, maxClientOutcomes+1)
	require.Equal(t, failure, clients[0])
	other := clients[maxClientOutcomes]
	require.Equal(t, state.LoadOther, other.Client)
	require.EqualValues(t, 5*(scanners-maxClientOutcomes+1), other.Count)
}
