package page_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// textOf is what a page says, with a bar between the cells of a table.
func textOf(t *testing.T, m page.Main) string {
	t.Helper()
	var b strings.Builder
	require.NoError(t, m.Render(&b))
	text := regexp.MustCompile(`</t[dhr]>`).ReplaceAllString(b.String(), "|")
	return regexp.MustCompile(`<[^>]*>`).ReplaceAllString(text, "")
}

func TestTheFleetIsCountedBeyondWhatIsShown(t *testing.T) {
	var f page.Fleet
	for i := range 700 {
		f.Instances = append(f.Instances, query.InstanceState{
			Namespace: "bank",
			Cluster:   fmt.Sprint("c", i/2),
			Pod:       fmt.Sprint("pg-", i),
			Node:      fmt.Sprint("n", i),
			Trouble:   "no agent",
		})
	}

	for by, says := range map[page.By]string{
		page.ByInstance: "1 to 500 of 700", page.ByHost: "1 to 500 of 700", page.ByData: "1 to 125 of 350",
	} {
		f.By = by
		text := textOf(t, f.Main())
		require.Contains(t, text, "700instances700with problems0active faults")
		require.Contains(t, text, says, string(by))
	}
}

func TestTheFleetByHost(t *testing.T) {
	f := bank()
	f.By = page.ByHost
	text := textOf(t, f.Main())
	for _, says := range []string{
		"db-host-1|1 of 3 with problems|3|2.6 of 12|22Gi of 48Gi|2400|4.2 ms|0|0 s|",
		"db-host-2|fault: net-delay CPU above the red threshold|2|",
		"db-host-3|ready|2|", // above the blue line, which is no trouble
		"db-host-4|its agent does not answer|0|–|",
	} {
		require.Contains(t, text, says)
	}

	require.Less(t, strings.Index(text, "db-host-4"), strings.Index(text, "db-host-3"), "those in trouble come first")
	f.Machines = nil
	f.Namespace = "shop"
	f.Instances = f.Instances[6:]
	text = textOf(t, f.Main())
	require.Contains(t, text, "db-host-1|ready|1|")
	require.NotContains(t, text, "db-host-2")
}

func TestDataNodesAndGatewaysAreApart(t *testing.T) {
	f := bank()
	f.By = page.ByData
	text := textOf(t, f.Main())
	require.Contains(t, text, "orders|1 of 3 with problems, primary unknown|core-banking|3 instances|")
	require.Contains(t, text, "ledger|fault: net-delay |core-banking|3 instances|||3.9 of 12|33Gi of 48Gi|3900|12.6 ms|0|400 ms|")
	require.Less(t, strings.Index(text, "orders-postgresql-2"), strings.Index(text, "ledger-postgresql-0"),
		"the cluster in trouble comes first, whole")
	f.Host = "db-host-3"
	f.Instances = f.Instances[3:6]
	require.NotContains(t, textOf(t, f.Main()), "primary unknown", "it can be on another host")
	f = bank()
	require.NotContains(t, text, "tidb")
	f.By = page.ByGateway
	text = textOf(t, f.Main())
	require.Contains(t, text, "tidb-postgresql-0|ready|shop|")
	require.NotContains(t, text, "ledger")
	f.Instances = f.Instances[:6]
	require.Contains(t, textOf(t, f.Main()), "No gateways found")
}

func TestATimelineGoesOnToTheDeadline(t *testing.T) {
	text := textAt(t, bankSite(t), runningPath)
	for _, says := range []string{
		"ledger-postgresql-1: active for 30 s", "ledger-postgresql-2: ended after 19 s", "11:59:30 UTC12:00:30 UTC12:01:30 UTC",
		"Time remaining90 s",
	} {
		require.Contains(t, text, says)
	}
}

func TestAReportDoesNotChange(t *testing.T) {
	var b strings.Builder
	require.NoError(t, page.Frame{}.Write(&b, pages(t)[twoRunsPath]))
	require.NotContains(t, b.String(), `class="live"`)
	require.NotContains(t, b.String(), "http-equiv=\"refresh\"")
	require.Contains(t, textOf(t, pages(t)[twoRunsPath]), "duration|60 s|2 min|")
	require.Contains(t, b.String(), `href="reports/core-banking/ledger-replica-slow-41/beside/ledger-replica-slow-39"`)
}
