package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

func TestOnlyALostRecordIsAGap(t *testing.T) {
	k := newKeeping(t)
	k.re.probe = &Probe{}
	mo := &Monitor{records: k.re}
	tick := func(lost map[string]uint64) {
		mo.recordLosses([]state.InstanceStatus{{Instance: state.Instance{ID: "a"}, Statements: &state.Statements{Lost: lost}}}, time.Now())
	}

	tick(nil)
	tick(map[string]uint64{"budget": 5000, "records": 10})
	require.Empty(t, k.kept, "these were fast statements with new texts")

	tick(map[string]uint64{"budget": 9000, "records": 10, "notable": 3})
	require.Len(t, k.kept, 1)
	require.Equal(t, record.GapProbe, k.kept[0].Reason)
	require.EqualValues(t, 3, k.kept[0].Rows)

	mo.defaults.AuditRules = state.NewAuditRules(state.AuditRule{Name: "cards", Tables: []string{"cards"}})
	tick(map[string]uint64{"budget": 9001, "records": 10, "notable": 3})
	require.Equal(t, agentpb.CategoryRule, k.kept[1].Class, "a new text may have matched")
}

func TestAFloodOfOneChangeLeavesTheBudgetToOthers(t *testing.T) {
	for flood, category := range map[string]string{
		"drop table if exists pg_temp.scratch": agentpb.CategoryTemporary,
		"truncate staging":                     agentpb.CategoryRepeated,
	} {
		now := time.Now()
		k := newKeeping(t)
		k.digests = digest.New(k, digest.WithClock(func() time.Time { return now }))
		k.watch()
		gaps := func() (categories []string) {
			k.kept = nil
			k.re.keepMuted(k.digests, "a", now, now)
			for _, r := range k.kept {
				categories = append(categories, r.Class)
			}
			return categories
		}

		for range 3000 {
			now = now.Add(10 * time.Millisecond)
			require.Equal(t, "ddl app", k.run(1, "ddl", flood), "at 100 a second, each has a record")
		}
		require.Empty(t, gaps())

		reported := 0
		for range 10_000 {
			if k.run(1, "ddl", flood) != "" {
				reported++
			}
		}
		require.LessOrEqual(t, reported, 1000)
		for range 2 {
			require.Equal(t, "ddl ann", k.run(2, "ddl", "drop table cards"))
		}
		require.Equal(t, []string{category}, gaps())

		now = now.Add(time.Minute)
		require.Equal(t, []string{category}, gaps(), "it ends with this check")
		require.Empty(t, gaps())
		require.Equal(t, "ddl app", k.run(1, "ddl", flood))
	}
}
