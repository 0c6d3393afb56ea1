//go:build scenario

package scenarios

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// startUI runs kubectl mooring ui as a user, and returns its address.
func startUI(b *testbed.Bed, user testbed.User) string {
	cmd := exec.CommandContext(b.T.Context(), b.Bin+"/kubectl-mooring", "ui", "--kubeconfig", user.Kubeconfig)
	ui, err := rig.Start("ui", filepath.Join(b.Dir, "ui-"+filepath.Base(user.Kubeconfig)+".log"), cmd, nil)
	require.NoError(b.T, err)
	address, err := ui.UIAddress(b.T.Context())
	require.NoError(b.T, err)
	return address
}

// runBranchOffice starts pgbench's transaction as one application, and 24 different reports as another.
func runBranchOffice(b *testbed.Bed, db *testbed.Database) {
	_, err := rig.Run(b.Command("pgbench -i -q -h " + db.IP()))
	require.NoError(b.T, err)
	b.Background("PGAPPNAME=checkout pgbench -n -c 4 -R 40 -L 1000 -T 86400 -h " + db.IP())
	var reports strings.Builder
	for _, aggregate := range []string{"sum", "avg", "min", "max", "count", "stddev"} {
		for _, rest := range []string{
			"(abalance) FROM pgbench_accounts WHERE aid < 30000", "(tbalance) FROM pgbench_tellers GROUP BY bid",
			"(delta) FROM pgbench_history WHERE tid = 3", "(abalance) FROM pgbench_accounts JOIN pgbench_history USING (aid)",
		} {
			fmt.Fprintf(&reports, "SELECT %s%s;\n", aggregate, rest)
		}
	}
	db.Pgbench(reports.String(), "-c 2 -R 2 -L 1000 application_name=reports")
}

// A DBA with one role in one namespace sees an outage while it lasts, and finds its blocker after an agent restart.
// With MOORING_TEST_LOGS, the test keeps instance.png, the README's picture.
func TestUILeadsToAPastBlocker(t *testing.T) {
	testbed.Run(t, testbed.Options{Long: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		dba := b.User("dba", "mooring-diagnose")
		b.Redis("cache-0", testbed.Spec{})
		b.Redis("salaries-0", testbed.Spec{Namespace: "payroll"})
		b.Policy("orders", "engine: postgresql, grade: Core, "+b.Probe("postgres"))
		runBranchOffice(b, db)
		address := startUI(b, dba)
		tab := browser.NewTab(t)
		tab.Open(address)
		tab.Await(`one(".fleet tr", "orders-0").querySelector(".badge.ok")`)
		tab.Await(`one(".fleet tr", "cache-0").querySelector(".badge.unknown")`) // it has neither clients nor a login
		db.Query("CREATE INDEX ON pgbench_history (tid)")

		holder := db.Session("settlement", "BEGIN; UPDATE pgbench_branches SET bbalance = 0;")
		tab.Await(`/orders-0.*Critical.*lock/s.test(one(".fleet tbody tr").innerText)`)
		pid := db.Query("SELECT pid FROM pg_stat_activity WHERE application_name = 'settlement'")
		tab.Click(".fleet a", "orders-0")
		tab.Await(`one(".answer.critical", "pg_terminate_backend(` + pid + `)")`)
		tab.Resize(1440, 1400)
		tab.Screenshot(filepath.Join(b.Dir, "logs", "instance.png"))
		_, err := io.WriteString(holder, "COMMIT;\n")
		require.NoError(t, err)
		// On a busy machine, pgbench itself is slow enough for another incident that mentions locks.
		const blocked = "blocked on a lock"
		tab.Await(`one(".events li", "` + blocked + `").textContent.includes(", for ")`)
		b.Until("the end of the incident is stored", func() bool {
			ended := `"Kind":"lock[^{}]*"Until":"2`
			return exec.Command("grep", "-rqa", "--include=*.incidents", ended, b.HostPath("/var/lib/mooring/history")).Run() == nil
		})
		b.Agent().Crash()
		b.Agent().Resume()
		dba.Await("critical +settlement", "mooring", "incidents", "orders-0")

		tab.Open(address)
		require.NotContains(t, tab.Text("main"), "salaries")
		tab.Click(".fleet a", "orders-0")
		tab.Click(".events li:has(.critical) a", blocked)
		tab.Await(`location.search.includes("from=")`)
		require.Regexp(t, `(?s)Session `+pid+` · settlement.*update pgbench_branches.*checkout`, tab.Text(".tree"))
		require.Equal(t, 1, strings.Count(strings.ToLower(tab.Text(".finding")), "session "+pid), "the chain is shown once")
		require.NotContains(t, tab.Text("main"), "pg_terminate_backend")
		require.Regexp(t, `(?s)Statements (2[5-9]|[3-5]\d).*Transactions.*Applications.*Users.*Clients`, tab.Text(".tabs"))

		tab.Click(".tables a", "update pgbench_branches set bbalance = bbalance")
		require.Contains(t, tab.Text(".statement"), "WHERE bid = ?")
		require.Regexp(t, `[5-9]\d(\.\d)?% asleep|100% asleep`, tab.Text(".waits"))

		for _, path := range []string{"?namespace=payroll", "instances/payroll/salaries-0"} {
			tab.Open(address + path)
			require.Contains(t, tab.Text("main"), "mooring-diagnose with a RoleBinding in payroll")
			require.NotContains(t, tab.Text("main"), "salaries")
		}

		file := filepath.Join(b.Dir, "incident.html")
		html := dba.Kubectl("mooring", "diagnose", "--policy", "orders", "--since", "1h", "-o", "html")
		require.NoError(t, os.WriteFile(file, []byte(html), 0o600))
		tab.Open("file://" + file)
		tab.Await(`one(".tree", "settlement") && one(".main path.asleep")`)
	})
}

// The pages of kubectl mooring ui follow the permissions of its user, and its counts hold for real records.
func TestUIShowsNodesDrillsAndAllRecords(t *testing.T) {
	testbed.Run(t, testbed.Options{Long: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		db := startOrders(b)[0]
		dba := b.User("dba", "mooring-diagnose")
		b.Declare("ChaosExperiment", "pause", "target: {policy: orders, pods: [orders-1]}, "+shortFreeze)

		tab := browser.NewTab(t)
		ofDBA := startUI(b, dba)
		tab.Open(ofDBA)
		require.NotRegexp(t, "Nodes|Experiments", tab.Text("nav"))
		for _, path := range []string{"nodes", "experiments", "experiments/" + db.Namespace + "/pause"} {
			tab.Open(ofDBA + path)
			require.Contains(t, tab.Text("main"), "forbidden", path)
		}

		browseRecords(b, tab, ofDBA, db)

		tab.Open(startUI(b, b.Admin()))
		require.Regexp(t, `Nodes\s+Experiments\s+Reports`, tab.Text("nav"))
		tab.Click("nav a", "Nodes")
		tab.Click(".nodes h2 a", testbed.NodeName)
		tab.Await(`one("h1", "` + testbed.NodeName + `") && one(".zone", "orders-0")`)

		tab.Click("nav a", "Experiments")
		tab.Await(`/pause.*freeze.*orders-1/s.test(one(".drills").innerText)`)
		tab.Click(".drills a", "pause")
		tab.Await(`one(".answer", "Verdict") && one("a.button", "Report")`)
		tab.Screenshot(filepath.Join(b.Dir, "logs", "experiment.png"))
		tab.Click("a.button", "Report")
		tab.Await(`one("footer", "Generated by Mooring")`)
	})
}

// browseRecords finds 150 failed statements, of which 30 have another error.
func browseRecords(b *testbed.Bed, tab *browser.Tab, address string, db *testbed.Database) {
	// The pauses keep the failures below the rate that the agent stores.
	repeat := func(statement string, n int) string { return strings.Repeat(statement+"\nSELECT pg_sleep(0.1);\n", n) }
	b.Until("the server is monitored", func() bool {
		db.Query("CREATE TABLE IF NOT EXISTS seen ()")
		out, _ := b.Admin().Try("mooring", "records", db.Name)
		return strings.Contains(out, "create table")
	})
	db.Session("batch", "\\set ON_ERROR_STOP off\n"+repeat("SELECT 1/0;", 120)+repeat("SELECT * FROM missing;", 30))

	b.Until("the page has all records", func() bool {
		time.Sleep(2 * time.Second)
		tab.Open(address + "records?kind=failed&pod=pod/orders-0&since=7d")
		return tab.Text(".records h2") == "150 records"
	})
	tab.Click(".pager a", "Next")
	tab.Await(`one(".pager", "101 to 150 of 150") && all(".records tbody tr").length === 50`)

	exported, err := rig.Get(b.T.Context(), tab.Await(`one("a", "Export CSV").href`))
	require.NoError(b.T, err)
	require.Equal(b.T, 150, strings.Count(exported, ",orders-0,"))

	tab.Fill(".search [name=group]", "error")
	tab.Click(".search button", "Search")
	tab.Await(`one(".records tr", "42P01 · undefined table")`)
	tab.Click(".records td.n a", "30")
	tab.Await(`one(".records h2", "30 records") && all(".records tbody tr").length === 30`)

	tab.Fill(".search [name=database]", "nowhere")
	tab.Click(".search button", "Search")
	tab.Await(`one(".alert", "nowhere") && one(".search [name=database]").value === "nowhere"`)
}
