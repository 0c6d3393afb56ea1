package daemon

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// listener is one end of Records. As on the wire, what cannot be encoded ends it.
type listener struct {
	grpc.ServerStream
	ctx  context.Context
	sent chan *agentpb.Record
}

func (l *listener) Context() context.Context { return l.ctx }

func (l *listener) SendHeader(metadata.MD) error { return nil }

func (l *listener) Send(r *agentpb.Record) error {
	if _, err := proto.Marshal(r); err != nil {
		return err
	}
	l.sent <- r
	return nil
}

// withRecords is an agent with one instance whose statements are watched.
func withRecords(t *testing.T) *Agent {
	t.Helper()
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	snap := *a.Snapshot()
	snap.Probe = state.Probe{Mode: "fentry"}
	a.snapshots.Publish(&snap)
	a.records.Recorder().Watch(map[string]record.Origin{"/db/orders": {Engine: "postgresql", Sessions: true}})
	return a
}

func TestRecordsThatWouldNeverComeAreRefused(t *testing.T) {
	a := withRecords(t)
	s := NewServer(a, slog.New(slog.DiscardHandler))
	for name, c := range map[string]struct {
		request *agentpb.RecordsRequest
		code    codes.Code
		says    string
	}{
		"an unknown instance": {&agentpb.RecordsRequest{Instance: "nobody"}, codes.InvalidArgument, `"nobody"`},
		"an unknown kind": {
			&agentpb.RecordsRequest{Kinds: []string{"slow", "ddls"}}, codes.InvalidArgument, `kind "ddls" must be one of ["slow" "failed"`,
		},
	} {
		err := s.Records(c.request, nil)
		require.Equal(t, c.code, status.Code(err), name)
		require.ErrorContains(t, err, c.says, name)
	}

	a.probe.Open(t.Context(), "off")
	a.tick(t.Context())
	err := s.Records(&agentpb.RecordsRequest{Instance: "orders"}, nil)
	require.Equal(t, codes.FailedPrecondition, status.Code(err))
	require.ErrorContains(t, err, "switched off by --probe=off")
	a.snapshots.Publish(nil)
	err = s.Records(&agentpb.RecordsRequest{Instance: "orders"}, nil)
	require.Equal(t, codes.FailedPrecondition, status.Code(err))
	require.ErrorContains(t, err, "still probing")
}

func TestRecordsAreStreamedWhateverClientsCallThemselves(t *testing.T) {
	a := withRecords(t)
	s := NewServer(a, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	l := &listener{ctx: ctx, sent: make(chan *agentpb.Record)}
	ended := make(chan error)
	go func() {
		ended <- s.Records(&agentpb.RecordsRequest{Instance: "orders", Kinds: []string{"refused", "slow"}}, l)
	}()
	// Nothing tells that it has subscribed but a record.
	var first *agentpb.Record
	require.Eventually(t, func() bool {
		a.records.Recorder().Session(&record.Session{
			ID:       "/db/orders",
			Kind:     record.KindRefused,
			User:     "\xff",
			Database: "a\xd5\xc5",
			Code:     "28P01",
		})
		select {
		case first = <-l.sent:
			return true
		case <-time.After(10 * time.Millisecond):
			return false
		}
	}, fakenode.WaitTimeout, time.Millisecond)
	require.Equal(t, []string{`\xff`, `a\xd5\xc5`, "28P01", "refused"},
		[]string{first.GetUser(), first.GetDatabase(), first.GetCode(), first.GetKind()})
	a.records.Recorder().Statement(&record.Statement{ID: "/db/orders", Audited: true, Operation: "ddl"})
	a.records.Recorder().Statement(&record.Statement{
		ID:        "/db/orders",
		Slow:      true,
		Operation: "select",
		Text:      "select ?",
		Duration:  time.Second,
		Rows:      3,
	})
	for r := range l.sent {
		if r.GetKind() == "slow" {
			require.Equal(t, "select ?", r.GetStatement())
			require.Equal(t, time.Second, r.GetDuration().AsDuration())
			require.Equal(t, "read", r.GetClass())
			break
		}
		require.Equal(t, "refused", r.GetKind(), "the others were not asked for")
	}

	cancel()
	require.NoError(t, <-ended)
}

func TestAuditWithoutASinkIsLogged(t *testing.T) {
	const says = "auditing is enabled but records are not stored"
	log := &fakenode.Log{}
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.log = log
	a := f.agent(t)
	a.tick(t.Context())
	require.NotContains(t, log.String(), says, "none is wanted")
	_, err := a.probeAudit()
	require.ErrorContains(t, err, "--records")
	a.Close()
	f.configure = func(c *Config) { c.Audit = []string{"ddl"} }
	a = f.agent(t)
	a.tick(t.Context())
	a.tick(t.Context())
	require.Equal(t, 1, strings.Count(log.String(), says), "once, not at each tick")
	require.Contains(t, log.String(), "instance=/db/orders")

	a.Close()
	path := filepath.Join(f.Root, "records.jsonl")
	f.configure = func(c *Config) {
		c.Audit = []string{"ddl"}
		c.Records = path
	}
	a = f.agent(t)
	a.tick(t.Context())
	require.Equal(t, 1, strings.Count(log.String(), says))
	where, err := a.probeAudit()
	require.NoError(t, err)
	require.Contains(t, where, path)
}
