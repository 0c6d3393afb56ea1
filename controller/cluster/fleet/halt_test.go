package fleet

import (
	"context"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestHaltEndsActiveFaults(t *testing.T) {
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
	o := Options{TLSDir: dir, ServerName: "mooring-agent", Log: slog.New(slog.DiscardHandler)}
	faults := []*agentpb.Fault{
		{Uid: "old", Phase: "ended"}, {Uid: "a", Phase: "active"}, {Uid: "b", Phase: "stuck"}, {Uid: "no", Kind: "freeze", Phase: "active"},
	}
	agent.set(func(r *agentpb.StatusReply) {
		r.Epoch = 41
		r.Faults = faults
	})

	h := Halt(t.Context(), o, []string{agent.address})[0]
	require.ErrorContains(t, h.Err, `stop freeze "no": it says no`)
	require.Equal(t, []string{"a", "b"}, h.Ended)
	for _, r := range agent.asked {
		require.True(t, r.GetWithdraw())
		require.EqualValues(t, 41, r.GetEpoch(), "whoever leads is not fenced off")
	}

	t.Run("an agent of another authority is given no orders", func(t *testing.T) {
		stranger := newFakeAgent(t, "", newAuthority(t), "mooring-agent", time.Hour)
		require.Error(t, Halt(t.Context(), o, []string{stranger.address})[0].Err)
		require.Empty(t, stranger.asked)
	})
	t.Run("nobody there", func(t *testing.T) {
		var e *Error
		require.ErrorAs(t, Halt(t.Context(), o, []string{"127.0.0.1:1"})[0].Err, &e)
		require.Equal(t, Unreachable, e.Reason)
	})
}

func TestEachResponseExtendsTheIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle, reset, stop := withIdleTimeout(t.Context(), 10*time.Second)
		defer stop()
		for range 6 {
			time.Sleep(9 * time.Second)
			require.NoError(t, idle.Err())
			reset()
		}
		last := time.Now()
		<-idle.Done()
		require.Equal(t, 10*time.Second, time.Since(last))
		require.ErrorIs(t, context.Cause(idle), errNoAnswer)
	})
}

// Six agents respond, the first only on its second connection. The seventh never responds.
func TestHaltKeepsWaitingWhileAgentsRespond(t *testing.T) {
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
	agent.set(func(r *agentpb.StatusReply) { r.Faults = []*agentpb.Fault{{Uid: "a", Phase: "active"}} })
	var addresses []string
	for i := range 7 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })

		addresses = append(addresses, l.Addr().String())
		if i < 6 {
			go passOn(l, agent.address, i == 0)
		}
	}
	answering, giveUp := context.WithCancelCause(t.Context())
	defer giveUp(nil)
	var responses atomic.Int32
	o := Options{TLSDir: dir, ServerName: "mooring-agent", Log: slog.New(slog.DiscardHandler)}
	all := haltAll(t.Context(), answering, o, addresses, func() {
		if responses.Add(1) == 6 {
			giveUp(errNoAnswer)
		}
	})
	for _, h := range all[:6] {
		require.Equal(t, Halted{Ended: []string{"a"}}, h)
	}
	require.ErrorIs(t, all[6].Err, errNoAnswer)
}

// passOn joins a caller of l with an address.
func passOn(l net.Listener, address string, hangsUp bool) {
	in, err := l.Accept()
	if err == nil && hangsUp {
		in.Close()
		in, err = l.Accept()
	}
	if err != nil {
		return
	}
	defer in.Close()
	out, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer out.Close()
	go func() { _, _ = io.Copy(in, out) }()
	_, _ = io.Copy(out, in)
}
