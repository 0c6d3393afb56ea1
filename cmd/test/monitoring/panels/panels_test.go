package panels

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEverySpecialMetricIsOfSomeQuery(t *testing.T) {
	found := map[string]bool{}
	for _, q := range All() {
		for _, name := range names.FindAllString(q.Expr, -1) {
			found[name] = true
		}
	}

	for why, metrics := range special() {
		require.NotEmpty(t, why)
		for _, name := range metrics {
			require.True(t, found[name], "no query names %s: this exception excuses nothing", name)
		}
	}
}

func TestTheExporterHasWhatIsSpecial(t *testing.T) {
	example, err := os.ReadFile("../../../../exporter/testdata/metrics.golden")
	require.NoError(t, err)
	for _, metrics := range special() {
		for _, name := range metrics {
			require.Regexp(t, "(?m)^"+name+"(_bucket|)[{ ]", string(example))
		}
	}
}

func TestASpecialMetricExcusesNoOther(t *testing.T) {
	require.Contains(t, needs(`max by (instance) (mooring_fault_active{instance=~"$instance"}) > 0`), "a fault")
	for _, expr := range []string{
		`mooring_fault_active_count{instance=~"$instance"}`,
		`mooring_instance_fullest_process_file_descriptors_limit`,
		`rate(mooring_instance_tcp_connections[1m])`,
	} {
		require.Empty(t, needs(expr), expr)
	}
}

func TestNoVariableIsLeft(t *testing.T) {
	for _, q := range All() {
		require.NotContains(t, q.Expr, "$", q.Where)
	}
	require.Equal(t, `rate(a{instance=~".*"}[1m])`, filled(`rate(a{instance=~"$instance"}[$__rate_interval])`))
}
