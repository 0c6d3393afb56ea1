package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

func TestTourSummary(t *testing.T) {
	for name, tt := range map[string]struct {
		restarts float64
		err      error
		want     string
	}{
		"all checks pass": {want: "ok Resizing no restart"},
		"a check fails":   {restarts: 1, want: "FAILED Resizing restarts: 1, want == 0"},
		"a step fails":    {err: errors.New("no agent"), want: "FAILED Resizing stopped by an error"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			tr := &tour{out: &out, checks: &lab.Figures{}}
			tr.steps = []tourStep{{"Resizing", "Resize", time.Minute, func(context.Context) (string, error) {
				tr.checks.Equal("restarts", tt.restarts, "", 0)
				return "no restart", tt.err
			}}}
			require.ErrorIs(t, tr.run(t.Context()), tt.err)
			require.Equal(t, tt.restarts == 0 && tt.err == nil, tr.summarize(time.Minute))
			printed := strings.Join(strings.Fields(out.String()), " ")
			require.Contains(t, printed, "[1/1] Resize (about 1m0s left)")
			require.Contains(t, printed, "Summary "+tt.want)
		})
	}
}

func TestTourEstimateFollowsThePaceOfTheMachine(t *testing.T) {
	tr := &tour{steps: []tourStep{{typical: 20 * time.Second}, {typical: time.Minute}}}
	require.Equal(t, 80*time.Second, tr.remaining(0, 0))
	require.Equal(t, 3*time.Minute, tr.remaining(1, time.Minute))
}
