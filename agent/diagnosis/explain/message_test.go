package explain

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestEveryFieldOfAFindingIsSent(t *testing.T) {
	f := contract.Filled[Finding]()
	f.Severity = Warning
	contract.UsesEveryField(t, f, func(f *Finding) any { return f.Message() },
		contract.Ignored{"": "Subject User Application Silenced Blocking Latest"})
}

func TestStoredAdviceIsWordedForItsReader(t *testing.T) {
	read := func(stored string, kubectl bool) (f Finding) {
		require.NoError(t, json.Unmarshal([]byte(stored), &f))
		f.Reword(trendbook.Identity{}, kubectl)
		return f
	}
	const typed = `{"Next": "text", "Advice": [{"Action": "check-running"}]}`
	require.Contains(t, read(typed, true).Next, "kubectl mooring sessions")
	require.Contains(t, read(typed, false).Next, "mooringctl sessions")
	require.Equal(t, advice.CheckRunning, read(typed, true).Advice)
	require.Equal(t, Finding{Next: "text"}, read(`{"Next": "text"}`, true))
	require.Equal(t, Finding{Next: "text"}, read(`{"Next": "text", "Advice": [{"Action": "later"}]}`, true))
}

func TestAMessageHasOnlyWhatTheFindingHas(t *testing.T) {
	m := (&Finding{Advice: advice.FixError.With(1461)}).Message()
	require.Nil(t, m.Cause)
	require.Nil(t, m.Until)
	require.Empty(t, EndCommand(m))
}
