//go:build scenario

package scenarios

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// The checks of racks and cities follow the labels of the nodes, and the copies when they move.
func TestAuditOfRacksAndCities(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 3}, func(b *testbed.Bed) {
		primary := b.Postgres("ledger-0", withRole("primary", ""))
		replicaOn := func(name, node string) *testbed.Database {
			spec := withRole("replica", "")
			spec.Node = node

			return b.PostgresReplica(name, primary, spec)
		}
		replicaOn("ledger-1", testbed.Node2)
		remote := replicaOn("ledger-2", testbed.Node3)
		declare := func(fields string) { b.Policy("ledger", "engine: postgresql, role: {label: role}, "+fields) }
		place := func(node, city, rack string) {
			b.Kubectl("label", "--overwrite", "node", node, "topology.kubernetes.io/region="+city, "topology.kubernetes.io/rack="+rack)
		}

		declare("grade: Normal")
		awaitChecks(b, "ledger", query.CheckNotApplicable, "racks", "cities")
		declare("grade: Core")
		awaitChecks(b, "ledger", query.CheckUnknown, "racks", "cities")

		place(testbed.NodeName, "berlin", "r1")
		place(testbed.Node2, "berlin", "r1")
		place(testbed.Node3, "berlin", "r1")
		failed := awaitChecks(b, "ledger", query.CheckFailed, "racks", "cities")
		assert.Contains(t, fmt.Sprint(failed.Checks), "ledger-2 in the same rack, r1")
		assert.Contains(t, fmt.Sprint(failed.Checks), "has no copy outside berlin")

		// A label that only one node has is no evidence for two racks.
		b.Kubectl("label", "node", testbed.NodeName, "topology.kubernetes.io/zone=a")
		awaitChecks(b, "ledger", query.CheckUnknown, "racks")
		b.Kubectl("label", "node", testbed.NodeName, "topology.kubernetes.io/zone-")

		place(testbed.Node3, "munich", "r2")
		awaitChecks(b, "ledger", query.CheckPassed, "cities")
		awaitChecks(b, "ledger", query.CheckFailed, "racks")

		place(testbed.Node2, "berlin", "r2")
		awaitChecks(b, "ledger", query.CheckPassed, "racks", "cities")

		remote.MoveTo(testbed.Node2)
		awaitChecks(b, "ledger", query.CheckFailed, "cities")
		declare("grade: Important")
		awaitChecks(b, "ledger", query.CheckPassed, "racks", "cities")

		b.Kubectl("label", "nodes", "--all", "example.com/rack=a")
		b.Kubectl("label", "node", testbed.NodeName, "example.com/city=north")
		b.Kubectl("label", "node", testbed.Node2, "example.com/city=south")
		declare("grade: Core, inspection: {rackLabel: example.com/rack, cityLabel: example.com/city}")
		awaitChecks(b, "ledger", query.CheckFailed, "racks")
		awaitChecks(b, "ledger", query.CheckPassed, "cities")
	})
}
