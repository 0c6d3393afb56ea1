package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// recorder is a fakeAgent that sends some records and then waits.
type recorder struct {
	fakeAgent
	unrecorded []string
	send       []*agentpb.Record
	asked      chan *agentpb.RecordsRequest
}

func (r *recorder) Records(ask *agentpb.RecordsRequest, stream grpc.ServerStreamingServer[agentpb.Record]) error {
	r.asked <- ask
	if r.fail != nil {
		return r.fail
	}

	err := stream.SendHeader(metadata.MD{record.UnrecordedHeader: r.unrecorded})
	if err != nil {
		return err
	}

	for _, rec := range r.send {
		if err := stream.Send(rec); err != nil {
			return err
		}
	}
	<-stream.Context().Done()
	return nil
}

func newRecorder(send ...*agentpb.Record) *recorder {
	return &recorder{send: send, asked: make(chan *agentpb.RecordsRequest, 10)}
}

func slowRecord() *agentpb.Record {
	return &agentpb.Record{
		Time: timestamppb.New(time.Unix(1, 0)), Kind: "slow", Class: "read", Instance: "/db/orders", User: "app", Client: "10.0.0.1:4711",
		Duration: durationpb.New(1500 * time.Millisecond), Rows: 3, Statement: "select ?", Operation: "select",
	}
}

func TestRecordsAreShownUntilTheTimeIsOver(t *testing.T) {
	lost := &agentpb.Record{Kind: "logout", Lost: 5}
	f := newRecorder(slowRecord(), lost)
	code, out, errs := ctl(serve(t, f), "records", "orders", "--kind", "slow,logout", "--kind", "refused", "--timeout", "1s")
	require.Equal(t, 1, code)
	require.Contains(t, errs, "5 records were missed")
	ask := <-f.asked
	require.Equal(t, "orders", ask.GetInstance())
	require.Equal(t, []string{"slow", "logout", "refused"}, ask.GetKinds())
	lines := strings.Split(strings.TrimSpace(out), "\n")
	require.Len(t, lines, 4, out)
	require.Contains(t, lines[0], "STATEMENT")
	require.Equal(t, []string{"slow", "read", "/db/orders", "app", "10.0.0.1:4711", "1.5s", "3", "-", "select", "?"},
		strings.Fields(lines[1])[1:])
	require.Equal(t, "5 records were missed", lines[2])
	require.Equal(t, []string{"logout", "-", "-", "-", "0s", "0", "-"}, strings.Fields(lines[3])[1:])
}

func TestAStreamThatLacksRecordsFails(t *testing.T) {
	unaudited := newRecorder()
	unaudited.unrecorded = []string{"write"}

	for says, f := range map[string]*recorder{
		"do not record all of write": unaudited,
		"has had a gap":              newRecorder(&agentpb.Record{Kind: record.KindGap}),
	} {
		code, _, errs := ctl(serve(t, f), "records", "--kind", "write", "-o", "json", "--timeout", "1s")
		require.Equal(t, 1, code)
		require.Contains(t, errs, says)
	}
}

func TestRecordsAsJSON(t *testing.T) {
	code, out, errs := ctl(serve(t, newRecorder(slowRecord(), slowRecord())), "records", "-o", "json", "--timeout", "1s")
	require.Zero(t, code, errs)
	var n int
	for d := json.NewDecoder(strings.NewReader(out)); d.More(); n++ {
		var rec map[string]any
		require.NoError(t, d.Decode(&rec))
		require.Equal(t, "select ?", rec["statement"])
		require.Equal(t, "1.500s", rec["duration"])
	}
	require.Equal(t, 2, n)
}

func TestClientNamesAreSanitized(t *testing.T) {
	bad := "\x1b]52;c;x\x07\x1b[2J\nroot\u202e\u009b"
	rec := &agentpb.Record{Kind: "refused", Class: bad, Instance: "/db/" + bad, User: bad, Client: bad, Code: bad, Statement: bad}
	code, out, errs := ctl(serve(t, newRecorder(rec)), "records", "--timeout", "1s")
	require.Zero(t, code, errs)
	require.Equal(t, 2, strings.Count(out, "\n"), "a head and one line")
	for _, c := range out {
		require.True(t, c == '\n' || c >= ' ' && c < 0x7f, "%q", out)
	}
	require.Contains(t, out, "?]52;c;x?")
}

// restless is a fakeAgent that goes away after each record. In the end it knows the instance no more.
type restless struct {
	fakeAgent
	asked []string
}

func (r *restless) Records(ask *agentpb.RecordsRequest, stream grpc.ServerStreamingServer[agentpb.Record]) error {
	r.asked = append(r.asked, fmt.Sprintf("%d of %d", ask.GetAfter(), ask.GetRun()))
	rec := slowRecord()
	switch len(r.asked) {
	case 1:
		rec.Number = 7
		rec.Run = 1
	case 2:
		return status.Error(codes.FailedPrecondition, "still probing")
	case 3:
		rec.Number = 12
		rec.Run = 1
		rec.Lost = 4
	case 4:
		rec.Number = 3
		rec.Run = 2
	default:
		return status.Error(codes.InvalidArgument, "no such instance")
	}

	if err := stream.Send(rec); err != nil {
		return err
	}
	return status.Error(codes.Unavailable, "the agent is stopped")
}

func TestRecordsGoOnWhereTheyWereWhenTheAgentIsThereAgain(t *testing.T) {
	f := new(restless)
	code, out, errs := ctl(serve(t, f), "records", "--follow")
	require.Equal(t, 2, code)
	require.Contains(t, errs, "no such instance")
	require.Equal(t, []string{"0 of 0", "7 of 1", "7 of 1", "12 of 1", "3 of 2"}, f.asked)
	var told []string
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); fields[1] == "slow" {
			line = "a record"
		}
		told = append(told, strings.TrimSpace(line))
	}

	const away = "the agent is stopped; waiting to reconnect"
	require.Contains(t, told[0], "STATEMENT")
	require.Contains(t, told[2], away)
	require.Equal(t, []string{"a record", told[2], "still probing; waiting to reconnect", "4 records were missed", "a record", told[2],
		"the agent restarted: the number of missed records is unknown", "a record", told[2]}, told[1:])
}

func TestRecordsThatAreRefusedOrEnd(t *testing.T) {
	f := newRecorder()
	f.fail = status.Error(codes.InvalidArgument, `kind "ddls" is none of ["slow"]`)
	code, _, errs := ctl(serve(t, f), "records", "--kind", "ddls")
	require.Equal(t, 2, code)
	require.Contains(t, errs, `kind "ddls" is none of`)
	f = newRecorder()
	f.fail = status.Error(codes.Unavailable, "the agent is stopped")
	code, _, errs = ctl(serve(t, f), "records", "--follow")
	require.Equal(t, 1, code, "it was never there")
	require.Contains(t, errs, "the agent is stopped")
	code, _, _ = ctl(serve(t, newRecorder()), "records", "a", "b")
	require.Equal(t, 2, code)
}
