//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// twoChecks is longer than other nodes need to confirm a failure.
const twoChecks = 15 * time.Second

var witnessNodes = testbed.Options{Nodes: 3, MostlyIdle: true, AgentFlags: []string{"--node-size=20"}}

func roleOn(node, role string) testbed.Spec {
	return testbed.Spec{Node: node, CPU: "500m", Labels: map[string]string{"role": role}}
}

// The primary's node loses power during a drill on a replica.
func TestDeadNodeIsAnIncidentAndStopsADrill(t *testing.T) {
	testbed.Run(t, witnessNodes, func(b *testbed.Bed) {
		primary := b.Postgres("pay-0", roleOn(testbed.Node3, "primary"))
		replica := b.PostgresReplica("pay-1", primary, roleOn(testbed.Node2, "replica"))
		target := b.PostgresReplica("pay-2", primary, roleOn(testbed.NodeName, "replica"))
		primary.Query("CREATE TABLE payment AS SELECT 1 AS amount")
		b.Policy("pay", "engine: postgresql, role: {label: role}, chaos: {allow: true}, "+b.Probe("postgres"))
		awaitProbed(b, "pay")
		b.Declare("ChaosExperiment", "drill", "target: {policy: pay, pods: [pay-2]}, fault: {freeze: {}}, duration: 5m")
		phase := func() v1alpha1.ExperimentPhase { return testbed.Get[v1alpha1.ChaosExperiment](b, "drill").Status.Phase }
		b.Until("the fault is active", func() bool { return phase() == v1alpha1.ExperimentActive })

		lost := time.Now()
		b.LoseNode(testbed.Node3)
		awaitAliveCondition(b, "pay", metav1.ConditionFalse, `"pay-0" has been dead .* its node "node-3" does not respond`)
		t.Logf("reported as dead after %.1f s", time.Since(lost).Seconds())
		b.Until("the drill is aborted", func() bool { return phase() == v1alpha1.ExperimentAborted })
		target.AwaitUp()
		awaitIncomplete(b, `pay-0 .* dead +critical`, "instances")
		awaitIncomplete(b, "the server is dead", "diagnose")
		awaitIncomplete(b, "pay-1", "top", "--since=1m")
		awaitIncomplete(b, "pay", "inspect")

		// A replica takes over half a minute to notice that its primary is silent, so disconnect it.
		replica.Query("ALTER SYSTEM SET primary_conninfo = ''")
		replica.Query("SELECT pg_reload_conf()")
		for _, controller := range b.Controllers() {
			controller.Crash()
			controller.Resume()
		}
		out := awaitIncomplete(b, `(?s)the server is dead.*while\s+pay-0\s+is\s+down`, "diagnose")
		assert.NotContains(t, out, "waits on this replica")
		awaitVerdict(b, "pay", "CRITICAL  shard .* has no primary")
		b.Kubectl("delete", "pod", "pay-0", "--force", "--grace-period=0")
		awaitIncomplete(b, `pay-0 \(earlier, on node-3\) +critical .*the server is dead`, "incidents")
		assert.Equal(t, []string{"member-down", "no-primary"}, incidentKinds(b, "pay"))
	})
}

// awaitIncomplete waits until a command prints a pattern, says that it lacks the third node, and fails.
func awaitIncomplete(b *testbed.Bed, pattern string, args ...string) (out string) {
	b.T.Helper()
	b.Eventually(args[0]+" shows "+pattern, func(c *assert.CollectT) {
		var err error
		out, err = b.Admin().Try(append([]string{"mooring"}, args...)...)
		require.Error(c, err)
		assert.Regexp(c, pattern, out)
		assert.Regexp(c, `lacks .*"node-3"`, out+err.Error())
	})
	b.T.Log(out)
	return out
}

// An agent restart, a starting pod and a switchover raise no warning. A frozen server does.
func TestOnlyAHungServerWarns(t *testing.T) {
	testbed.Run(t, witnessNodes, func(b *testbed.Bed) {
		old := b.Postgres("pay-0", roleOn(testbed.Node2, "primary"))
		promoted := b.PostgresReplica("pay-1", old, roleOn(testbed.Node3, "replica"))
		ledger := b.MariaDB("ledger-0", testbed.Spec{Node: testbed.Node3, CPU: "500m"})
		b.Redis("carts-0", testbed.Spec{Node: testbed.Node3, CPU: "500m", TLS: true})
		b.Policy("pay", "engine: postgresql, role: {label: role}, "+b.Probe("postgres"))
		b.Policy("ledger", "engine: mariadb, "+b.Probe("root"))
		b.Policy("carts", "engine: redis")
		awaitProbed(b, "pay")
		awaitProbed(b, "ledger")
		const abortedConnects = "SHOW GLOBAL STATUS LIKE 'Aborted_connects'"
		aborted := ledger.Query(abortedConnects)

		b.AgentOn(testbed.Node3).Crash()
		starting := b.StartPod("pay-2", "exec sleep infinity", roleOn(testbed.Node3, "replica"))
		awaitMemberState(b, "ledger", "ledger-0", v1alpha1.MemberUnknown)
		b.Never("a member is dead", twoChecks, func() bool { return deadPods(b, "pay") != nil })
		awaitMemberState(b, "pay", "pay-1", v1alpha1.MemberUp)
		awaitMemberState(b, "carts", "carts-0", v1alpha1.MemberUp)
		assert.Equal(t, aborted, ledger.Query(abortedConnects), "witnesses must not count toward max_connect_errors")
		b.AgentOn(testbed.Node3).Resume()
		starting.Delete()
		awaitProbed(b, "pay")

		old.Query("ALTER SYSTEM SET primary_conninfo = 'user=postgres host=" + promoted.IP() + "'")
		old.Query("COPY (SELECT) TO '/data/db/standby.signal'")
		b.Kubectl("label", "--overwrite", "pod/pay-0", "role=replica")
		b.Admin().Await("role: from primary", "mooring", "diagnose", "pay-0")
		old.Crash()
		promoted.Query("SELECT pg_promote()")
		b.Kubectl("label", "--overwrite", "pod/pay-1", "role=primary")
		b.Never("the former primary is dead", twoChecks, func() bool { return deadPods(b, "pay") != nil })
		old.Resume()
		awaitProbed(b, "pay")
		awaitProbed(b, "ledger")
		b.Admin().Await("restarted after its demotion", "mooring", "diagnose", "pay-0")
		assert.Empty(t, b.Kubectl("get", "events", "--field-selector=type=Warning", "-o=jsonpath={.items[*].message}"))

		hangs := func(policy string, server *testbed.Database) func(*testbed.Bed) {
			return func(b *testbed.Bed) {
				setFreezer(b, server, "FROZEN", "1")
				awaitAliveCondition(b, policy, metav1.ConditionFalse, "has been hung .* get no reply")
				b.T.Log(b.Admin().Await("the server is hung", "mooring", "diagnose", server.Name))
				setFreezer(b, server, "THAWED", "0")
				awaitMemberState(b, policy, server.Name, v1alpha1.MemberUp)
				// On a slow machine, the freeze also lasts long enough for no-primary.
				require.Regexp(b.T, `^\[member-down( no-primary)?\]$`, fmt.Sprint(incidentKinds(b, policy)))
				b.Until("the incidents have ended", func() bool {
					return !slices.ContainsFunc(testbed.Get[v1alpha1.DatabasePolicy](b, policy).Status.Incidents,
						func(in v1alpha1.Incident) bool { return in.Until == nil })
				})
			}
		}
		b.Together(map[string]func(*testbed.Bed){"postgresql": hangs("pay", promoted), "mariadb": hangs("ledger", ledger)})
	})
}

func setFreezer(b *testbed.Bed, server *testbed.Database, v1, v2 string) {
	value := v2
	if kerneltest.CgroupV1() {
		value = v1
	}
	require.NoError(b.T, os.WriteFile(server.CgroupFile("freezer.state", "cgroup.freeze"), []byte(value), 0))
}

func awaitProbed(b *testbed.Bed, policy string) {
	b.T.Helper()
	b.Admin().Await("^True", "get", "databasepolicy", policy, `-o=jsonpath={.status.conditions[?(@.type=="Probed")].status}`)
}

func awaitMemberState(b *testbed.Bed, policy, pod string, want v1alpha1.MemberState) {
	b.T.Helper()
	b.Admin().Await("^"+string(want), "get", "databasepolicy", policy, `-o=jsonpath={.status.instances[?(@.pod=="`+pod+`")].state}`)
}
