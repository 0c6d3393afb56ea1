package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

func TestAFaultEndsBetweenTwoTries(t *testing.T) {
	due := time.Now()
	w := &watch{due: due, met: map[string]time.Time{}, free: map[string]time.Time{}}
	for after, met := range []bool{false, true, true, false, true, false, false} {
		begun := due.Add(time.Duration(after) * time.Second)
		w.note("net-loss", begun, begun.Add(time.Millisecond), met)
	}
	require.Equal(t, span{4 * time.Second, 5001 * time.Millisecond}, w.ended("net-loss"))
	w.expect(due.Add(time.Minute))
	require.Equal(t, span{}, w.ended("net-loss"), "it was over before")
}

func TestActiveFaultIsAwaitedAfterALateStart(t *testing.T) {
	over := time.Now().Add(-bed.RollbackLimit / 2)
	w := &watch{stop: func() {}, met: map[string]time.Time{"freeze": time.Now()}, free: map[string]time.Time{}}
	x := &trial{over: over, watch: w, asked: []*agentpb.ApplyRequest{bed.Request("1", bed.Fault{Kind: "freeze"}, time.Minute)}}
	require.NoError(t, x.settle())
	require.GreaterOrEqual(t, time.Since(over), bed.RollbackLimit/2+calm)
}
