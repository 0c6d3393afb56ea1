package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestTopShowsErrorsOfUnreadTLSAsUnknown(t *testing.T) {
	samples := func(second int64, calls, errors uint64) []trend.Sample {
		return Samples(&agentpb.CountersReply{Time: timestamppb.New(time.Unix(second, 0)), Instances: []*agentpb.Counters{{
			Id: "a", Name: "orders", Engine: "postgresql", Statements: true,
			Total:   &agentpb.CountedCalls{Calls: calls, Errors: errors},
			Unread:  &agentpb.Unread{Encrypted: calls / 2},
			Digests: []*agentpb.CountedDigest{{Id: "tls", Counts: &agentpb.CountedCalls{Calls: calls / 2}}},
		}}})
	}
	for errors, want := range map[uint64]string{0: "unknown", 4: ">=4.00"} {
		frame := Build(samples(0, 0, 0), samples(1, 100, errors), 5, "load")
		lines := frame.Lines(120)
		require.Equal(t, want, strings.Fields(lines[3])[3])
		require.Equal(t, "orders: errors, logins and digests are unknown for 50% of requests (TLS)", lines[4])
		require.Contains(t, lines[5], "statements.tlsText")
		require.Equal(t, []string{"unknown", "unknown", "orders", "tls"}, strings.Fields(lines[8])[5:])
	}
}
