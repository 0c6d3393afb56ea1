package wording

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestOnlyAWaitingStatementIsNamedAsTheVictim(t *testing.T) {
	const update = "23344a8f46cf639c"
	waiting := state.TimeSplit{CPU: time.Second, Asleep: 9 * time.Second}
	running := state.TimeSplit{CPU: 9820 * time.Millisecond, Unattributed: 180 * time.Millisecond}
	for name, c := range map[string]struct {
		digest string
		time   state.TimeSplit
		// named is for the finding of the wait, and shared for the finding of its cause.
		named, shared bool
	}{
		"a statement waits":         {update, waiting, true, true},
		"a statement runs on a CPU": {update, running, false, false},
		"encrypted requests wait":   {state.DigestTLS, waiting, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			now := &period.Step{Length: 10 * time.Second}
			now.Digests = []trend.DigestSummary{{ID: c.digest, Counts: trend.Counts{Calls: 100, Busy: c.time.Total(), Time: c.time}}}
			s := &symptom.Sleeping{Reason: symptom.ForStandby, Template: &state.Template{}}
			s.Comparison = &period.Comparison{Now: now, Before: &period.Step{}}
			text := NewText(&period.View{History: &trendbook.History{}})

			Sleeping(text, s)

			facts := strings.Join(text.facts, "\n")
			assert.Equal(t, c.named, strings.Contains(facts, "digest "+c.digest+" waits the most"), facts)
			assert.Equal(t, c.shared, len(text.shared) > 0, text.shared)
		})
	}
}
