package explain

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestARuleAppliesOnlyToItsSubject(t *testing.T) {
	rules := state.NewFindingRules(
		state.FindingRule{Kind: KindErrors, Severity: "of a newer release"},
		state.FindingRule{Kind: KindLock, Severity: state.Silenced, User: "cron", Application: "leader"},
		state.FindingRule{Kind: KindHeavy, Severity: "critical", Digest: "00c0ffee"},
		state.FindingRule{Kind: KindHeavy, Severity: "notice"},
	)
	for _, c := range []struct {
		Finding
		want     Severity
		silenced bool
	}{
		{Finding{Kind: KindLock, User: "cron", Application: "leader"}, Notice, true},
		{Finding{Kind: KindLock, User: "app", Application: "leader"}, Warning, false},
		{Finding{Kind: KindLock}, Warning, false},
		{Finding{Kind: KindErrors, User: "cron", Application: "leader"}, Warning, false},
		{Finding{Kind: KindHeavy, Digest: "00c0ffee12345678"}, Critical, false},
		{Finding{Kind: KindHeavy, Digest: "1234567800c0ffee"}, Notice, false},
	} {
		c.Severity = Warning
		p := Page{Findings: []Finding{c.Finding}, Checked: []string{"all"}}.WithRules(rules)
		f := p.Findings[0]
		require.Equal(t, []any{c.want, c.silenced}, []any{f.Severity, f.Silenced}, "%+v", c.Finding)
		require.Equal(t, c.want != Warning, len(f.Evidence) == 1, "a change is disclosed")
		require.NotContains(t, p.Verdict(), "no problems")
		require.Equal(t, p, p.WithRules(rules))
	}
}

func TestAPolicyAcceptsEveryKind(t *testing.T) {
	source, err := os.ReadFile("../../../controller/api/v1alpha1/databasepolicy_findings.go")
	require.NoError(t, err)
	declared, err := os.ReadFile("../symptom/kinds.go")
	require.NoError(t, err)
	all := []string{KindNeighbor, KindShard, KindHotShard, KindGateway, KindFanOut, supply.Kind}
	for _, match := range regexp.MustCompile(`= "(.*)"`).FindAllStringSubmatch(string(declared), -1) {
		all = append(all, match[1])
	}

	require.Contains(t, all, KindLock)
	for _, kind := range all {
		require.Regexp(t, "[=;]"+kind+"[;\n]", string(source), "add it to the enum of FindingRule.Kind")
	}
}

func TestASilencedSessionHidesNoOther(t *testing.T) {
	now := time.Unix(1e9, 0)
	for kind, add := range map[string]func(*state.InstanceStatus, state.Session){
		KindLock: func(in *state.InstanceStatus, s state.Session) {
			if in.Sessions.Blocking == nil {
				in.Sessions.Blocking = &state.Blocking{Time: now, Waiting: 1, Longest: time.Minute}
			}
			b := in.Sessions.Blocking
			waiter := state.ChainLink{Session: state.Session{Age: time.Minute}, Depth: 1}
			b.Chain = append(b.Chain, state.ChainLink{Session: s}, waiter, waiter, waiter, waiter, waiter, waiter)
		},
		KindTransaction: func(in *state.InstanceStatus, s state.Session) {
			s.TransactionAge = time.Hour
			in.Sessions.List = append(in.Sessions.List, s)
		},
		KindDrop: func(in *state.InstanceStatus, s state.Session) {
			in.Sessions.Access = append(in.Sessions.Access, state.AccessEvent{Kind: state.AccessDrop, Session: s, Last: now, Count: 1})
		},
	} {
		book := trendbook.NewBook()
		in := state.InstanceStatus{Sessions: &state.Sessions{}}
		in.Declared = &state.Declared{
			FindingRules: state.NewFindingRules(state.FindingRule{Kind: kind, User: "cron", Severity: state.Silenced}),
		}
		for _, user := range []string{"cron", "app"} {
			add(&in, state.Session{User: user})
			for range 3 {
				now = now.Add(trend.Step)
				book.Add(&state.Snapshot{Time: now, Instances: []state.InstanceStatus{in}})
			}

			h, err := book.History(in.ID)
			require.NoError(t, err)
			if kind == KindTransaction {
				h.Points[len(h.Points)-1].OldestTransaction = time.Hour
			}

			f := Explain(h, Options{Now: now}).Findings[0]
			require.Equal(t, []any{kind, user == "cron"}, []any{f.Kind, f.Silenced}, user)
		}
	}
}
