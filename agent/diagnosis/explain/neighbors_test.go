package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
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
	for i, title := range []string{
		"another pod on the node is suspected of competing for the disk", "work outside pods competes for the CPU",
	} {
		require.Equal(t, []any{Notice, title}, []any{findings[i].Severity, findings[i].Title})
	}
}

func TestOverlappingAnonymousNeighborsAreOneFinding(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	findings := Page{To: at(100)}.WithAnonymousNeighbors(&state.Isolation{Neighbors: []state.NoisyNeighbor{
		{Pod: "a/earlier", Resource: state.SharedCPU, Since: at(10), Until: at(20)},
		{Pod: "a/first", Resource: state.SharedCPU, Since: at(40), Until: at(60)},
		{Pod: "a/second", Resource: state.SharedCPU, Since: at(50), Until: at(80)},
		{Pod: "a/active", Resource: state.SharedCPU, Since: at(70)},
	}}).Findings
	require.Len(t, findings, 2)
	require.Equal(t, []time.Time{at(40), {}, at(10), at(20)},
		[]time.Time{findings[0].Since, findings[0].Until, findings[1].Since, findings[1].Until})
}

func TestANeighborIsChargedOnlyWithTheWaitsForItsResource(t *testing.T) {
	type neighbor = state.NoisyNeighbor
	wait := Finding{Kind: KindQueue, Severity: Critical, Cause: Cause{Resource: "cpu"}, Charged: 3, Harm: 0.9}
	other := Finding{Kind: KindLock, Severity: Critical, Cause: Cause{Resource: "lock"}, Charged: 2}
	with := func(edit func(*Finding, *neighbor)) []Finding {
		f := wait
		n := neighbor{Resource: state.SharedCPU}
		edit(&f, &n)
		return Page{Findings: []Finding{other, f}}.WithNeighbors(&state.Isolation{Neighbors: []neighbor{n}}).Findings
	}
	all := with(func(*Finding, *neighbor) {})
	require.Equal(t, []Finding{other}, all[1:])
	f := all[0]
	require.Equal(t, []any{KindNeighbor, Critical, 3.0, 0.9, []string{KindQueue}},
		[]any{f.Kind, f.Severity, f.Charged, f.Harm, f.Effects})
	require.Contains(t, f.Next, "CPU limit")

	for name, edit := range map[string]func(*Finding, *neighbor){
		"own limit":        func(f *Finding, _ *neighbor) { f.Cause.Holder = "limit" },
		"own maintenance":  func(f *Finding, _ *neighbor) { f.Cause.Holder = "background" },
		"harmless wait":    func(f *Finding, _ *neighbor) { f.Severity = Notice },
		"ended wait":       func(f *Finding, _ *neighbor) { f.Until = time.Unix(1, 0) },
		"ended neighbor":   func(_ *Finding, n *neighbor) { n.Until = time.Unix(1, 0) },
		"suspect":          func(_ *Finding, n *neighbor) { n.Suspected = true },
		"another resource": func(_ *Finding, n *neighbor) { n.Resource = state.SharedDisk },
	} {
		require.Len(t, with(edit), 3, name)
	}
}

func TestNeighborsThatDifferAreNotJoined(t *testing.T) {
	later := time.Unix(1, 0)
	s := &state.Isolation{Causes: []state.WaitCause{{Kind: state.CauseHost, Since: later}}, Neighbors: []state.NoisyNeighbor{
		{Pod: "a/one", Resource: state.SharedCPU}, {Pod: "a/two", Resource: state.SharedCPU},
		{Pod: "a/one", Resource: state.SharedDisk}, {Pod: "a/one", Resource: state.SharedDisk, Suspected: true},
		{Pod: "a/later", Resource: state.SharedNetwork, Since: later},
	}}
	require.Len(t, Page{}.WithNeighbors(s).Findings, 4)
	anonymous := Page{}.WithAnonymousNeighbors(s).Findings
	require.Len(t, anonymous, 3)
	require.NotContains(t, anonymous[0].Message().String(), "a/")
	require.Contains(t, anonymous[0].Next, "ask an administrator")
}
