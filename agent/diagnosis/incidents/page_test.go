package incidents

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// Short waits for a hot row start before a blocker does, and continue after it.
func TestOngoingLockWaitsDoNotHideAnEndedBlocker(t *testing.T) {
	start := time.Unix(1e9, 0)
	waits := explain.Finding{Kind: explain.KindLock, Severity: explain.Warning, Since: start}
	blocker := explain.Finding{
		Kind: explain.KindLock, Severity: explain.Critical, Since: start.Add(12 * time.Second), Until: start.Add(30 * time.Second),
		Blocking: &state.Blocking{Time: start.Add(29 * time.Second), Waiting: 4, Chain: make([]state.ChainLink, 2)},
	}
	earlier := waits
	coarse := blocker
	earlier.Until = blocker.Until
	coarse.Severity = explain.Warning
	for name, tt := range map[string]struct{ page, stored []explain.Finding }{
		"the page has both":      {[]explain.Finding{waits, coarse}, []explain.Finding{earlier, blocker}},
		"the page has the waits": {[]explain.Finding{waits}, []explain.Finding{earlier, blocker}},
		"one incident is stored": {[]explain.Finding{waits}, []explain.Finding{blocker}},
	} {
		var incidents []Incident
		for _, f := range tt.stored {
			incidents = append(incidents, Incident{Finding: f})
		}
		page := WithIncidents(explain.Page{Findings: tt.page}, incidents)
		require.Equal(t, []explain.Finding{waits, blocker}, page.Findings, name)
	}
}

func TestAnOngoingIncidentIsShownOnce(t *testing.T) {
	start := time.Unix(1e9, 0)
	waits := explain.Finding{Kind: explain.KindLock, Severity: explain.Warning, Since: start.Add(time.Hour)}
	stored := Incident{Finding: explain.Finding{
		Kind: explain.KindLock, Severity: explain.Critical, Since: start, Blocking: &state.Blocking{Time: start},
	}}
	page := WithIncidents(explain.Page{Findings: []explain.Finding{waits}}, []Incident{stored})
	waits.Since = start
	require.Equal(t, []explain.Finding{waits}, page.Findings)
}
