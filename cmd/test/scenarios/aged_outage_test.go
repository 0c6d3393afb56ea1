//go:build scenario

package scenarios

import (
	"testing"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// An outage has left the 10-second steps. It is still reported with its blocker.
func TestOutageIsReportedSixteenMinutesLater(t *testing.T) {
	testbed.Run(t, testbed.Options{Background: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
		later := time.After(16 * time.Minute)
		blockBranch(b, db, "payroll", "critical")

		<-later

		b.Admin().Await(`"payroll"`, "mooring", "diagnose", "orders-0", "--since", "1h")
	})
}
