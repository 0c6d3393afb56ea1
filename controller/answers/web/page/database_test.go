package page_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const ledgerPath = "/databases/shop/ledger"

// ledger has two copies of each shard, which replicate each other. The last shard is slow, and the first not measured.
func ledgerDatabase(shards int) *query.Database {
	d := &query.Database{Name: "ledger", From: noon.Add(-time.Minute), To: noon, Live: true}
	for i := range shards {
		member := func(own, other int) query.Member {
			name := fmt.Sprint("ledger-", own)
			return query.Member{Name: name, Pod: name, Node: "n1", Health: "ok", Upstream: fmt.Sprint("ledger-", other)}
		}
		d.Shards = append(d.Shards, query.Shard{
			Name: fmt.Sprint("s", i), Members: []query.Member{member(2*i, 2*i+1), member(2*i+1, 2*i)},
			Activity: &query.Activity{Load: float64(i)}, Loads: []float32{float32(i), -1}, Calls: []float32{1, -1},
		})
	}

	lost := &d.Shards[0]
	slow := d.Shards[shards-1]
	lost.Activity = nil
	lost.Members[0].Health = "unknown"
	lost.Members[0].Error = markup
	d.Statements = []query.Statement{{
		Digest: "d1", Text: markup, Loads: make([]float32, shards), Shards: shards, MedianSeconds: 0.001,
		Slowest: query.Extreme{Shard: slow.Name, Member: slow.Members[0].Name, Value: 0.09},
	}}
	return d
}

func ledger(shards int) page.Source { return page.Source{Queries: answering(ledgerDatabase(shards))} }

func TestDatabasePage(t *testing.T) {
	for _, shards := range []int{2, 128} {
		text := textAt(t, ledger(shards), ledgerPath)
		require.Contains(t, text, fmt.Sprintf("No diagnosis of 1 of %d members", 2*shards))
		require.Regexp(t, `not in the sums:\s+ledger-0 on n1`, text)
		require.Contains(t, text, "load unknown")

		m, _ := visit(t, ledger(shards), ledgerPath+"?since=5m")
		var html strings.Builder
		require.NoError(t, m.Render(&html))
		require.NotContains(t, html.String(), "<img")
		require.Contains(t, html.String(), fmt.Sprintf(`"instances/shop/ledger-%d/statements/d1?since=5m"><code`, 2*shards-2))
		for i := range 2 * shards {
			require.Contains(t, html.String(), fmt.Sprintf(`"instances/shop/ledger-%d?since=5m"`, i))
		}
	}
}

func TestADatabaseOverTime(t *testing.T) {
	d := ledgerDatabase(2)
	source := page.Source{Queries: answering(d)}
	require.Contains(t, textAt(t, source, ledgerPath), "No statements were measured")

	outage := &agentpb.Finding{Severity: "critical", Title: "shard s0 has no primary", Since: timestamppb.New(d.From)}
	d.Incidents = []query.MemberFinding{{Finding: query.Message[*agentpb.Finding]{Value: outage}}}
	d.MissingHistory = []string{markup}
	d.Changes = []query.Change{{Time: d.From.Add(time.Second), Kind: query.ChangeFailover, Member: "ledger-1", Detail: markup}}
	d.ShardSeries = &query.Series{
		Calls: []float32{9, -1}, Latency: []float32{0.002, -1}, Errors: []float32{-1, -1}, Total: &query.Activity{ErrorsUnknown: true},
	}
	d.GatewayStatements = []query.Statement{{Digest: "d2", Text: "find account"}}
	text := textAt(t, source, ledgerPath)
	for _, want := range []string{
		`Calls per second.*Failover.*Mean latency.*2 ms.*Errors per secondUnknown`, "Shard s0 has no primary",
		"Incidents may be missing", "at the gateways.*find account",
	} {
		require.Regexp(t, "(?s)"+want, text)
	}
	m, _ := visit(t, source, ledgerPath)
	var html strings.Builder
	require.NoError(t, m.Render(&html))
	require.NotContains(t, html.String(), "<img")
	require.Contains(t, html.String(), `"databases/shop/ledger/statements/d1"`)
}

func TestAStatementAcrossShards(t *testing.T) {
	d := ledgerDatabase(3)
	for i, mean := range []float64{0.001, 0.001, 0.05} {
		d.Shards[i].Members[1].Activity = &query.Activity{CallsPerSecond: 10, MeanSeconds: mean, Load: 10 * mean}
	}
	var source page.Source
	source.Queries = querytest.Func(func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		require.Equal(t, []string{"ledger", "d1"}, []string{spec.Database, spec.Digest})
		return d, nil
	})
	require.Regexp(t, `(?s)not in the sums.*s2\|ledger-5 \|50 ms, 50× the median.*s0\|ledger-1`,
		textAt(t, source, ledgerPath+"/statements/d1"))
}

func TestADatabaseThatIsDownDiffersFromOneThatHasFailedOver(t *testing.T) {
	source := page.Source{Fleet: func(_ context.Context, f *page.Fleet) error {
		add := func(database string, shard query.ShardState) {
			f.Instances = append(f.Instances,
				query.InstanceState{
					Namespace:  "shop",
					Pod:        "a",
					Database:   database,
					Health:     "critical",
					Trouble:    "dead",
					ShardState: shard,
				},
				query.InstanceState{
					Namespace:  "shop",
					Pod:        "b",
					Database:   database,
					Health:     "ok",
					ShardState: query.ShardState{Is: "writable"},
				})
		}
		add("healed", query.ShardState{Is: "no-spare-copy", Severity: "warning", Title: "it has failed over"})
		add("broken", query.ShardState{Is: "no-primary", Severity: "critical", Title: "it has no primary"})
		return nil
	}}
	require.Regexp(t, `brokenDown2 instancesIt has no primary[^D]*healed[^D]*Every shard has a primary[^D]*It has failed over`,
		textAt(t, source, "/"))
}

func TestADatabaseWithoutItsGatewayIsDown(t *testing.T) {
	source := page.Source{Fleet: func(_ context.Context, f *page.Fleet) error {
		lost := query.ShardState{Is: v1alpha1.KindUnreachable, Severity: "critical", Title: "no gateway is running"}
		f.Instances = []query.InstanceState{
			{Namespace: "shop", Pod: "a", Database: "orders", Health: "ok", ShardState: lost},
			{Namespace: "shop", Pod: "pooler", Database: "orders", Health: "critical", Gateway: true},
		}
		return nil
	}}

	text := textAt(t, source, "/")
	require.Contains(t, text, "ordersDown2 instancesNo gateway is running")
	require.NotContains(t, text, "Every shard has a primary")
}
