package recordstore

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

func change(at time.Time, text string) record.Record {
	return record.Record{
		Time: at, Kind: record.KindDDL, Class: record.KindDDL, Drops: sqltext.Drops(sqltext.PostgreSQL, []byte(text)),
		Statement: text, Tables: sqltext.UsesOf(sqltext.PostgreSQL, text), User: "app", Client: "10.0.0.1:4000",
	}
}

// tenDrops stores one an hour, and returns the directory and the path of their segment.
func tenDrops(t *testing.T) (root, path string) {
	s := New(t.TempDir(), testBytes)
	for i := range 10 {
		s.Keep("a", change(start.Add(time.Duration(i)*time.Hour), fmt.Sprintf("drop table cards_%dx", i)))
		flush(t, s, Round{})
	}
	return s.root, name{start.UnixMicro(), drop}.path(s.dirOf("a"))
}

// reopen returns a Store of an agent that starts after all records of a test.
func reopen(root string) *Store {
	s := New(root, testBytes)
	s.opened = start.Add(20 * time.Hour)
	return s
}

func read(t *testing.T, path string) []byte {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return data
}

// write makes a new file, because ext4 flushes one that is truncated and written again.
func write(t *testing.T, path string, data []byte) {
	require.NoError(t, os.RemoveAll(path))
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// requireEachFoundOrInAGap checks the result of a search of tenDrops.
func requireEachFoundOrInAGap(t *testing.T, r Result, what string) {
	for i := range 10 {
		at := start.Add(time.Duration(i) * time.Hour)
		found := slices.ContainsFunc(r.Records, func(x record.Record) bool {
			return x.Time.Equal(at) && x.User == "app" && x.Statement == fmt.Sprintf("drop table cards_%dx", i)
		})
		inGap := slices.ContainsFunc(r.Gaps, func(g Gap) bool {
			return g.Reason == agentpb.GapDamaged && !at.Before(g.Since) && !at.After(g.Until)
		})
		require.True(t, found || inGap, "%s: record %d, gaps %v", what, i, r.Gaps)
	}
}

func TestDamageIsAGapAndCostsOnlyItsFrame(t *testing.T) {
	root, segment := tenDrops(t)
	byTable := filtered(&agentpb.RecordFilter{Table: "cards_*"})
	require.Empty(t, find(t, reopen(root), "a", byTable).Gaps)

	for _, path := range []string{segment, segment + textsSuffix} {
		whole := read(t, path)
		for i := range whole {
			write(t, path, whole[:i])
			cut := find(t, reopen(root), "a", byTable)
			requireEachFoundOrInAGap(t, cut, fmt.Sprint("cut at ", i))
			require.GreaterOrEqual(t, len(cut.Records), 10*i/len(whole)-1)

			flipped := slices.Clone(whole)
			flipped[i] ^= 1 << (i % 8)
			write(t, path, flipped)
			r := find(t, reopen(root), "a", byTable)
			requireEachFoundOrInAGap(t, r, fmt.Sprint("wrong bit at ", i))
			require.GreaterOrEqual(t, len(r.Records), 9, "wrong bit at %d of %s", i, path)
		}
		write(t, path, whole)
	}
}

func TestAMissingFileIsAGap(t *testing.T) {
	root, segment := tenDrops(t)
	texts := read(t, segment+textsSuffix)
	require.NoError(t, os.Remove(segment+textsSuffix))
	require.Empty(t, find(t, reopen(root), "a").Gaps, "a policy can remove texts")
	for _, needsTables := range []func(*Query){
		filtered(&agentpb.RecordFilter{Table: "cards_*"}),
		func(q *Query) { q.GroupBy = []string{agentpb.ByTable} },
	} {
		require.Equal(t, agentpb.GapTextless, find(t, reopen(root), "a", needsTables).Gaps[0].Reason)
	}

	write(t, segment+textsSuffix, texts)
	require.NoError(t, os.Remove(segment))
	requireEachFoundOrInAGap(t, find(t, reopen(root), "a"), "removed")

	later := func(q *Query) { q.Since = start.Add(21 * time.Hour) }
	require.Empty(t, find(t, reopen(root), "a", later).Gaps, "the segment has ended with its agent")
}

func TestARecordOutlivesItsDefinitions(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	for i := range 10 {
		s.Keep("a", slowAt(start.Add(time.Duration(i)*time.Hour), 1))
		flush(t, s, Round{})
	}
	path := name{start.UnixMicro(), slow}.path(s.dirOf("a"))
	data := read(t, path)
	data[extentBytes+frameHeader+20]++
	write(t, path, data)

	r := find(t, reopen(s.root), "a")
	require.Len(t, r.Records, 9)
	require.Equal(t, record.Record{Time: start.Add(9 * time.Hour), Kind: record.KindSlow, DurationSeconds: 1}, r.Records[0])

	last := func(q *Query) { q.Since = start.Add(9 * time.Hour) }
	byUser := find(t, reopen(s.root), "a", last, filtered(&agentpb.RecordFilter{User: "app"}))
	require.Zero(t, byUser.Matched)
	require.Equal(t, agentpb.GapDamaged, byUser.Gaps[0].Reason)
}

func TestAFileThatIsCutUnderItsWriter(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	for range 3 {
		s.Keep("a", slowAt(start, 1))
		flush(t, s, Round{})
	}
	path := name{start.UnixMicro(), slow}.path(s.dirOf("a"))
	data := read(t, path)
	write(t, path, data[:len(data)-1])

	for range 2 {
		r := find(t, s, "a")
		require.GreaterOrEqual(t, len(r.Records), 2)
		require.Equal(t, agentpb.GapDamaged, r.Gaps[0].Reason)
		s.Keep("a", slowAt(start, 1))
		flush(t, s, Round{})
	}
}

// The files of v0.8.0 have no positions, so a definition after a damaged frame must not take the place of a lost one.
func TestDamageInAFileWithoutPositions(t *testing.T) {
	var frames [][]byte
	for i, user := range []string{"ann", "bob", "eve", "bob"} {
		r := slowAt(start.Add(time.Duration(i)*time.Second), 1)
		r.User = user
		var payload []byte
		if i == 0 {
			payload = appendEntry(payload, statementEntry, appendStatement(nil, &r, 0))
		}
		if i < 3 {
			payload = appendEntry(payload, sessionEntry, appendSession(nil, &r))
		}
		session := []uint64{0, 1, 2, 1}[i]
		frames = append(frames, frame(appendEntry(payload, recordEntry, appendRecord(nil, &r, start.UnixMicro(), 0, session))))
	}
	s := reopen(t.TempDir())
	path := name{start.UnixMicro(), slow}.path(s.dirOf("a"))
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	users := func() (all []string, gaps int) {
		write(t, path, slices.Concat(frames...))
		r := find(t, s, "a")
		for _, x := range r.Records {
			all = append(all, x.User)
		}
		return all, len(r.Gaps)
	}

	all, gaps := users()
	require.Equal(t, []string{"bob", "eve", "bob", "ann"}, all)
	require.Zero(t, gaps)

	frames[1][frameHeader+3]++
	all, gaps = users()
	require.Equal(t, []string{"", "", "ann"}, all)
	require.Equal(t, 1, gaps)
}

func TestASearchThatRunsOutOfTimeSaysSo(t *testing.T) {
	root, _ := tenDrops(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r, err := reopen(root).Search(ctx, Query{Key: "a", Since: start, Until: start.Add(10 * time.Hour), Limit: 10})
	require.NoError(t, err)
	require.Equal(t, []Gap{{Reason: agentpb.GapUnsearched, Since: start, Until: start.Add(10 * time.Hour)}}, r.Gaps)
}

func allocatedBy(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestGroupsHaveAMemoryBound(t *testing.T) {
	s := New(t.TempDir(), 1<<30)
	for i := range 200 {
		r := slowAt(start, 1)
		var tables []string
		for j := range 200 {
			tables = append(tables, fmt.Sprintf("t%dx%dx", i, j))
			r.Rules += record.Names(fmt.Sprintf("r%d\n", j%32))
		}
		r.Tables = sqltext.UsesOf(sqltext.PostgreSQL, "select * from "+strings.Join(tables, ", "))
		r.User = fmt.Sprint("user", i)
		s.Keep("a", r)
		flush(t, s, Round{})
	}

	var r Result
	allocated := allocatedBy(func() {
		r = find(t, s, "a", func(q *Query) { q.GroupBy = []string{"table", "rule", "user", "digest"} })
	})
	require.Less(t, allocated, uint64(24<<20))
	require.Len(t, r.Groups, maxGroups+1)
	other := r.Groups[slices.IndexFunc(r.Groups, func(g *agentpb.RecordGroup) bool { return g.GetKeys() == nil })]
	require.EqualValues(t, 200, other.GetCount(), "each record counts once")

	require.ErrorContains(t, agentpb.CheckSearch(nil, []string{"table", "user", "table"}), "only once")
}

// randomFile has entries of all types, with numbers that a writer would not use, in whole and damaged frames.
func randomFile(random *rand.Rand) (file []byte) {
	r := full()
	number := func() uint64 {
		return []uint64{0, 0, 0, 1, 2, maxNumber - 1, maxNumber, math.MaxUint16, math.MaxUint64}[random.IntN(9)]
	}
	tokens := []func([]byte) []byte{
		func(b []byte) []byte { return appendEntry(b, statementEntry, appendStatement(nil, &r, number())) },
		func(b []byte) []byte { return appendEntry(b, sessionEntry, appendSession(nil, &r)) },
		func(b []byte) []byte {
			return appendEntry(b, textEntry, appendStrings(nil, r.Statement, string(r.Tables)))
		},
		func(b []byte) []byte { return appendEntry(b, textEntry, appendStrings(nil, "", "\x01\x00x\x00\x00")) },
		func(b []byte) []byte {
			return appendEntry(b, recordEntry, appendRecord(nil, &r, start.UnixMicro(), number(), number()))
		},
		func(b []byte) []byte {
			return appendPosition(b, position{uint16(number()), uint16(number()), uint16(number())})
		},
		func(b []byte) []byte {
			return appendEntry(b, extentEntry, binary.LittleEndian.AppendUint64(nil, number()))
		},
		func(b []byte) []byte { return appendEntry(b, byte(random.IntN(8)), nil) },
		func(b []byte) []byte { return appendNumbers(b, number()) },
	}

	for range random.IntN(8) {
		var payload []byte
		for range random.IntN(12) {
			token := tokens[random.IntN(len(tokens))](nil)
			payload = append(payload, slices.Repeat(token, []int{1, 1, 1, 300}[random.IntN(4)])...)
		}
		framed := frame(payload)
		switch random.IntN(6) {
		case 0:
			framed = framed[:random.IntN(len(framed))]
		case 1:
			framed[random.IntN(len(framed))]++
		}
		file = append(file, framed...)
	}
	return file
}

func TestASearchOfRandomFilesEndsAndAllocatesInProportion(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := reopen(t.TempDir())
	require.NoError(t, os.MkdirAll(s.dirOf("a"), 0o700))
	for i := range 300 {
		size := 0
		for _, path := range []string{".drop", ".drop" + textsSuffix, ".gap"} {
			file := randomFile(random)
			size += len(file)
			write(t, filepath.Join(s.dirOf("a"), fmt.Sprint(start.UnixMicro(), path)), file)
		}

		allocated := allocatedBy(func() {
			find(t, s, "a", filtered(&agentpb.RecordFilter{Table: "*"}))
			find(t, s, "a", func(q *Query) { q.GroupBy = []string{"table", "digest", "tag:route", "rule"} })
		})
		require.Less(t, allocated, uint64(4<<20+32*size), "input %d", i)
	}
}
