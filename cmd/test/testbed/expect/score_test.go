package expect

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// scoreOfWords names the cases a, b, c and so on.
func scoreOfWords(words string) Score {
	verdicts := map[string]string{}
	for i, verdict := range strings.Fields(words) {
		verdicts[string(rune('a'+i))] = verdict
	}
	return ScoreOf(verdicts)
}

func TestScoreAgainstItsRecord(t *testing.T) {
	for name, c := range map[string]struct{ verdicts, want string }{
		"at the record":             {"right right right silent healthy", ""},
		"above the record":          {"right right right right healthy", ""},
		"below the record":          {"right wrong right silent healthy", "score of 3 of 4: missed b (wrong), d (silent)"},
		"misleading advice":         {"right misleading right wrong healthy", "missed b (misleading), d (wrong)"},
		"an unknown verdict":        {"right perhaps right wrong healthy", "missed b (perhaps), d (wrong)"},
		"a false warning":           {"right right right right false", "false warnings: e"},
		"an incident did not occur": {"right invalid right silent healthy", ""},
		"it excuses no other miss":  {"right invalid wrong silent healthy", "below the recorded score"},
		"too little occurred":       {"right invalid invalid right healthy", "only 3 of 5 cases happened"},
		"a selection":               {"right", ""},
		"an empty selection":        {"", "only 0 of 0 cases happened"},
	} {
		t.Run(name, func(t *testing.T) {
			err := scoreOfWords(c.verdicts).Check(Record{Right: 3, Of: 4})
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}

func TestScoreReportsEachOutcomeSeparately(t *testing.T) {
	require.Equal(t, "right: 2 of 3 incidents\nhealthy: 1 of 2 controls\nmissed: b (silent)\nfalse warnings: e\ndid not happen: c",
		scoreOfWords("right silent invalid healthy false right").String())
}
