//go:build scenario

package scenarios

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// The priority and the start time decide when the experiments on one database run.
func TestExperimentQueue(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"priority":        waitingExperimentsStartByPriority,
			"same start time": plannedExperimentsStartByPriority,
			"not due":         onlyADueExperimentStarts,
		})
	})
}

func startDrilledDatabase(b *testbed.Bed, policy string) *testbed.Database {
	db := b.Redis(policy+"-0", testbed.Spec{})
	b.Policy(policy, "engine: redis, chaos: {allow: true, maxAffected: 1}")

	return db
}

// declareThrottle creates an experiment that can be recognized by the CPU limit that it sets.
func declareThrottle(b *testbed.Bed, policy string, millicores int64, fields string) string {
	name := fmt.Sprint(policy, "-", millicores)
	b.Declare("ChaosExperiment", name,
		fmt.Sprintf("target: {policy: %s}, fault: {cpuThrottle: {cpu: %dm}}, duration: 10m, %s", policy, millicores, fields))

	return name
}

func startingAt(at time.Time) string {
	return fmt.Sprintf("startAt: %q", at.Format(time.RFC3339))
}

// requireThrottlesInOrder aborts each experiment when it has started, which lets the next one start.
func requireThrottlesInOrder(b *testbed.Bed, db *testbed.Database, policy string, order ...int64) {
	for _, want := range order {
		var limit int64
		b.Until("a fault has started", func() bool {
			limit = db.Millicores()
			return limit != 1000
		})
		require.Equal(b.T, want, limit)

		name := fmt.Sprint(policy, "-", want)
		b.Kubectl("mooring", "chaos", "abort", name)
		awaitExperiment(b, name, v1alpha1.ExperimentAborted)
	}
}

func waitingExperimentsStartByPriority(b *testbed.Bed) {
	db := startDrilledDatabase(b, "cart")
	awaitExperiment(b, declareThrottle(b, "cart", 900, "priority: 0"), v1alpha1.ExperimentActive)

	for _, priority := range []int64{2, 3, 1} {
		name := declareThrottle(b, "cart", 100*priority, fmt.Sprint("startingDeadline: 1h, priority: ", priority))
		awaitExperiment(b, name, v1alpha1.ExperimentPending)
	}

	// No priority interrupts a fault, and only a starting deadline makes an experiment wait.
	awaitExperiment(b, declareThrottle(b, "cart", 800, "priority: 8"), v1alpha1.ExperimentRefused)
	requireThrottlesInOrder(b, db, "cart", 900, 300, 200, 100)
}

func plannedExperimentsStartByPriority(b *testbed.Bed) {
	db := startDrilledDatabase(b, "rates")
	start := time.Now().Add(20 * time.Second).Truncate(time.Second)

	// They are created in falling priority, so the order is also right if the start time passes meanwhile.
	for _, priority := range []int64{4, 3, 2, 1} {
		fields := fmt.Sprintf("startingDeadline: 1h, priority: %d, %s", priority, startingAt(start))
		name := declareThrottle(b, "rates", 100*priority, fields)
		b.Until(name+" has a status", func() bool { return testbed.Get[v1alpha1.ChaosExperiment](b, name).Status.Phase != "" })
	}

	b.Until("a fault has started", func() bool { return db.Millicores() != 1000 })
	assert.False(b.T, time.Now().Before(start), "the fault started early")
	requireThrottlesInOrder(b, db, "rates", 400, 300, 200, 100)
}

func onlyADueExperimentStarts(b *testbed.Bed) {
	db := startDrilledDatabase(b, "tokens")

	tomorrow := declareThrottle(b, "tokens", 100, "priority: 9, "+startingAt(time.Now().Add(24*time.Hour)))
	missed := declareThrottle(b, "tokens", 200, startingAt(time.Now().Add(-time.Hour)))

	awaitExperiment(b, tomorrow, v1alpha1.ExperimentPending)
	rejected := awaitExperiment(b, missed, v1alpha1.ExperimentRefused)
	assert.Contains(b.T, fmt.Sprint(rejected.Status.Conditions), "TooLate")
	b.Never("a fault has started", 5*time.Second, func() bool { return db.Millicores() != 1000 })

	declareThrottle(b, "tokens", 300, "priority: 0")

	requireThrottlesInOrder(b, db, "tokens", 300)
	awaitExperiment(b, tomorrow, v1alpha1.ExperimentPending)
}
