package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/state"
)

func TestANeighborPrecedesTheWarningsThatItExplains(t *testing.T) {
	p := Page{From: time.Unix(100, 0), Findings: []Finding{{Title: "kill", Severity: Critical}, {Title: "slow", Severity: Warning}}}
	var titles []string
	for _, f := range p.WithNeighbors(&state.Isolation{Neighbors: []state.NoisyNeighbor{
		{Pod: "a/old", Resource: state.SharedDisk, Until: time.Unix(99, 0)},
		{Pod: "a/ended", Resource: state.SharedCPU, Until: time.Unix(101, 0)},
		{Pod: "a/active", Resource: state.SharedDisk},
	}}).Findings {
		titles = append(titles, f.Title)
	}
	require.Equal(t, []string{"kill", "Pod a/active competes for the disk", "slow", "Pod a/ended competes for the CPU"}, titles)
}

func TestSuspicionsAndOtherCausesAreNotices(t *testing.T) {
	findings := Page{}.WithAnonymousNeighbors(&state.Isolation{
		Neighbors: []state.NoisyNeighbor{
			{Pod: "a/one", Resource: state.SharedDisk, Suspected: true}, {Pod: "a/two", Resource: state.SharedDisk, Suspected: true},
		},
		Causes: []state.WaitCause{{Kind: state.CauseHost, Resource: state.SharedCPU}},
	}).Findings
	require.Len(t, findings, 2)
	for i, title := range []string{"another pod on the node is suspected of competing for the disk", "work outside pods competes for the CPU"} {
		require.Equal(t, []any{Notice, title}, []any{findings[i].Severity, findings[i].Title})
	}
}
