package screen

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestALargeDatabaseFitsOnAScreen(t *testing.T) {
	d := &query.Database{Name: "ledger", Live: true, Statements: []query.Statement{{Digest: "d1", Text: "select ?"}}}
	for i := range 256 {
		d.Shards = append(d.Shards, query.Shard{
			Name: fmt.Sprint("s", i), Members: []query.Member{{Name: fmt.Sprint("db-", i), Health: "ok"}},
			Activity: &query.Activity{Load: float64(i)}, Loads: []float32{0, -1, float32(i)},
		})
	}
	d.Shards[7].Activity = nil
	d.Shards[7].Members[0].Health = "unknown"
	var f Frame
	f.ShowDatabases([]*query.Database{d}, DatabaseView{Statements: 5})
	require.Less(t, len(f.Lines(120)), 24)
	require.Regexp(t, `(?s)UNKNOWN  no diagnosis of 1 .*\ns7 [^\n]*\ns255 [^\n]*▁ █.*246 more shards`,
		strings.Join(f.Lines(120), "\n"))

	f.Instances = []Instance{{Name: "db-0"}, {Name: "other"}}
	f.Digests = []Digest{{ID: "d1", Text: "select ?", name: "db-0"}, {ID: "d1", Text: "select ?", name: "other"}}
	require.Equal(t, 2, strings.Count(strings.Join(f.Lines(120), "\n"), "select ?"), "the sum replaces only the member's row")
}
