package diagnosis

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func (s *stores) page(r *agentpb.SearchRecordsRequest) *agentpb.SearchRecordsReply {
	rest := s.records[r.GetPod()]
	matched := len(rest)

	if after := r.GetAfter(); after != nil {
		end := after.GetEnd().AsTime()
		for len(rest) > 0 && rest[0].GetTime().AsTime().After(end) {
			rest = rest[1:]
		}
		for ties := after.GetTies(); ties > 0 && len(rest) > 0 && rest[0].GetTime().AsTime().Equal(end); ties-- {
			rest = rest[1:]
		}
	}

	records := rest[:min(len(rest), int(r.GetLimit()))]
	s.sent.Add(int64(len(records)))

	return &agentpb.SearchRecordsReply{Records: records, Matched: uint64(matched), More: new(len(records) < len(rest))}
}

func TestPagesOfSeveralMembersHaveEachRecordOnce(t *testing.T) {
	const each = 1500

	for name, ties := range map[string]int{"distinct times": 1, "more equal times than a page holds": 700} {
		t.Run(name, func(t *testing.T) {
			s := &stores{current: true}

			var want []string
			for _, pod := range []string{"gate", "pg-0", "pg-1", "pg-2"} {
				for i := range each {
					want = append(want, fmt.Sprint(pod, " ", i))
					s.add(pod, 0, time.Duration((each-i)/ties), want[len(want)-1], "")
				}
			}

			ask := func(_ context.Context, q query.RecordsRequest) (*query.Records, error) {
				q.Records.Limit = 400
				return s.search(t, "", *q.Records), nil
			}
			all, err := query.AllRecords(t.Context(), ask, query.RecordsRequest{Records: &v1alpha1.RecordSearch{}}, math.MaxInt32)
			require.NoError(t, err)
			require.EqualValues(t, len(want), all.Matched)
			require.True(t, slices.IsSortedFunc(all.Records, func(a, b query.Record) int { return b.End().Compare(a.End()) }))

			var got []string
			for _, r := range all.Records {
				got = append(got, r.Text())
			}
			slices.Sort(got)
			slices.Sort(want)
			require.Equal(t, want, got)

			if ties == 1 {
				require.Less(t, s.sent.Load(), int64(2*len(want)), "each member sends about its share of a page")
			}
		})
	}
}
