package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

func TestTheNeighbourIsHeldAgainstTheMedianOfItsQuietTimes(t *testing.T) {
	m := newMatrix(nil)
	m.quiet = []time.Duration{90, 30, 50}
	require.Equal(t, time.Duration(50), m.usual())
	require.Equal(t, []time.Duration{90, 30, 50}, m.quiet)
	m.quiet = []time.Duration{90, 30}
	require.Equal(t, time.Duration(30), m.usual(), "the first one is soon after the start")
}

func TestTheMatrixTellsTheFaultThatHadNoEffectFromThoseBesideIt(t *testing.T) {
	m := newMatrix([]string{restart, "agent killed"})
	round := []bed.Fault{bed.NewFault("freeze"), bed.NewFault("net-loss")}
	m.note(round, restart, "ok", nil)
	m.note(round, "agent killed", failed, noEffect{"net-loss"})
	require.Equal(t, []string{"ok", failed}, m.came["freeze"])
	require.Equal(t, []string{"ok", withNone}, m.came["net-loss"])
	require.Equal(t, map[string]int{restart: 2}, m.well)
}

func TestTrialThatDidNotRunIsNoPass(t *testing.T) {
	m := newMatrix([]string{restart, "agent killed"})
	round := []bed.Fault{bed.NewFault("freeze")}
	m.note(round, restart, notTried, nil)
	m.note(round, "agent killed", failed, nil)

	require.Equal(t, map[string]int{"agent killed": 1}, m.tried)
	require.Empty(t, m.well)
}

func TestMatrixKeepsTheLatestEndPerKind(t *testing.T) {
	m := newMatrix(nil)
	for _, late := range []time.Duration{10, 30, 20} {
		m.measured(accident{name: "agent killed"},
			&trial{ended: map[string]span{"freeze": {late, 50 - late}}, served: 2 * late, clean: 100 - late})
	}
	m.measured(accident{name: "connection cut", leased: true}, &trial{ended: map[string]span{"freeze": {60, 70}}})
	require.Equal(t, ending{deadline: span{30, 40}, lease: span{60, 70}}, *m.ends["freeze"])
	require.Equal(t, slowest{served: 60, clean: 90}, m.slow["agent killed"])
}
