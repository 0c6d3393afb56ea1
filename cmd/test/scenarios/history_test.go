//go:build scenario

package scenarios

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// blockBranch makes two sessions wait for an application, until that is an incident of the given severity.
func blockBranch(b *testbed.Bed, db *testbed.Database, application, severity string) {
	db.Query("CREATE TABLE IF NOT EXISTS branch AS SELECT 0 AS balance")
	holder := db.Session(application, "BEGIN; LOCK TABLE branch;")
	b.Admin().Await(application+".*lock table", "mooring", "sessions", "-n", db.Namespace, db.Name)
	for range 2 {
		db.Session("teller", "UPDATE branch SET balance = 1;")
	}
	b.Admin().Await(severity+" +"+application, "mooring", "incidents", "-n", db.Namespace, db.Name)
	_, err := io.WriteString(holder, "COMMIT;\n")
	require.NoError(b.T, err)
	b.Admin().Await(`s +`+db.Name+` +\w+ +`+application, "mooring", "incidents", "-n", db.Namespace, db.Name)
}

// An outage behind "payroll" is still there after a smaller wait, restarts and the recreation of the pod.
func TestHistoryKeepsAnOutage(t *testing.T) {
	testbed.Run(t, testbed.Options{Long: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		dba := b.User("dba", "mooring-diagnose")
		b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
		b.Together(map[string]func(*testbed.Bed){
			"two incidents": func(b *testbed.Bed) {
				blockBranch(b, db, "payroll", "critical")
				blockBranch(b, db, "cleanup", "(warning|critical)")
			},
			"first answer": firstAnswer, "server restart": textsOutliveTheServer,
			"recreated namespace": recreatedNamespace, "idle": idleWithAProbe,
		})
		requireOutage := func() {
			page := dba.Await(`"payroll"`, "mooring", "diagnose", "orders-0", "--since", "8h")
			require.Contains(t, page, `"cleanup"`)
			require.Regexp(t, `lock\s+table\s+branch`, page)
			require.NotContains(t, page, "pg_terminate_backend")
		}
		requireOutage()
		b.Agent().Crash()
		b.Agent().Resume()
		requireOutage()
		require.NotContains(t, dba.Kubectl("mooring", "incidents", "orders-0"), "ongoing")
		db.Delete()
		requireOutage()
		db.Create()
		requireOutage()
		t.Log(dba.Await("critical +payroll", "mooring", "incidents", "--policy", "orders"))
		t.Log(dba.Await("update branch", "mooring", "top", "orders-0", "--since", "1h"))

		stored := func() bool {
			return exec.Command("grep", "-rq", "update branch", b.HostPath("/var/lib/mooring/history")).Run() == nil
		}
		require.True(t, stored())
		b.Policy("orders", `engine: postgresql, statements: {text: "Off"}`)
		b.Until("the texts are erased", func() bool { return !stored() })
		require.NotContains(t, dba.Await(`"payroll"`, "mooring", "diagnose", "orders-0", "--since", "8h", "-o=wide"), "branch")
	})
}

// A pod without a policy is shown by its name, and a policy keeps its history.
func firstAnswer(b *testbed.Bed) {
	db := b.Postgres("plain-0", testbed.Spec{})
	dba := b.User("newcomer", "mooring-diagnose")
	dba.Await(`(?m)^plain-0 \(`, "mooring", "diagnose", "plain-0")
	at := time.Now().Format(time.RFC3339)
	db.Session("batch\x7f", "SELECT pg_sleep(600);")
	dba.Await(`(?s)^plain-0 \(.*batch`, "mooring", "sessions", "plain-0")
	dba.Kubectl("mooring", "sessions", "plain-0", "-o", "yaml")
	b.Policy("plain", "engine: postgresql")
	require.Contains(b.T, dba.Kubectl("mooring", "diagnose", "plain-0", "--at", at), "statements: ")
}

func textsOutliveTheServer(b *testbed.Bed) {
	db := b.Postgres("reports-0", testbed.Spec{})
	diagnose := strings.Fields("mooring diagnose reports-0 --since 1h")
	b.Admin().Await("statements: ", diagnose...)
	db.Query("CREATE TABLE month_end AS SELECT 1 AS n FROM pg_sleep(2)")
	b.Admin().Await("ddl: create table month_end", diagnose...)
	db.Crash()
	b.Until("the agent has lost the server", func() bool { _, err := b.Ctl("sessions", "reports-0"); return err != nil })
	b.Admin().Await("month_end", diagnose...)
	page, err := b.Ctl("explain", "reports-0", "--since", "8h")
	require.NoError(b.T, err)
	require.Contains(b.T, page, "month_end")
	db.Resume()
	require.Contains(b.T, b.Admin().Await("restarted", diagnose...), "month_end")
}

func recreatedNamespace(b *testbed.Bed) {
	db := b.Postgres("ledger-0", testbed.Spec{Namespace: "team"})
	diagnose := strings.Fields("mooring diagnose -n team --since 1h")
	b.Admin().Await("statements: ", diagnose...)
	db.Query("SELECT pg_sleep(2) AS merger")
	b.Admin().Await("merger", diagnose...)
	db.Delete()
	b.Admin().Await("merger", diagnose...)
	b.Kubectl("delete", "namespace", "team", "--wait=false")
	namespace := testbed.Get[corev1.Namespace](b, "team")
	namespace.Spec.Finalizers = nil // the bed has no namespace controller
	require.NoError(b.T, b.Client.SubResource("finalize").Update(b.T.Context(), namespace))
	b.Kubectl("create", "namespace", "team")
	db.Create()
	require.NotContains(b.T, b.Admin().Await("statements: ", diagnose...), "merger")
}

// Mooring's own probe is neither workload nor an incident.
func idleWithAProbe(b *testbed.Bed) {
	b.Postgres("postgresql-0", testbed.Spec{})
	b.MariaDB("mariadb-0", testbed.Spec{})
	b.Redis("redis-0", testbed.Spec{})
	users := map[string]string{"postgresql": "postgres", "mariadb": "root", "redis": "default"}
	for engine, user := range users {
		b.Policy(engine, "engine: "+engine+", "+b.Probe(user))
	}
	for engine := range users {
		b.Admin().Await(`(?s)statements: 0/s.*replication: primary`, "mooring", "diagnose", "--policy", engine, "--since", "30s")
		b.Admin().Await("No incidents", "mooring", "incidents", "--policy", engine, "--since", "30s")
	}
}

// The agent reports a full disk and corrupt files, and keeps answering.
func TestHistoryOnAFailingDisk(t *testing.T) {
	testbed.Run(t, testbed.Options{NoInstall: true}, func(b *testbed.Bed) {
		dir := b.HostPath("/var/lib/mooring")
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=96m,mode=700"))
		defer func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) }()
		filler := filepath.Join(dir, "filler")
		require.NoError(t, os.WriteFile(filler, make([]byte, 80<<20), 0o600))
		b.Install()
		b.Redis("cache-0", testbed.Spec{})
		reports := func(text string) {
			b.Until("the status has "+text, func() bool { out, _ := b.Ctl("status"); return strings.Contains(out, text) })
			b.Admin().Await("statements: ", "mooring", "diagnose", "cache-0")
		}
		reports("--history-min-free")
		require.NoDirExists(t, filepath.Join(dir, "history"))

		require.NoError(t, os.Remove(filler))
		var files []string
		b.Until("history is stored", func() bool { files, _ = filepath.Glob(dir + "/history/*/*/*.minutes"); return files != nil })
		b.Agent().Crash()
		require.NoError(t, os.WriteFile(files[0], []byte("not a database"), 0o600))
		b.Agent().Resume()
		b.Admin().Await("statements: ", "mooring", "diagnose", "cache-0")
		reports("corrupt")
	})
}
