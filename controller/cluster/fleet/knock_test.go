package fleet

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestANodeRespondsWithoutItsAgent(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.True(t, knock(t.Context(), l.Addr().String()), "a frozen agent")
	require.NoError(t, l.Close())
	require.True(t, knock(t.Context(), l.Addr().String()), "an agent that has exited")
}

func TestAnOverdueStatusShowsASilentNode(t *testing.T) {
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
	f, _ := newFleet(t, dir)
	var responds atomic.Bool
	f.overdue = 10 * time.Millisecond
	f.stale = time.Hour
	f.knock = func(context.Context, string) bool { return responds.Load() }
	f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
	await := func(silent bool) {
		require.Eventually(t, func() bool {
			s, err := f.Status("n1")
			return err == nil && s.NodeSilent == silent
		}, time.Minute, time.Millisecond)
	}
	await(true)
	responds.Store(true)
	agent.set(func(*agentpb.StatusReply) {})
	await(false)
}
