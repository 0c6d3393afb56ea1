package explain

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestStatementsThatWorkLongerTogetherAreOneFinding(t *testing.T) {
	all := warnings(calm(6, spending(orders, 0, state.TimeSplit{CPU: step}), spending(commit, 0, state.TimeSplit{CPU: step})))
	require.Len(t, all, 1)
	require.Regexp(t, orders+".*"+commit+"|"+commit+".*"+orders, all[0].Evidence)
	require.Contains(t, all[0].Next, "check its plan")
}

func TestOnlyADroppedIndexIsAdvisedOn(t *testing.T) {
	for ddl, want := range map[string]bool{
		"drop index orders_id":                             true,
		"alter table orders drop constraint orders_pkey":   true,
		"alter table invoices drop constraint invoice_key": false,
		"alter table orders add column region text":        false,
		"": false,
	} {
		h := calm(6, spending(orders, 0, state.TimeSplit{CPU: 2 * step}))
		onset := &h.Points[len(h.Points)-6]
		onset.Changes = []state.Change{{Time: onset.Start, Kind: state.ChangeDDL, Digest: "ddl"}}
		h.Texts = map[string]string{orders: "select * from orders where id = ?", "ddl": ddl}

		all := warnings(h)
		require.Len(t, all, 1, ddl)
		require.Equal(t, want, strings.Contains(all[0].Next, "dropped index"), "%s: %s", ddl, all[0].Next)
	}
}

// The agent diagnoses each instance once per step.
func BenchmarkExplainFullHistory(b *testing.B) {
	h := history(120, func(p *trend.Summary) {
		for _, id := range "cdefghijkl" {
			p.Digests = append(p.Digests, digest(string(id), 100, 1e8, 1))
		}
	})
	b.ReportAllocs()
	for b.Loop() {
		page(h)
	}
}
