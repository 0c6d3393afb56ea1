package trend

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestStepsKeepAllTransactionsAndNoTexts(t *testing.T) {
	old := Sample{Statements: true}
	now := Sample{Statements: true}
	for i := range 20 {
		now.Templates = append(now.Templates, state.Template{
			ID: fmt.Sprint(i), Calls: 1, Idle: time.Duration(i), Steps: []state.TemplateStep{{Digest: "d", Text: "begin", Calls: 1}},
		})
	}

	step := Between(&old, &now, StepDigests)
	all := Merge([]Summary{step, step}, StepDigests).Templates
	require.Equal(t, state.Template{ID: "19", Calls: 2, Idle: 38, Steps: []state.TemplateStep{{Digest: "d", Calls: 2}}}, all[0])
	require.Equal(t, []state.Template{{ID: state.DigestOther, Calls: 30, Idle: 210}}, all[5:])
	require.Equal(t, "begin", now.Templates[19].Steps[0].Text)
}
