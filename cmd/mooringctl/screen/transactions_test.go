package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestTransactionsAreRankedWithTheirSteps(t *testing.T) {
	after := func(seconds uint64) []trend.Sample {
		template := func(id, text string, rate uint64, idle time.Duration) *agentpb.CountedTemplate {
			n := rate * seconds
			sum := durationpb.New(time.Duration(n) * idle)
			return &agentpb.CountedTemplate{
				Id: id, Calls: n, Commits: n, Statements: 20 * n, Idle: sum,
				Steps: []*agentpb.CountedStep{{Digest: "d", Text: text, Calls: 20 * n, Idle: sum}},
			}
		}
		all := []*agentpb.CountedTemplate{
			template("frequent", "update \x1b[2J", 100, time.Millisecond), template("slow", "", 2, time.Second),
		}
		return Samples(&agentpb.CountersReply{
			Time:      &timestamppb.Timestamp{Seconds: int64(seconds)},
			Instances: []*agentpb.Counters{{Id: "a", Statements: true, Templates: all}},
		})
	}
	require.Empty(t, Build(nil, after(10), 0, "load").Transactions, "a new instance has no rates")
	require.Equal(t, "frequent", Build(after(10), after(15), 0, "calls").Transactions[0].ID)

	f := Build(after(10), after(15), 0, "load")
	f.LimitTransactions(1)
	mean := PerTransaction{Statements: 20, Application: 1}
	require.Equal(t, []Transaction{{
		Instance: "a", ID: "slow", Load: 2, Calls: 2, Commits: 2, PerTransaction: mean,
		Steps: []TransactionStep{{"d", "update \x1b[2J", mean}},
	}}, f.Transactions)
	text := strings.Join(f.Lines(120), "\n")
	require.Contains(t, text, "> update")
	require.NotContains(t, text, "\x1b")
}
