package daemon

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestNodeWideStatementDataStaysOnTheNode(t *testing.T) {
	e := newEdge(t, true)
	c := e.up()
	refused := func(err error) {
		t.Helper()
		require.Equal(t, codes.PermissionDenied, status.Code(err))
		require.ErrorContains(t, err, "run mooringctl on the node")
	}
	_, err := c.Explain(t.Context(), &agentpb.ExplainRequest{Instance: "orders"})
	refused(err)
	records, err := c.Records(t.Context(), &agentpb.RecordsRequest{})
	require.NoError(t, err)
	_, err = records.Recv()
	refused(err)

	snap := *e.agent.Snapshot()
	snap.Instances = []state.InstanceStatus{{Instance: snap.Instances[0].Instance, Operations: []state.Operation{{Name: "select"}}}}
	e.agent.snapshots.Publish(&snap)
	s, err := c.Status(t.Context(), &agentpb.StatusRequest{})
	require.NoError(t, err)
	require.Empty(t, s.GetInstances()[0].GetOperations())
	w, err := c.Watch(t.Context(), &agentpb.WatchRequest{Interval: durationpb.New(1)})
	require.NoError(t, err)
	_, err = w.Recv()
	require.Equal(t, codes.InvalidArgument, status.Code(err), "what it asks for is looked at as ever")
	w, err = c.Watch(t.Context(), &agentpb.WatchRequest{})
	require.NoError(t, err)
	s, err = w.Recv()
	require.NoError(t, err)
	require.Empty(t, s.GetInstances()[0].GetOperations(), "whether it asks for a brief one or not")
}

// FuzzApply rehearses whatever comes over the wire: it is answered, and nothing is changed.
func FuzzApply(f *testing.F) {
	f.Fuzz(func(t *testing.T, wire []byte) {
		var r agentpb.ApplyRequest
		if proto.Unmarshal(wire, &r) != nil {
			return // gRPC would not hand it on either
		}

		r.DryRun = true
		node := newFixture(t)
		node.AddInstance(t, "/db/orders", "orders")
		s := NewServer(node.agent(t), slog.New(slog.DiscardHandler))
		before := node.Content(t)
		reply, err := s.Apply(t.Context(), &r)
		if err == nil {
			_, err = proto.Marshal(reply)
			require.NoError(t, err)
		}
		require.Equal(t, before, node.Content(t))
	})
}

// FuzzQuestions sends whatever comes over the wire to each other method that has one answer.
func FuzzQuestions(f *testing.F) {
	methods := slices.DeleteFunc(slices.Clone(agentpb.Agent_ServiceDesc.Methods),
		func(m grpc.MethodDesc) bool { return m.MethodName == "Apply" })
	for i := range methods {
		for _, wire := range []string{
			"", "\x0a\x06orders", "\x0a\x06orders\x12\x02\x08\x01\x1a\x06\x08\xff\xff\xff\xff\x7f", "\x0a\x0e192.0.2.1:5432",
		} {
			f.Add(uint8(i), []byte(wire))
		}
	}

	node := newFixture(f)
	node.AddInstance(f, "/db/orders", "orders")
	s := NewServer(node.agent(f), slog.New(slog.DiscardHandler))
	f.Fuzz(func(t *testing.T, method uint8, wire []byte) {
		m := methods[int(method)%len(methods)]
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if m.MethodName == "Reach" {
			cancel() // no stranger is called
		}

		before := node.Content(t)
		reply, err := m.Handler(s, ctx, func(r any) error { return proto.Unmarshal(wire, r.(proto.Message)) }, nil)
		if err == nil {
			_, err = proto.Marshal(reply.(proto.Message))
			require.NoError(t, err)
		}
		require.Equal(t, before, node.Content(t))
	})
}
