package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTheErrorLogIsCountedAndItsDangersAreFindings(t *testing.T) {
	explainLog := func(length time.Duration, log state.ErrorLog) Page {
		h := sessionHistory(t, length, func(time.Duration) (s state.Sessions) { return s })
		for i := range h.Points {
			if p := &h.Points[i]; p.Start.Equal(now) {
				p.ErrorLog = log
			}
		}
		return Explain(h, Options{Now: now.Add(length)})
	}
	lines := func(class state.LogClass) state.ErrorLog {
		return state.ErrorLog{Read: true, Counts: []state.LogCount{{Class: class, Lines: 2}, {Class: state.LogLogin, Lines: 9}}}
	}
	routine := explainLog(time.Minute, lines(state.LogDeadlock))
	require.Empty(t, routine.Findings)
	require.Contains(t, routine.Checked, "error log: 9 login-failed, 2 deadlock")

	for class, severity := range map[state.LogClass]Severity{state.LogCorruption: Warning, state.LogCrash: Notice} {
		found := explainLog(time.Minute, lines(class)).Findings
		require.Len(t, found, 1)
		require.Equal(t, []any{KindErrorLog, severity, time.Time{}}, []any{found[0].Kind, found[0].Severity, found[0].Until})
		require.Empty(t, explainLog(6*time.Minute, lines(class)).Findings)
	}

	unread := explainLog(time.Minute, state.ErrorLog{Unread: "not found"})
	require.Contains(t, unread.NotMeasured, "error log: not found")
	require.NotContains(t, unread.Checked, "error log: no errors or warnings")
}
