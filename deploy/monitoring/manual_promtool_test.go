//go:build promtool

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

// Each query in the manual must return a positive value for the series that the exporter serves.
func TestPromtoolQueriesInTheManual(t *testing.T) {
	find := func(path, pattern string) [][]string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
	}
	var input, checks []map[string]any
	for _, m := range find("../../exporter/testdata/metrics.golden", `(?m)^(db_.*\}) ([0-9.]+)$`) {
		input = append(input, map[string]any{"series": m[1], "values": fmt.Sprintf("0+%sx10", m[2])})
	}

	const query = "(?s)```promql\n(.*?)```"
	queries := append(find("../../docs/monitoring.md", query), find("../../docs/reference/statements.md", query)...)
	for _, m := range queries {
		checks = append(checks, map[string]any{
			"expr": "group((" + m[1] + ") > 0)", "eval_time": "10m", "exp_samples": []map[string]any{{"labels": "{}", "value": 1}},
		})
	}
	require.GreaterOrEqual(t, len(checks), 5)

	rules, err := filepath.Abs(filepath.Join(deploy, recordingPath))
	require.NoError(t, err)
	cases, err := yaml.Marshal(map[string]any{
		"rule_files": []string{rules},
		"tests":      []map[string]any{{"interval": "1m", "input_series": input, "promql_expr_test": checks}},
	})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cases.yaml")
	require.NoError(t, os.WriteFile(file, cases, 0o644))
	promtool(t, "test", "rules", file)
}
