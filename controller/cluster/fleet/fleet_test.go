package fleet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/system/transport"
)

func TestAnAgentIsConnectedTo(t *testing.T) {
	started := time.Now()
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
	f, changes := newFleet(t, dir)
	f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
	becomes(t, f, "")
	require.Equal(t, "n1", <-changes)

	t.Run("its status is kept", func(t *testing.T) {
		s, err := f.Status("n1")
		require.NoError(t, err)
		require.Equal(t, "test", s.Reply.GetVersion())
		require.WithinRange(t, s.At, started, time.Now())
		require.NotZero(t, s.Session)
		require.Equal(t, map[string]int{"connected": 1}, f.Count())
	})
	t.Run("its news are told, and only news", func(t *testing.T) {
		require.Equal(t, "n1", <-changes, "the connection is reported")
		agent.set(func(r *agentpb.StatusReply) {
			r.Instances = []*agentpb.Instance{{Id: "a", Resources: &agentpb.Resources{MemoryUsageBytes: 1}}}
		})
		require.Equal(t, "n1", <-changes)
		agent.set(func(r *agentpb.StatusReply) { r.Instances[0].Resources.MemoryUsageBytes = 2 })
		agent.set(func(r *agentpb.StatusReply) { r.Faults = []*agentpb.Fault{{Uid: "f", Phase: "active"}} })
		require.Equal(t, "n1", <-changes)
		require.Empty(t, changes)
		s, err := f.Status("n1")
		require.NoError(t, err)
		require.Len(t, s.Reply.GetFaults(), 1)
		require.Equal(t, "f", s.Reply.GetFaults()[0].GetUid())
	})
	t.Run("that a server does not answer any more is news, and how far it is behind is not", func(t *testing.T) {
		up := true
		down := false
		agent.set(func(r *agentpb.StatusReply) { r.Instances[0].Active = &agentpb.Active{Up: &up, Role: "replica"} })
		require.Equal(t, "n1", <-changes)
		agent.set(func(r *agentpb.StatusReply) { r.Instances[0].Active.Lag = durationpb.New(time.Second) })
		agent.set(func(r *agentpb.StatusReply) { r.Instances[0].Active.Up = &down })
		require.Equal(t, "n1", <-changes)
		agent.set(func(r *agentpb.StatusReply) { r.Instances[0].Active = &agentpb.Active{Up: &up, Role: "primary"} })
		require.Equal(t, "n1", <-changes)
		require.Empty(t, changes)
	})
	t.Run("requests carry the epoch", func(t *testing.T) {
		r := &agentpb.ApplyRequest{Uid: "u", Instance: "i"}
		reply, err := f.Apply(t.Context(), "n1", 0, r)
		require.NoError(t, err)
		require.Equal(t, "i", reply.GetInstance())
		require.EqualValues(t, 7, agent.asked[0].GetEpoch())
		require.Zero(t, r.GetEpoch(), "the caller's request is left alone")
		f.SetEpoch(8)
		_, err = f.Apply(t.Context(), "n1", 0, r)
		require.NoError(t, err)
		require.EqualValues(t, 8, agent.asked[1].GetEpoch())
	})
	t.Run("it is asked for the past", func(t *testing.T) {
		past, err := f.History(t.Context(), "n1", &agentpb.HistoryRequest{Instance: "i"})
		require.NoError(t, err)
		require.Equal(t, "i", past.GetInstance())
		_, err = f.History(t.Context(), "n2", &agentpb.HistoryRequest{Instance: "i"})
		require.Equal(t, Missing, reasonOf(err, nil))
	})
	t.Run("its refusal is certain", func(t *testing.T) {
		_, err := f.Apply(t.Context(), "n1", 0, &agentpb.ApplyRequest{Uid: "no"})
		require.Equal(t, "it says no", Text(err))
		require.False(t, Uncertain(err))
	})
	t.Run("no answer is not", func(t *testing.T) {
		agent.mu.Lock()
		agent.slow = make(chan struct{})
		agent.mu.Unlock()
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, err := f.Apply(ctx, "n1", 0, &agentpb.ApplyRequest{Uid: "slow"})
		require.Equal(t, codes.DeadlineExceeded, status.Code(err))
		require.True(t, Uncertain(err))
	})
	t.Run("one that does not report ready is listened to all the same", func(t *testing.T) {
		f.Set([]Endpoint{{Node: "n1", Address: agent.address}})
		s, err := f.Status("n1")
		require.Equal(t, NotReady, reasonOf(err, nil))
		require.NotNil(t, s.Reply)
	})
	t.Run("one that is not listed any more is let go", func(t *testing.T) {
		f.Set(nil)
		_, err := f.Status("n1")
		require.ErrorContains(t, err, `no agent runs on node "n1"`)
		_, err = f.Apply(t.Context(), "n1", 0, &agentpb.ApplyRequest{})
		require.False(t, Uncertain(err))
	})
}

func TestAgentUnavailableReasons(t *testing.T) {
	ca := newAuthority(t)
	other := newAuthority(t)
	for name, c := range map[string]struct {
		ours   *authority
		name   string
		signed *authority
		until  time.Duration
		reply  func(*agentpb.StatusReply)
		want   Reason
		says   string
	}{
		"another authority's agent":  {ca, "mooring-agent", other, time.Hour, nil, Certificate, "certificate"},
		"another name":               {ca, "postgres", ca, time.Hour, nil, Certificate, "postgres"},
		"expired":                    {ca, "mooring-agent", ca, -time.Hour, nil, Certificate, "expired"},
		"our certificate is refused": {other, "mooring-agent", ca, time.Hour, nil, Certificate, "certificate"},
		"too old": {
			ca, "mooring-agent", ca, time.Hour, func(r *agentpb.StatusReply) { r.ProtocolVersion = 1 }, TooOld, "version 1",
		},
		"another node": {
			ca, "mooring-agent", ca, time.Hour, func(r *agentpb.StatusReply) { r.NodeName = "n2" }, WrongNode, `"n2"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			c.ours.write(dir, "mooring-controller", time.Hour)
			if c.ours != ca {
				// The agent is trusted; it is the agent that does not trust us.
				require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crt"), ca.pem, 0o600))
			}

			agent := newFakeAgent(t, "", c.signed, c.name, c.until)
			if c.reply != nil {
				c.reply(agent.reply)
			}

			f, _ := newFleet(t, dir)
			f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
			becomes(t, f, c.want)
			_, err := f.Status("n1")
			require.ErrorContains(t, err, c.says)
			require.ErrorContains(t, err, `"n1"`)
			_, err = f.Apply(t.Context(), "n1", 0, &agentpb.ApplyRequest{Uid: "u"})
			require.Error(t, err)
			require.False(t, Uncertain(err))
			require.Empty(t, agent.asked, "nothing was asked of it")
		})
	}

	t.Run("no files", func(t *testing.T) {
		agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
		f, _ := newFleet(t, t.TempDir())
		f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
		becomes(t, f, Certificate)
		_, err := f.Status("n1")
		require.ErrorContains(t, err, "tls.crt")
	})
	t.Run("nobody there", func(t *testing.T) {
		dir := t.TempDir()
		ca.write(dir, "mooring-controller", time.Hour)
		f, _ := newFleet(t, dir)
		f.Set([]Endpoint{{Node: "n1", Address: "127.0.0.1:1", Ready: true}})
		becomes(t, f, Unreachable)
	})
	t.Run("silent", func(t *testing.T) {
		dir := t.TempDir()
		ca.write(dir, "mooring-controller", time.Hour)
		agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
		f, changes := newFleet(t, dir)
		f.stale = 300 * time.Millisecond
		f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
		require.Equal(t, "n1", <-changes)
		becomes(t, f, Stale)
	})
	t.Run("not leading", func(t *testing.T) {
		dir := t.TempDir()
		ca.write(dir, "mooring-controller", time.Hour)
		agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
		f, _ := newFleet(t, dir)
		f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
		becomes(t, f, "")
		f.SetEpoch(0)
		becomes(t, f, NotLeading)
		_, err := f.Apply(t.Context(), "n1", 0, &agentpb.ApplyRequest{Uid: "u"})
		require.ErrorContains(t, err, "is not the leader")
		require.Empty(t, f.Count())
		require.Zero(t, f.Without(map[string]bool{"n2": true}), "the one that leads counts")
		f.SetEpoch(9)
		require.Equal(t, 1, f.Without(map[string]bool{"n1": true, "n2": true}))
		becomes(t, f, "")
	})
}

func TestEveryRequestHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for want, ctx := range map[time.Duration]context.Context{requestTimeout: t.Context(), time.Second: soon} {
			require.NoError(t, withDefaultTimeout(ctx, "", nil, nil, nil,
				func(ctx context.Context, _ string, _, _ any, _ *grpc.ClientConn, _ ...grpc.CallOption) error {
					end, ok := ctx.Deadline()
					require.True(t, ok)
					require.Equal(t, want, time.Until(end))
					return nil
				}))
		}
	})
}

func TestConnectionsComeBack(t *testing.T) {
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
	f, _ := newFleet(t, dir)
	f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
	becomes(t, f, "")
	before, err := f.Status("n1")
	require.NoError(t, err)

	agent.server.Stop()
	becomes(t, f, Unreachable)
	again := newFakeAgent(t, agent.address, ca, "mooring-agent", time.Hour)
	becomes(t, f, "")
	t.Run("in another session, in which an earlier decision does not hold", func(t *testing.T) {
		after, err := f.Status("n1")
		require.NoError(t, err)
		require.NotEqual(t, before.Session, after.Session)
		_, err = f.Apply(t.Context(), "n1", before.Session, &agentpb.ApplyRequest{Uid: "u"})
		require.Equal(t, Replaced, reasonOf(err, nil))
		require.Empty(t, again.asked)
		_, err = f.Apply(t.Context(), "n1", after.Session, &agentpb.ApplyRequest{Uid: "u"})
		require.NoError(t, err)
	})
}

func TestPriorityAgentsConnectWithoutDelay(t *testing.T) {
	const agents = 5000
	f, _ := newFleet(t, t.TempDir())
	f.First(map[string]bool{"n1": true})
	require.Zero(t, f.startDelay("n1", agents))
	var longest time.Duration
	for i := range agents {
		delay := f.startDelay(fmt.Sprint("other", i), agents)
		require.GreaterOrEqual(t, delay, headStart)
		longest = max(longest, delay)
	}

	require.Greater(t, longest, agents*connectSpacing/2, "the other connections are staggered")
	require.LessOrEqual(t, longest, headStart+agents*connectSpacing)
}

func TestCertificatesAreRotatedWithoutARestart(t *testing.T) {
	old := newAuthority(t)
	new := newAuthority(t)
	dir := t.TempDir()
	old.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", old, "mooring-agent", time.Hour)
	f, _ := newFleet(t, dir)
	f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
	becomes(t, f, "")
	agent.server.Stop()
	newFakeAgent(t, agent.address, new, "mooring-agent", time.Hour)
	becomes(t, f, Certificate)

	t.Run("a pair that cannot be read keeps the one before", func(t *testing.T) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "tls.key"), []byte("half a fil"), 0o600))
		time.Sleep(transport.CertificateCheckInterval)
		c, err := f.files.current()
		require.NoError(t, err)
		require.NotNil(t, c)
	})
	t.Run("a good one is taken up", func(t *testing.T) {
		new.write(dir, "mooring-controller", 2*time.Hour)
		becomes(t, f, "")
		require.WithinDuration(t, time.Now().Add(2*time.Hour), f.CertificateExpires(), 10*time.Minute)
	})
}

func TestAnAgentThatRestartsIsNotCountedAsAway(t *testing.T) {
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
	f, _ := newFleet(t, dir)
	f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
	becomes(t, f, "")
	long := func() { f.markSeen("n1", time.Now().Add(-restartGrace)) }

	f.Set([]Endpoint{{Node: "n1", Address: "127.0.0.1:1", Ready: true}})
	becomes(t, f, Unreachable)
	require.Empty(t, f.Count())
	long()
	require.Equal(t, map[string]int{string(Unreachable): 1}, f.Count())

	f.markSeen("n1", time.Now())
	f.Set(nil)
	require.Zero(t, f.Without(map[string]bool{"n1": true}), "its pod is being made anew")
	long()
	require.Equal(t, 1, f.Without(map[string]bool{"n1": true}))
}

func TestManyAgentsCostLittle(t *testing.T) {
	const n = 200
	ca := newAuthority(t)
	dir := t.TempDir()
	ca.write(dir, "mooring-controller", time.Hour)
	before := runtime.NumGoroutine()
	f, _ := newFleet(t, dir)
	var all []Endpoint
	for i := range n {
		all = append(all, Endpoint{Node: fmt.Sprint("n", i), Address: "127.0.0.1:1", Ready: true})
	}

	f.Set(all)
	require.Eventually(t, func() bool { return f.Count()[string(Unreachable)] == n }, eventually, 10*time.Millisecond)
	f.Set(all)
	f.Close()
	require.Eventually(t, func() bool { return runtime.NumGoroutine() <= before+2 }, eventually, 10*time.Millisecond)
}
