package recordstore

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

const (
	testTrace = "4bf92f3577b34da6a3ce929d0e0e4736"
	testBytes = 16 << 20
)

var start = time.UnixMicro(1799100000000000)

// full returns a record with every field that is stored.
func full() record.Record {
	const text = "select pan from billing.cards join owners"
	return record.Record{
		Time: start, Kind: record.KindFailed, Class: record.KindRead, User: "ann\x00", Database: "shop", Role: "auditor",
		Application: "报表", Client: "[fd00::1]:5000", Proxy: "10.0.0.9:81", Digest: "00c0ffee00c0ffee", Statement: text,
		Operation: "select", Code: "57014", Statements: 2, DurationSeconds: 2.5, FirstByteSeconds: 2.25, BlockedSeconds: 0.000001,
		Rows: 3, RequestBytes: 4, ResponseBytes: 5, DiskReadBytes: 6, Abandoned: true, Drops: true,
		Traceparent: "00-" + testTrace + "-00f067aa0ba902b7-01", CPUSeconds: 0.1, RunQueueSeconds: 0.2, DiskSeconds: 0.3,
		ClientSeconds: 0.4, AsleepSeconds: 0.5, QueuedSeconds: 0.6, UnattributedSeconds: 0.4,
		Tags: "route=/pay", Rules: "cards\npii", Tables: sqltext.UsesOf(sqltext.PostgreSQL, text),
	}
}

func slowAt(at time.Time, seconds float64) record.Record {
	return record.Record{
		Time: at, Kind: record.KindSlow, Class: record.KindWrite, User: "app", Client: "10.0.0.1:4000", DurationSeconds: seconds,
		Digest: "1111111111111111", Statement: "update a set b = ?", Tables: sqltext.UsesOf(sqltext.MySQL, "update a"),
	}
}

func find(t testing.TB, s *Store, key string, edits ...func(*Query)) Result {
	q := Query{Key: key, Since: start.Add(-time.Hour), Until: start.Add(24 * time.Hour), Limit: 100}
	for _, edit := range edits {
		edit(&q)
	}
	r, err := s.Search(t.Context(), q)
	require.NoError(t, err)
	return r
}

func filtered(f *agentpb.RecordFilter) func(*Query) { return func(q *Query) { q.Filter = f } }

func flush(t testing.TB, s *Store, r Round) {
	if r.Now.IsZero() {
		r.Now = start
	}
	require.NoError(t, s.Flush(r))
}

// flood adds slow records in rounds, one each millisecond from a time on.
func flood(t testing.TB, s *Store, key string, from time.Time, rounds int) (added uint64) {
	for range rounds {
		for range 4000 {
			added++
			s.Keep(key, slowAt(from.Add(time.Duration(added)*time.Millisecond), 0.2))
		}
		flush(t, s, Round{})
	}
	return added
}

func diskUse(t testing.TB, s *Store) (bytes int64) {
	names, err := filepath.Glob(s.root + "/*/*")
	require.NoError(t, err)
	for _, name := range names {
		bytes += fileSize(name)
	}
	return bytes
}

func dropped(r Result) (n uint64) {
	for _, g := range r.Gaps {
		n += g.Count
	}
	return n
}

func TestCompatRecordStore(t *testing.T) {
	contract.Fixture(t, "records-v1", func(t *testing.T, dir string) {
		s := New(filepath.Join(dir, "records-v1"), testBytes)
		s.Keep("a", full())
		s.Keep("a", record.Record{Kind: record.KindGap, Reason: record.GapProbe, Since: start, Time: start.Add(time.Second), Rows: 7})
		flush(t, s, Round{})
	}, func(t *testing.T, dir string) {
		r := find(t, New(filepath.Join(dir, "records-v1"), testBytes), "a")
		require.Equal(t, []record.Record{full()}, r.Records)
		require.Equal(t, []Gap{{Reason: record.GapProbe, Count: 7, Since: start, Until: start.Add(time.Second)}}, r.Gaps)
	})
}

func TestFilters(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	s.Keep("a", slowAt(start.Add(time.Second), 0.2))
	flush(t, s, Round{})
	s.Keep("a", full()) // it is only in memory
	s.Keep("b", full())
	for name, f := range map[string]*agentpb.RecordFilter{
		"kind": {Kinds: []string{"failed"}}, "class": {Kinds: []string{"ddl", "read"}}, "drop": {Kinds: []string{record.KindDrop}},
		"duration": {MinDuration: durationpb.New(2500 * time.Millisecond)}, "digest": {Digest: "00c0ffee"}, "code": {Code: "57014"},
		"user": {User: "ann\x00"}, "role": {User: "auditor"}, "address": {Client: "fd00::1"}, "port": {Client: "[fd00::1]:5000"},
		"network": {Client: "fd00::/8"}, "table": {Table: "CARDS"}, "schema": {Table: "billing.c*"}, "trace": {TraceId: testTrace},
		"tag": {Tags: map[string]string{"route": "/pay"}}, "rule": {Rule: "pii"}, "any rule": {Rule: agentpb.AnyRule},
	} {
		assert.Equal(t, []record.Record{full()}, find(t, s, "a", filtered(f)).Records, name)
	}

	for _, f := range []*agentpb.RecordFilter{
		{Client: "[fd00::1]:5001"}, {Client: "10.0.0.10"}, {Table: "public.cards"}, {Rule: "card"}, {User: "app", Code: "57014"},
		{TraceId: strings.Repeat("1", 32)}, {Tags: map[string]string{"route": "/"}},
	} {
		assert.Empty(t, find(t, s, "a", filtered(f)).Records, f)
	}

	before := func(q *Query) { q.Until = start.Add(-time.Second) }
	assert.Empty(t, find(t, s, "a", before).Records)
	assert.Len(t, find(t, s, "a", before, func(q *Query) { q.Running = true }).Records, 1)
}

func TestOrderAndGroupsAcrossSegments(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	s.Keep("a", slowAt(start, 9))
	s.Keep("a", full())
	n := flood(t, s, "a", start, 3)
	latest := find(t, s, "a")
	require.Equal(t, n+2, latest.Matched)
	require.Len(t, latest.Records, 100)
	for i, r := range latest.Records {
		require.Equal(t, start.Add(time.Duration(int(n)-i)*time.Millisecond), r.Time)
	}
	slowest := find(t, s, "a", func(q *Query) {
		q.Slowest = true
		q.Limit = 2
	})
	require.Equal(t, []record.Record{slowAt(start, 9), full()}, slowest.Records)

	var groups []string
	for _, g := range find(t, s, "a", func(q *Query) { q.GroupBy = []string{"table", "tag:route"} }).Groups {
		groups = append(groups,
			fmt.Sprint(g.GetKeys(), g.GetCount(), g.GetFailed(), g.GetTotal().AsDuration(), g.GetLongest().AsDuration()))
	}
	require.ElementsMatch(t, []string{"[a ] 12001 0 40m9s 9s", "[billing.cards /pay] 1 1 2.5s 2.5s", "[owners /pay] 1 1 2.5s 2.5s"}, groups)
}

func TestAFloodPushesOutOnlyItselfAndIsCounted(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	drop := record.Record{Time: start, Kind: record.KindDDL, Class: record.KindDDL, Drops: true, Statement: "drop table cards"}
	s.Keep("a", drop)
	s.Keep("quiet", slowAt(start, 1))
	for i := range 2 * minShares {
		flood(t, s, fmt.Sprint("flood", i), start, 7)
	}
	added := flood(t, s, "a", start, 20)
	for range 20_000 { // more than one round takes
		failed := drop
		failed.Kind = record.KindFailed
		s.Keep("a", failed)
		added++
	}
	flush(t, s, Round{})
	flush(t, s, Round{})

	require.LessOrEqual(t, diskUse(t, s), int64(testBytes))
	s = New(s.root, testBytes)
	all := find(t, s, "a")
	require.NotZero(t, dropped(all))
	require.Equal(t, added+1, all.Matched+dropped(all), "each record is stored or counted")
	require.Contains(t, find(t, s, "a", filtered(&agentpb.RecordFilter{Kinds: []string{record.KindDrop}}), func(q *Query) {
		q.Limit = 20_001
	}).Records, drop)
	require.Equal(t, Result{Matched: 1, Records: []record.Record{slowAt(start, 1)}}, find(t, s, "quiet"))
}

func TestReadsOfAnAuditedTableDoNotPushOutItsDDL(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	alter := record.Record{
		Time:      start,
		Kind:      record.KindDDL,
		Class:     record.KindDDL,
		Rules:     "cards",
		Statement: "alter table cards add pin int",
	}
	s.Keep("a", alter)
	for i := range 80_000 {
		read := slowAt(start.Add(time.Duration(i)*time.Millisecond), 0.2)
		read.Rules = alter.Rules
		s.Keep("a", read)
		if i%4000 == 0 {
			flush(t, s, Round{})
		}
	}
	flush(t, s, Round{})

	found := find(t, s, "a", filtered(&agentpb.RecordFilter{Kinds: []string{record.KindDDL}, Rule: "cards"}))
	require.NotZero(t, dropped(found))
	require.Equal(t, []record.Record{alter}, found.Records)
}

func TestAFullDiskAnswersFromMemoryAndCatchesUp(t *testing.T) {
	s := New(t.TempDir()+"/history", testBytes)
	const added = 20_000
	for i := range added {
		s.Keep("a", slowAt(start.Add(time.Duration(i)), 0.2))
		if i%1000 == 0 {
			flush(t, s, Round{Full: true})
		}
	}
	s.Keep("a", slowAt(start, 30))
	s.Keep("a", full())
	require.NoDirExists(t, s.root)
	during := find(t, s, "a", func(q *Query) { q.Slowest = true })
	require.Equal(t, []record.Record{slowAt(start, 30), full()}, during.Records[:2])
	require.Equal(t, agentpb.GapDisk, during.Gaps[0].Reason)
	require.EqualValues(t, added+2, during.Matched+dropped(during))

	flush(t, s, Round{})
	after := find(t, New(s.root, testBytes), "a")
	require.Equal(t, []uint64{during.Matched, dropped(during)}, []uint64{after.Matched, dropped(after)})
}

func TestAFailedWriteIsRepeated(t *testing.T) {
	root := filepath.Join(t.TempDir(), "records")
	require.NoError(t, os.WriteFile(root, nil, 0o600))
	s := New(root, testBytes)
	s.Keep("a", full())
	require.Error(t, s.Flush(Round{Now: start}))
	require.NoError(t, os.Remove(root))
	flush(t, s, Round{})
	require.Equal(t, []record.Record{full()}, find(t, New(root, testBytes), "a").Records)
}

func TestHiddenTextsLeaveTheDisk(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	s.Keep("a", full())
	flush(t, s, Round{})
	s.Keep("a", slowAt(start, 1))
	hidden := find(t, s, "a", func(q *Query) { q.NoText = true })
	flush(t, s, Round{NoText: []string{"a"}})
	require.Equal(t, hidden, find(t, s, "a"))
	require.Len(t, hidden.Records, 2)
	names, _ := filepath.Glob(s.root + "/*/*")
	for _, name := range names {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NotRegexp(t, "select pan|billing|owners|update", string(data))
	}

	flush(t, s, Round{})
	s.Keep("a", slowAt(start.Add(time.Second), 1))
	require.NotEmpty(t, find(t, s, "a").Records[0].Statement)
}

func TestRecordsExpire(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	s.Keep("a", full())
	flush(t, s, Round{})
	later := start.Add(20 * segmentSpan)
	flush(t, s, Round{Now: later})
	require.NotZero(t, diskUse(t, s))
	flush(t, s, Round{Now: later.Add(time.Hour), Expired: start.Add(2 * segmentSpan)})
	require.Zero(t, diskUse(t, s))
	require.Empty(t, s.instances)
}

func TestSearchesSeeEachRecordOnceWhileItIsWritten(t *testing.T) {
	s := New(t.TempDir(), 1<<30)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		for range 200 {
			assert.NoError(t, s.Flush(Round{Now: start}))
		}
	})
	for i := range 300 {
		for range 10 {
			s.Keep("a", slowAt(start, 1))
		}
		require.EqualValues(t, 10*(i+1), find(t, s, "a").Matched)
	}
}
