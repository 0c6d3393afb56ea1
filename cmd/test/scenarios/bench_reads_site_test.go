//go:build scenario

package scenarios

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// The namespace has a PostgreSQL database of three members, and a Redis database.
const (
	usualStatements = 100
	cacheMembers    = 16
	// usualStoreMiB is a tenth of a full store of records, which is a little below its share, so that the agent removes nothing.
	usualStoreMiB = 3.15
	storedHistory = 25 * time.Hour
)

// buildReadSite creates what the reads need. A scale multiplies the statements, tables and records.
// It returns the values of the placeholders.
func buildReadSite(b *testbed.Bed, scale int) *strings.Replacer {
	// Mooring shows nothing that is older than its namespace.
	require.NoError(b.T, b.API.BackdateNamespace(b.T.Context(), "default", time.Now().Add(-30*24*time.Hour)))

	var started sync.WaitGroup
	started.Go(func() { startCache(b) })
	orders := startOrders(b)[0]
	runLookups(orders, scale*usualStatements)
	wholeStep := time.After(2*trend.Step + trend.Step/2)
	started.Wait()
	require.False(b.T, b.T.Failed())

	runSmallDrill(b)

	user := dba{Bed: b, kubeconfig: b.Admin().Kubeconfig}
	<-wholeStep // the stored history repeats the step with the most calls
	user.await("", "diagnose")
	recorded := time.Now().Truncate(time.Second)
	restartWithStoredData(b, float64(scale)*usualStoreMiB)

	user.await("", "diagnose")
	user.pipe("login orders --features plans,audit", orders)
	digest := awaitLookupPlan(user)
	user.await("primary-keys", "inspect --audit --policy orders")
	b.Until("the drill has its report", func() bool { return smallDrillStatus(b).Report != "" })

	// Each member has the same records. Those of one are quick to count, so the total does not depend on a large search.
	at := recorded.UTC().Format(time.RFC3339)
	stored := cacheMembers * searchRecords(b, b.Admin(), "cache-0", "--at", at, "--limit", "1").Matched
	b.T.Logf("cache has %d records", stored)
	assert.Greater(b.T, stored, uint64(scale*350_000))

	return strings.NewReplacer("{node}", testbed.NodeName, "{digest}", digest, "{stored}", fmt.Sprint(stored),
		"{recorded}", at, "{change}", recorded.Add(-30*time.Minute).UTC().Format(time.RFC3339))
}

func startCache(b *testbed.Bed) {
	var started sync.WaitGroup
	for member := range cacheMembers {
		started.Go(func() { b.Redis(fmt.Sprint("cache-", member), testbed.Spec{}) })
	}
	started.Wait()

	b.Declare("DatabasePolicy", "cache", "selector: {matchLabels: {app: cache}}, engine: redis")
}

// runLookups sends each of some statements once a second. Each has its own table.
func runLookups(db *testbed.Database, statements int) {
	// One statement creates all tables, because otherwise their digests would leave no room for those of the lookups.
	db.Query(fmt.Sprintf(`DO $$ BEGIN FOR i IN 0..%d LOOP
		EXECUTE format('CREATE TABLE t%%sx AS SELECT g AS id FROM generate_series(1, 50) g', i);
	END LOOP; END $$;`, statements-1))

	var lookups strings.Builder
	for i := range statements {
		fmt.Fprintf(&lookups, "SELECT id FROM t%dx WHERE id = 7;\n", i)
	}
	db.Pgbench(lookups.String(), "-R 1")
}

// restartWithStoredData gives each instance a history, and each member of cache a size of records.
func restartWithStoredData(b *testbed.Bed, storeMiB float64) {
	node := denseNode{Bed: b}
	node.patchAgent(`{"op": "add", "path": "/spec/template/spec/nodeSelector/stopped", "value": "true"}`)
	b.Until("the agent has stopped", func() bool { return b.Agent() == nil })

	dir := b.HostPath("/var/lib/mooring")
	records := fmt.Sprint("MOORING_FILL_RECORDS=", dir, "/history/records-v1 ", storeMiB)
	for member := range cacheMembers {
		records += fmt.Sprintf(" default/cache-%d/main", member)
	}

	var filled sync.WaitGroup
	fill := func(program string, env ...string) {
		cmd := exec.CommandContext(b.T.Context(), b.Bin+"/"+program)
		cmd.Env = env
		_, err := rig.Run(cmd)
		assert.NoError(b.T, err)
	}
	filled.Go(func() { fill("fill-records", records) })
	fill("fill-history", "MOORING_FILL_STATE_DIR="+dir, "MOORING_FILL_LENGTH="+storedHistory.String())
	filled.Wait()

	node.patchAgent(`{"op": "remove", "path": "/spec/template/spec/nodeSelector/stopped"}`)
	b.AwaitMooring()
}

// awaitLookupPlan returns the digest of a statement that has a plan.
func awaitLookupPlan(user dba) (digest string) {
	const lookup = `([0-9a-f]{16}) +select id from t\d+x`

	user.await("plans +works", "login orders --check")
	digest = regexp.MustCompile(lookup).FindStringSubmatch(user.await(lookup, "top orders-0 --since 1h"))[1]
	user.await("Seq Scan", "query-plan orders-0 "+digest)
	return digest
}

func smallDrillStatus(b *testbed.Bed) v1alpha1.ChaosWorkflowStatus {
	return testbed.Get[v1alpha1.ChaosWorkflow](b, "small-drill").Status
}

// runSmallDrill returns when the fault has ended. The report follows a minute later.
func runSmallDrill(b *testbed.Bed) {
	b.Declare("ChaosTemplate", "short-pause", shortPause)
	b.Apply(smallDrill)
	b.Until("the drill waits", func() bool { return smallDrillStatus(b).Phase == v1alpha1.WorkflowWaiting })

	b.Kubectl("mooring", "chaos", "workflow", "approve", "small-drill")
	b.Until("the fault has ended", func() bool {
		return testbed.Get[v1alpha1.ChaosExperiment](b, "small-drill.pause-replica.pause").Status.Phase == v1alpha1.ExperimentRecovered
	})
}
