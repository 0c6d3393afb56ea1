package diagnose_test

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func comparisonWith(verdict query.Verdict, pending bool) query.Comparison {
	return query.Comparison{
		Namespace: "shop",
		Database:  "orders",
		Verdict:   verdict,
		Reason:    "a reason \x1b[2J",
		Pending:   pending,
		Change:    time.Now(),
		Checks:    []query.Check{{Name: "latency", Verdict: verdict, Message: "<a>"}, {Name: "errors", Verdict: query.AsGood}},
	}
}

// comparing gives the replies in turn, and then repeats the last.
func comparing(t *testing.T, replies ...query.Comparison) (*plugintest.Cluster, *[]v1alpha1.DiagnosticQuerySpec) {
	var asked []v1alpha1.DiagnosticQuerySpec
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	c.Compare = func(spec v1alpha1.DiagnosticQuerySpec) query.Comparison {
		asked = append(asked, *spec.DeepCopy())
		return replies[min(len(asked), len(replies))-1]
	}
	return c, &asked
}

func TestOnlyAsGoodExitsWithZeroInEveryFormat(t *testing.T) {
	for _, verdict := range []query.Verdict{query.AsGood, query.Worse, query.Unknown} {
		for _, format := range []string{"text", "json", "html", "junit"} {
			c, _ := comparing(t, comparisonWith(verdict, false))
			out, _, err := c.Run(t.Context(), "compare", "orders", "-o", format)
			assert.Contains(t, out, "orders")
			assert.NotContains(t, out, "\x1b")

			if verdict == query.AsGood {
				assert.NoError(t, err, format)
			} else {
				assert.Equal(t, 1, plugintest.ExitStatus(err), "%s as %s", verdict, format)
			}
		}
	}
}

func TestAReportInAFileLeavesTheTextOnTheTerminal(t *testing.T) {
	file := filepath.Join(t.TempDir(), "report.xml")
	c, _ := comparing(t, comparisonWith(query.Unknown, false))
	out, _, err := c.Run(t.Context(), "compare", "-o", "junit", "--out", file)
	require.Error(t, err)
	assert.True(t, strings.HasPrefix(out, "UNKNOWN  shop/orders: a reason"), out)

	data, err := os.ReadFile(file)
	require.NoError(t, err)

	var suites reports.JunitSuites
	require.NoError(t, xml.Unmarshal(data, &suites))
	assert.Equal(t, 2, suites.Suites[0].Tests)
	assert.Equal(t, 1, suites.Suites[0].Errors)
}

func TestWatchWaitsForEvidence(t *testing.T) {
	early := comparisonWith(query.Unknown, true)
	good := comparisonWith(query.AsGood, false)

	c, asked := comparing(t, early, early, early, good)
	_, progress, err := c.Run(t.Context(), "compare", "--change", "failover", "--watch")
	require.NoError(t, err)
	require.Len(t, *asked, 4)
	assert.Equal(t, 1, strings.Count(progress, "waiting: unknown"))
	assert.NotNil(t, (*asked)[2].Compare.Change, "it keeps the change that it has found")

	c, asked = comparing(t, good, good, comparisonWith(query.Worse, false))
	_, _, err = c.Run(t.Context(), "compare", "--since", "10m", "--watch")
	require.ErrorContains(t, err, "worse")
	assert.Len(t, *asked, 3, "it waits for the whole period")

	c, _ = comparing(t, early)
	out, _, err := c.Run(t.Context(), "compare", "--watch", "--timeout", "50ms")
	assert.Equal(t, 3, plugintest.ExitStatus(err))
	assert.Contains(t, out, "UNKNOWN")
}

func TestWatchDoesNotTakeAnEarlierChangeForOneThatIsNotRecordedYet(t *testing.T) {
	lastWeek := comparisonWith(query.AsGood, false)
	lastWeek.Change = lastWeek.Change.AddDate(0, 0, -7)

	c, _ := comparing(t, lastWeek, lastWeek, lastWeek, comparisonWith(query.Worse, false))
	_, _, err := c.Run(t.Context(), "compare", "--change", "failover", "--watch")
	require.ErrorContains(t, err, "worse")

	c, _ = comparing(t, lastWeek)
	_, _, err = c.Run(t.Context(), "compare", "--change", "failover", "--watch")
	require.NoError(t, err, "no other change has followed")
}

func TestPeriodsAsUsersTypeThem(t *testing.T) {
	start := time.Date(2026, 1, 4, 23, 30, 0, 0, time.UTC)
	for _, text := range []string{
		"2026-01-04T23:30:00Z/2026-01-05T00:30:00Z",
		"2026-01-05T07:30:00+08:00/2026-01-05T08:30:00+08:00",
		"2026-01-04 23:30:00 to 2026-01-05 00:30:00 UTC",
		" 2026-01-04 23:30 .. 00:30 UTC ",
		"Jan 4, 2026, 23:30:00 to 00:30:00 UTC",
	} {
		c, asked := comparing(t, comparisonWith(query.AsGood, false))
		_, _, err := c.Run(t.Context(), "compare", "--before", text, "--after", "30m/now")
		require.NoError(t, err, text)

		r := (*asked)[0].Compare
		assert.WithinDuration(t, start, r.Before.From.Time, 0, text)
		assert.WithinDuration(t, start.Add(time.Hour), r.Before.To.Time, 0, text)
		assert.WithinDuration(t, r.After.From.Add(30*time.Minute), r.After.To.Time, time.Second)
	}

	c, asked := comparing(t, comparisonWith(query.AsGood, false))
	_, _, err := c.Run(t.Context(), "compare", "--before", "11:00-11:50", "--after", "12:00-13:00")
	require.NoError(t, err)

	r := (*asked)[0].Compare
	assert.Equal(t, 10*time.Minute, r.After.From.Sub(r.Before.To.Time), "both are on the same day")
}

func TestWrongComparisonsAreRejectedWithoutAQuery(t *testing.T) {
	for flags, message := range map[string]string{
		"--change tomorrow":                         "use a time such as",
		"--change 2999-01-01T00:00:00Z":             "in the future",
		"--since 10s":                               "from 1m to 7d",
		"--before 2h/1h":                            "need each other",
		"--before 2h/1h --after 90m/now":            "must end before",
		"--before 2h --after 1h/now":                "START/END",
		"--before 1h/2h --after 30m/now":            "at least a minute later",
		"--change 1h --before 3h/2h --after 1h/now": "replace --change",
		"--guard max-p99=slow":                      "invalid --guard",
		"--timeout 1m":                              "requires --watch",
		"-o yaml":                                   "use text, html, json or junit",
		"shop/orders":                               "use -n",
	} {
		c, asked := comparing(t)
		_, _, err := c.Run(t.Context(), append([]string{"compare"}, strings.Fields(flags)...)...)
		assert.ErrorContains(t, err, message, flags)
		assert.Equal(t, 2, plugintest.ExitStatus(err), flags)
		assert.Empty(t, *asked)
	}
}
