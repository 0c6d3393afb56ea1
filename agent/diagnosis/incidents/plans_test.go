package incidents

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestAnIncidentKeepsItsPlansUnlessTextsAreHidden(t *testing.T) {
	now := time.Now()
	lines := []string{"plan before: Index Scan"}
	ddl := "CREATE INDEX ON t (a);"
	m := &Monitor{Plans: func(string, string, time.Time) ([]string, string) { return lines, ddl }}
	h := &trendbook.History{ID: "db"}
	all := episodes{
		{Finding: explain.Finding{Kind: explain.KindSlowDigest, Digest: "d"}, Seen: now},
		{Finding: explain.Finding{Kind: explain.KindLock, Digest: "d"}, Seen: now},
	}
	m.recordPlans(all, h, now)
	lines = []string{"after the fix"}
	ddl = ""
	m.recordPlans(all, h, now)

	require.Equal(t, []string{"plan before: Index Scan"}, all[0].Message().GetEvidence())
	all[0].Reword(trendbook.Identity{Owner: trendbook.Owner{Namespace: "shop", Pod: "db-0"}}, true)
	require.Equal(t, "review and run CREATE INDEX ON t (a); see its plans with kubectl mooring query-plan -n shop db-0 d", all[0].Next)
	hidden := all[0].WithoutTexts()
	require.NotRegexp(t, "(?i)index", hidden.Message().String())
	require.Empty(t, all[1].Plan, "a statement that waits for a lock is not planned")
}
