package recordstore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

func TestEachSearchHasOnlyItsOwnRecordsAndGaps(t *testing.T) {
	now := time.Now()
	s := New(t.TempDir(), 1<<20)
	keep := func(r record.Record, text string) {
		r.Time = now
		r.Statement = text
		r.Tables = sqltext.UsesOf(sqltext.PostgreSQL, text)
		s.Keep("a", r)
	}
	keep(record.Record{Kind: "write", Class: "write", Rows: 3000}, "delete from message")
	keep(record.Record{Kind: "write", Class: "write", Ordinary: true}, "delete from message where id = ?")
	keep(record.Record{Kind: "read", Class: "read", Rules: "cards"}, "table cards")
	keep(record.Record{Kind: "read", Class: "read", Rules: "quiet"}, "table loans")
	keep(record.Record{Kind: "privilege", Class: "privilege"}, "grant usage on schema mooring to mooring")
	keep(record.Record{Kind: "failed", Class: "read", Code: "1064"}, "select …")
	s.Keep("a", record.Record{Kind: record.KindGap, Class: "write", Reason: agentpb.GapRate, Since: now, Time: now})
	require.NoError(t, s.Flush(Round{Now: now}))

	for _, c := range []struct {
		filter        *agentpb.RecordFilter
		matched, gaps int
	}{
		{&agentpb.RecordFilter{}, 5, 0},
		{&agentpb.RecordFilter{Kinds: []string{"write"}}, 2, 1},
		{&agentpb.RecordFilter{Table: "message"}, 1, 0},
		{&agentpb.RecordFilter{Table: "nosuch"}, 0, 0},
		{&agentpb.RecordFilter{Table: "mooring.heartbeat"}, 1, 0},
		{&agentpb.RecordFilter{Rule: "cards,other"}, 1, 0},
	} {
		found, err := s.Search(t.Context(),
			Query{Key: "a", Since: now.Add(-time.Minute), Until: now.Add(time.Minute), Filter: c.filter, Limit: 9})
		require.NoError(t, err)
		require.Len(t, found.Records, c.matched, c.filter)
		require.Len(t, found.Gaps, c.gaps, c.filter)
	}
}

func TestAFailedPrepareWithoutATextMayConcernAnyTable(t *testing.T) {
	for code, gaps := range map[string]int{"42703": 1, "42601": 0} {
		now := time.Now()
		s := New(t.TempDir(), 1<<20)
		s.Keep("a", record.Record{Kind: record.KindFailed, Operation: "prepare", Code: code, Time: now})
		require.NoError(t, s.Flush(Round{Now: now}))

		filter := &agentpb.RecordFilter{Table: "cards"}
		found, err := s.Search(t.Context(),
			Query{Key: "a", Since: now.Add(-time.Minute), Until: now.Add(time.Minute), Filter: filter, Limit: 9})
		require.NoError(t, err)
		require.Len(t, found.Gaps, gaps, code)
	}
}
