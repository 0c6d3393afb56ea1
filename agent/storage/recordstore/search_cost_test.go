package recordstore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Each segment repeats the definitions of statements and sessions. Allocating those again made a search three times as slow.
func TestASearchAllocatesLittleForFurtherSegments(t *testing.T) {
	cost := func(bytes int64) (records, allocations float64) {
		dir := t.TempDir()
		require.NoError(t, fill(dir, bytes, []string{"a"}))

		s := New(dir, 512<<20)
		q := Query{Key: "a", Since: time.Now().Add(-time.Hour), Until: time.Now(), GroupBy: []string{agentpb.ByTable, agentpb.ByUser}}
		allocations = testing.AllocsPerRun(1, func() {
			result, err := s.Search(t.Context(), q)
			require.NoError(t, err)
			records = float64(result.Matched)
		})
		return records, allocations
	}

	few, forFew := cost(1 << 20)
	many, forMany := cost(4 << 20)
	require.Less(t, (forMany-forFew)/(many-few), 0.2, "allocations for each further record")
}
