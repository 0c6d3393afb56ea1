//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	prometheusAddress = testbed.NodeIP + ":9090"
	agentScrapeJob    = `- {job_name: mooring-agent, scrape_interval: 1s, honor_labels: true, static_configs: [{targets: ["%s:9750"]}]}`

	// Each client sends 20 statements a second, so a limit of 1 holds on a slow machine too.
	guardedExperiment = `{apiVersion: mooring.dev/v1alpha1, kind: ChaosExperiment, metadata: {name: %s}, spec: {target: {policy: %[1]s},
  fault: {%s}, duration: %s, metrics: [{name: payments, query: '%s', min: "1"}]}}`
	harmlessFault = "cpuThrottle: {cpu: 900m}"
)

// A real Prometheus scrapes the agent, and its answers decide whether a fault starts and continues.
func TestGuardsOnPrometheus(t *testing.T) {
	options := testbed.Options{InstallFlags: []string{"--prometheus=http://" + prometheusAddress}, Long: true}

	testbed.Run(t, options, func(b *testbed.Bed) {
		prometheus := startPrometheus(b, prometheusAddress, fmt.Sprintf(agentScrapeJob, b.Agent().IP()))

		b.Together(map[string]func(*testbed.Bed){
			"violated": violatedMetricStopsTheFault,
			"steady":   steadyMetricStopsNothing,
			"unusable": unusableMetricStartsNothing,
		})

		startGuardedDatabase(b, "loans")
		b.Apply(fmt.Sprintf(guardedExperiment, "loans", harmlessFault, "10m", statementRate("loans")))
		awaitExperiment(b, "loans", v1alpha1.ExperimentActive)

		require.NoError(t, prometheus.Kill())

		stopped := awaitExperiment(b, "loans", v1alpha1.ExperimentAborted)
		assert.Contains(t, fmt.Sprint(stopped.Status.Conditions), `metric "payments" was unavailable for 1m0s`)
	})
}

func statementRate(policy string) string {
	return fmt.Sprintf(`sum(rate(db_server_statements_total{pod="%s-0"}[10s]))`, policy)
}

// startGuardedDatabase returns when the statements of its client satisfy the guard.
func startGuardedDatabase(b *testbed.Bed, policy string) {
	b.Postgres(policy+"-0", testbed.Spec{}).Pgbench("SELECT 1", "-R 20")
	b.Policy(policy, "engine: postgresql, chaos: {allow: true, maxAffected: 1}")
	awaitGuardedPlan(b, policy, statementRate(policy), planned)
}

func awaitGuardedPlan(b *testbed.Bed, policy, query, pattern string) {
	b.T.Helper()
	manifest := filepath.Join(b.Dir, policy+".yaml")
	require.NoError(b.T, os.WriteFile(manifest, fmt.Appendf([]byte("---\n"), guardedExperiment, policy, harmlessFault, "1m", query), 0o600))

	b.Eventually("the plan with "+query+" shows "+pattern, func(c *assert.CollectT) {
		out, _ := b.Admin().Try("mooring", "plan", manifest) // a rejection is an error
		assert.Regexp(c, pattern, out)
	})
}

func awaitExperiment(b *testbed.Bed, name string, phase v1alpha1.ExperimentPhase) (e *v1alpha1.ChaosExperiment) {
	b.T.Helper()
	b.Eventually(fmt.Sprintf("experiment %s is %s", name, phase), func(c *assert.CollectT) {
		e = testbed.Get[v1alpha1.ChaosExperiment](b, name)
		assert.Equal(c, phase, e.Status.Phase, "%+v", e.Status.Conditions)
	})

	return e
}

func violatedMetricStopsTheFault(b *testbed.Bed) {
	startGuardedDatabase(b, "orders")

	b.Apply(fmt.Sprintf(guardedExperiment, "orders", "freeze: {}", "5m", statementRate("orders")))

	e := awaitExperiment(b, "orders", v1alpha1.ExperimentAborted)
	assert.True(b.T, e.Status.Metrics[0].Broken)
	assert.Regexp(b.T, `metric "payments" is 0[.0-9]*, but must be >= 1`, fmt.Sprint(e.Status.Conditions))
	awaitGuardedPlan(b, "orders", statementRate("orders"), planned)
}

func steadyMetricStopsNothing(b *testbed.Bed) {
	startGuardedDatabase(b, "cards")

	b.Apply(fmt.Sprintf(guardedExperiment, "cards", harmlessFault, 30*time.Second, statementRate("cards")))

	e := awaitExperiment(b, "cards", v1alpha1.ExperimentRecovered)
	assert.False(b.T, e.Status.Metrics[0].Broken)
	assert.NotEmpty(b.T, e.Status.Metrics[0].Worst, "the query was not repeated during the fault")
}

func unusableMetricStartsNothing(b *testbed.Bed) {
	startGuardedDatabase(b, "ledger")

	for query, rejection := range map[string]string{
		statementRate("absent"):          "the query returned no result",
		`{__name__=~"up|scrape_.*"}`:     `returned \d+ series instead of one`,
		"up[1m]":                         "returned a matrix",
		"sum(up":                         "parse error",
		"0 * " + statementRate("ledger"): "is 0 before the fault, but must be >= 1",
		"0 / 0":                          "is NaN before the fault",
	} {
		awaitGuardedPlan(b, "ledger", query, rejection)
	}
}
