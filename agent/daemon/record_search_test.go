package daemon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

func TestOnlyASearchForAnUnrecordedClassHasItsGap(t *testing.T) {
	a := withRecords(t)
	now := time.Now()
	in := &state.InstanceStatus{Statements: &state.Statements{Threshold: time.Second}}
	writes := []string{"write"}

	for _, c := range []struct {
		filter *agentpb.RecordFilter
		gaps   int
	}{
		{&agentpb.RecordFilter{Kinds: writes, Table: "message"}, 1},
		{&agentpb.RecordFilter{Kinds: writes, MinDuration: durationpb.New(time.Millisecond)}, 1},
		{&agentpb.RecordFilter{Kinds: writes, MinDuration: durationpb.New(time.Second)}, 0},
		{&agentpb.RecordFilter{Kinds: writes, Code: "23505"}, 0},
		{&agentpb.RecordFilter{Kinds: writes, Rule: "cards"}, 0},
		{&agentpb.RecordFilter{Kinds: []string{"privilege", "drop"}}, 0},
		{nil, 0},
	} {
		q := &recordstore.Query{Filter: c.filter, Since: now.Add(-time.Hour), Until: now}
		gaps := a.components().UnrecordedKinds(trendbook.Identity{ID: "/db/orders", First: now}, in, q)
		require.Len(t, gaps, c.gaps, c.filter)
		for _, g := range gaps {
			require.True(t, g.Affects(c.filter))
		}
	}
}
