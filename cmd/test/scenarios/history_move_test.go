//go:build scenario

package scenarios

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// An incident stays on the node where it happened, and is found by the pod's name after a move and a reboot.
func TestHistoryFollowsAMove(t *testing.T) {
	options := testbed.Options{Nodes: 2, AgentFlags: []string{"--history-min-free=0", "--node-size=20"}}
	testbed.Run(t, options, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{Node: testbed.Node2})
		b.Postgres("other-0", testbed.Spec{Node: testbed.Node2})
		dba := b.User("dba", "mooring-diagnose")
		b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
		blockBranch(b, db, "payroll", "(warning|critical)")

		db.MoveTo(testbed.NodeName)
		db.AwaitUp().Pgbench("SELECT balance AS after_move FROM branch", "-R 5")
		diagnose := strings.Fields("mooring diagnose orders-0 --since 1h")
		const earlier = `(?s)orders-0 \(earlier, on node-2\).*"payroll"`
		dba.Await(earlier, diagnose...)
		dba.Await(`orders-0 \(earlier, on node-2\) +\w+ +payroll`, "mooring", "incidents", "--policy", "orders")
		dba.Await(`(?s)update branch.*after_move|after_move.*update branch`, "mooring", "top", "orders-0", "--since", "1h")
		require.NotRegexp(t, "earlier, on|payroll", dba.Kubectl("mooring", "diagnose", "other-0", "--since", "1h"))

		history := b.HostPathOn(testbed.Node2, "/var/lib/mooring/history")
		b.Until("the incident is on disk", func() bool {
			return exec.Command("grep", "-rqa", "--include=*.incidents", "payroll", history).Run() == nil
		})
		b.LoseNode(testbed.Node2)
		b.RestoreNode(testbed.Node2)
		dba.Await(earlier, diagnose...)
	})
}
