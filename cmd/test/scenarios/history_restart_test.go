//go:build scenario

package scenarios

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// A lock wait that outlasts the agent is one incident, and one that ends with the agent does not continue.
func TestIncidentContinuesAfterAnAgentRestart(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		servers := []*testbed.Database{b.Postgres("orders-0", testbed.Spec{}), b.Postgres("orders-1", testbed.Spec{})}
		b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
		var holder io.Writer
		for _, db := range servers {
			db.Query("CREATE TABLE branch AS SELECT 0 AS balance")
			b.Admin().Await("statements: ", "mooring", "diagnose", db.Name)
			holder = db.Session("payroll", "BEGIN; LOCK TABLE branch;")
			b.Admin().Await("payroll.*lock table", "mooring", "sessions", db.Name)
			for range 2 {
				db.Session("teller", "UPDATE branch SET balance = 1;")
			}
		}
		b.Until("both incidents are stored", func() bool { return storedBlockers(b, "payroll") == len(servers) })
		b.Agent().Crash()
		_, err := io.WriteString(holder, "COMMIT;\n")
		require.NoError(t, err)
		b.Agent().Resume()

		row := regexp.MustCompile(`(warning|critical) +payroll`)
		lasting := b.Admin().Await("ongoing.*payroll", "mooring", "incidents", "orders-0")
		require.Len(t, row.FindAllString(lasting, -1), 1, lasting)
		ended := b.Admin().Await(row.String(), "mooring", "incidents", "orders-1")
		require.NotRegexp(t, "ongoing.*payroll", ended)
		t.Log(lasting, ended)
	})
}

// storedBlockers counts the instances whose incidents on disk name an application.
func storedBlockers(b *testbed.Bed, application string) int {
	files, err := filepath.Glob(b.HostPath("/var/lib/mooring/history/v1/*/*.incidents"))
	require.NoError(b.T, err)
	instances := map[string]bool{}
	for _, file := range files {
		if data, err := os.ReadFile(file); err == nil && bytes.Contains(data, []byte(application)) {
			instances[filepath.Dir(file)] = true
		}
	}
	return len(instances)
}
