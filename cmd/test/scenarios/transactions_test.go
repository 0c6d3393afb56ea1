//go:build scenario

package scenarios

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// An application reads rows one at a time, and calls another service before it commits. top shows both without a login.
func TestTopShowsLoopsAndIdleTimeInTransactions(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		work := strings.Repeat("SELECT price FROM item WHERE id = 1;\nSELECT stock FROM item WHERE id = 1;\n", 20) +
			"UPDATE item SET stock = stock - 1;\n\\sleep 300 ms\n"
		for pod, script := range map[string]string{"orders-0": "BEGIN;\n" + work + "COMMIT;\n", "orders-1": work} {
			db := b.Postgres(pod, testbed.Spec{})
			db.Query("CREATE TABLE item AS SELECT 1 AS id, 5 AS price, 0 AS stock")
			db.Pgbench(script, "-c 1")
		}
		b.Policy("orders", "engine: postgresql")
		dba := b.User("dba", "mooring-diagnose")
		b.T.Log(dba.Await(`(?s)TRANSACTION.*> select price.*> update item`, "mooring", "top", "orders-0", "--once"))
		require.NotContains(b.T, dba.Await("update item", "mooring", "top", "orders-1", "--once"), "TRANSACTION")

		b.Eventually("mooringctl has the template", func(t *assert.CollectT) {
			out, err := b.Ctl("top", "--once", "-o", "json")
			require.NoError(t, err)
			var f screen.Frame
			require.NoError(t, json.Unmarshal([]byte(out), &f))
			require.Len(t, f.Transactions, 1)
			x := f.Transactions[0]
			var repeats []float64
			for _, s := range x.Steps {
				repeats = append(repeats, s.Statements)
			}
			require.Equal(t, []float64{1, 20, 20, 1, 1}, repeats)
			require.Equal(t, []float64{43, x.Calls}, []float64{x.Statements, x.Commits})
			require.GreaterOrEqual(t, x.Steps[3].Application, 0.29)
		})
	})
}
