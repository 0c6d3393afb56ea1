package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// movingAgent has moved an instance that has clients, and hears of them after its second look.
type movingAgent struct {
	fakeAgent
	looks int
}

func tookMillis(p50, p99 int) *agentpb.StatementTimes {
	return &agentpb.StatementTimes{
		P50: durationpb.New(time.Duration(p50) * time.Millisecond),
		P99: durationpb.New(time.Duration(p99) * time.Millisecond),
	}
}

func (f *movingAgent) Apply(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	reply, err := f.fakeAgent.Apply(ctx, r)
	reply.LastMove = &agentpb.LastMove{To: "1", Before: tookMillis(1, 2)}
	return reply, err
}

func (f *movingAgent) Status(ctx context.Context, r *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	s, err := f.fakeAgent.Status(ctx, r)
	m := &agentpb.LastMove{To: "1", Before: tookMillis(1, 2), During: tookMillis(2, 4)}

	f.looks++
	if f.looks > 1 {
		m.After = tookMillis(1, 3)
	}

	s.Instances[0].LastMove = m
	return s, err
}

// slowAgent finishes a pin after its progress was read twice.
type slowAgent struct {
	fakeAgent
	read chan struct{}
}

func (f *slowAgent) Apply(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	<-f.read
	<-f.read
	if !r.GetForce() {
		return nil, errors.New("not forced")
	}
	return f.fakeAgent.Apply(ctx, r)
}

func (f *slowAgent) Status(ctx context.Context, r *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	s, err := f.fakeAgent.Status(ctx, r)
	s.Instances[0].Moving = true
	s.Instances[0].PlacementError = "its memory is migrating to node 1 (3% done, about 3h30m left)"
	f.read <- struct{}{}
	return s, err
}

func TestAPinShowsItsProgress(t *testing.T) {
	t.Parallel()
	code, stdout, stderr := ctl(serve(t, &slowAgent{read: make(chan struct{}, 10)}), "pin", "orders", "--node", "1", "--force")
	require.Zero(t, code, stderr)
	require.Equal(t, 1, strings.Count(stdout, "(3% done, about 3h30m left)\n"), stdout)
}

func TestAPinSaysWhatClientsNotice(t *testing.T) {
	const says = "statements: p99 2ms (median 1ms) before the move, p99 4ms (median 2ms) during it, p99 3ms (median 1ms) after it\n"
	socket := serve(t, &movingAgent{})
	code, stdout, stderr := ctl(socket, "pin", "orders", "--node", "1")
	require.Zero(t, code, stderr)
	require.Contains(t, stdout, says)
	_, stdout, _ = ctl(socket, "pin", "orders", "--node", "1", "-o", "json")
	require.Contains(t, stdout, `"after"`)
	_, stdout, _ = ctl(socket, "instances", "-l")
	require.Contains(t, stdout, "orders moved to NUMA node 1 at")
	require.Contains(t, stdout, says)
}
