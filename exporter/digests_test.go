package exporter

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// TestNewDigestCountsAsAnIncrease: a report of the night comes onto the list when it ends.
func TestNewDigestCountsAsAnIncrease(t *testing.T) {
	snap := snapshot()
	report := &snap.Instances[0].Statements.Digests[0]
	// shown is what a scrape has of a digest: abandoned, batched, bytes read, time, count, errors, that it has a
	// text, rows, and the time on CPU and for disk.
	shown := func(id string) string {
		var all []string
		for line := range strings.Lines(text(t, gather(t, New(hold(snap), bounds(), WithClock(clock))))) {
			if strings.HasPrefix(line, "db_query_digest_") && strings.Contains(line, `digest="`+id+`"`) {
				all = append(all, strings.TrimSpace(line[strings.LastIndex(line, " "):]))
			}
		}
		return strings.Join(all, " ")
	}
	for age, want := range map[time.Duration]string{
		0: "0 0 0 0 0 0 1 0 0 0 0", 25 * time.Second: "0 0 0 0 0 0 1 0 0 0 0",
		30 * time.Second: "2 5 8192 0.03 3 1 1 0.03 9 0.01 0.02", time.Hour: "2 5 8192 0.03 3 1 1 0.03 9 0.01 0.02",
	} {
		report.Since = snap.Time.Add(-age)
		require.Equal(t, want, shown(report.ID), age)
		require.Equal(t, "0 0.03 3 1 0", shown(state.DigestOther), "it is there from the beginning")
	}
}

func TestTheFirstErrorsOfACodeAreAnIncrease(t *testing.T) {
	snap := snapshot()
	e := &snap.Instances[0].Statements.Errors[0]
	e.Count = 500
	for age, want := range map[time.Duration]string{0: "0", 25 * time.Second: "0", 30 * time.Second: "500"} {
		e.Since = snap.Time.Add(-age)
		require.Regexp(t, `(?m)^db_server_errors_total\{.*="`+e.Code+`".*\} `+want+`$`,
			text(t, gather(t, New(hold(snap), bounds(), WithClock(clock)))), age)
	}
}
