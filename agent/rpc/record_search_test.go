package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

func TestANewInstanceLacksNothingFromTheAgentsDowntime(t *testing.T) {
	now := time.Now()
	g := recordstore.Gap{Reason: record.GapStopped, Since: now.Add(-time.Minute), Until: now}
	require.True(t, precedesInstance(g, trendbook.Identity{First: now.Add(-time.Second)}))
	require.False(t, precedesInstance(g, trendbook.Identity{First: now.Add(-time.Hour)}))

	g.Reason = agentpb.GapDamaged
	require.False(t, precedesInstance(g, trendbook.Identity{First: now}))
}

func TestADowntimeSoonAfterTheFirstSightIsAGap(t *testing.T) {
	first := time.Now().Truncate(time.Second)
	at := func(seconds int) time.Time { return first.Add(time.Duration(seconds) * time.Second) }

	for name, stopped := range map[string]time.Time{"after the first sight": at(5), "saved just before it": at(-4)} {
		store := recordstore.New(t.TempDir(), 1<<20)
		store.Keep("a", record.Record{Kind: record.KindGap, Reason: record.GapStopped, Since: at(-60), Time: at(1)})
		require.NoError(t, store.Flush(recordstore.Round{Now: at(2)}))
		store.Keep("a", record.Record{Kind: record.KindGap, Reason: record.GapStopped, Since: stopped, Time: at(12)})

		found, err := store.Search(t.Context(), recordstore.Query{
			Key: "a", Since: at(-5), Until: at(600), Limit: 1,
			OmitsGap: func(g recordstore.Gap) bool { return precedesInstance(g, trendbook.Identity{First: first}) },
		})
		require.NoError(t, err)
		require.Equal(t, []recordstore.Gap{{Reason: record.GapStopped, Since: stopped, Until: at(12)}}, found.Gaps, name)
	}
}
