package recordstore

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// positionAfter returns the position at the end of the records of all pages so far.
func positionAfter(records []record.Record, slowest bool) *agentpb.RecordPosition {
	last := records[len(records)-1]
	position := &agentpb.RecordPosition{
		End:      timestamppb.New(last.Time),
		Duration: durationpb.New(time.Duration(last.DurationSeconds * float64(time.Second))),
	}

	for _, r := range records {
		if r.Time.Equal(last.Time) && (!slowest || r.DurationSeconds == last.DurationSeconds) {
			position.Ties++
		}
	}

	return position
}

// storeWithTies has records with few distinct times and durations in many segments. Rows numbers them.
func storeWithTies(t *testing.T, records int) *Store {
	s := New(t.TempDir(), testBytes)
	random := rand.New(rand.NewPCG(1, 2))

	for i := range records {
		// Some records arrive late, and the clock steps back once.
		at := start.Add(time.Duration(i%(records*3/4)/700-random.IntN(2)) * time.Minute / 2)
		if i >= records*3/4 {
			at = at.Add(time.Second)
		}

		r := slowAt(at, float64(1+random.IntN(3)))
		r.Rows = uint64(i)
		if i%5 == 0 {
			r.Kind = record.KindFailed
		}

		s.Keep("a", r)
		if i%100 == 0 {
			require.NoError(t, s.Flush(Round{Now: at}))
		}
	}

	return s
}

func TestPagesHaveEachRecordOnceInOrder(t *testing.T) {
	const records = 12_000
	s := storeWithTies(t, records)

	for _, slowest := range []bool{false, true} {
		for _, uncounted := range []bool{false, true} {
			whole := find(t, s, "a", func(q *Query) {
				q.Slowest = slowest
				q.Limit = records
			})
			require.Len(t, whole.Records, records)
			require.False(t, whole.More)

			var paged []record.Record
			for more := true; more; {
				page := find(t, s, "a", func(q *Query) {
					q.Slowest = slowest
					q.Uncounted = uncounted
					q.Limit = 333 // fewer than have the same time
					if paged != nil {
						q.After = positionAfter(paged, slowest)
					}
				})
				if !uncounted {
					require.EqualValues(t, records, page.Matched)
				}

				paged = append(paged, page.Records...)
				more = page.More
			}

			require.True(t, slices.Equal(whole.Records, paged), "slowest: %t, uncounted: %t", slowest, uncounted)
		}
	}
}

func TestAnUncountedPageReadsOnlyItsSegments(t *testing.T) {
	const records = 12_000
	s := storeWithTies(t, records)

	first := find(t, s, "a", func(q *Query) { q.Limit = records / 2 })
	next := find(t, s, "a", func(q *Query) {
		q.After = positionAfter(first.Records, false)
		q.Uncounted = true
	})

	require.Len(t, next.Records, 100)
	require.Less(t, next.Matched, uint64(records*2/3))
}

func TestEachGroupSelectsWhatItCounts(t *testing.T) {
	s := New(t.TempDir(), testBytes)
	s.Keep("a", full())
	for i, application := range []string{"", "billing", "billing", "bad\xff"} {
		r := slowAt(start, 1)
		r.Application = application
		r.Database = fmt.Sprint("shop", i%2)
		s.Keep("a", r)
	}

	for _, dimension := range append(agentpb.RecordDimensions(), "tag:route") {
		groups := find(t, s, "a", func(q *Query) { q.GroupBy = []string{dimension} }).Groups
		require.Greater(t, len(groups), 1, dimension)

		for _, g := range groups {
			group := map[string]string{dimension: strings.ToValidUTF8(g.GetKeys()[0], "\uFFFD")}
			require.Equal(t, g.GetCount(), find(t, s, "a", filtered(&agentpb.RecordFilter{Group: group})).Matched, group)
		}
	}

	require.EqualValues(t, 2, find(t, s, "a", filtered(&agentpb.RecordFilter{Application: "billing"})).Matched)
	require.EqualValues(t, 1, find(t, s, "a", filtered(&agentpb.RecordFilter{Application: "billing", Database: "shop0"})).Matched)
}

func TestFailuresOfOwnStatementsAreListedOnlyOnRequest(t *testing.T) {
	s := New(t.TempDir(), testBytes)

	own := slowAt(start, 1)
	s.Keep("a", own)
	own.Kind = record.KindFailed
	s.Keep("a", own)
	own.Rules = "cards"
	s.Keep("a", own)

	withOwn := func(q *Query) { q.OwnDigests = []string{own.Digest} }
	require.EqualValues(t, 2, find(t, s, "a", withOwn).Matched, "the slow one, and that of the rule")
	require.EqualValues(t, 3, find(t, s, "a", withOwn, filtered(&agentpb.RecordFilter{User: own.User})).Matched)
}
