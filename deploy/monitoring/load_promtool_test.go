//go:build promtool

package monitoring

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestPromtoolLoadOfDigestsThatAScrapeOmits(t *testing.T) {
	type object = map[string]any
	input := []object{
		{"series": digests + `_sum{instance="full"}`, "values": "0+60x10"},
		{"series": digests + `_sum{instance="whole"}`, "values": "0+60x10"},
		{"series": digestLoadSeconds + `{instance="whole"}`, "values": "0+180x10"},
	}
	checks := []object{{
		"expr": "sum(" + loadOfDigests("", byDigest, "5m") + ")", "eval_time": "10m",
		"exp_samples": []object{{"labels": "{}", "value": 1 + 3}},
	}}
	cases, err := yaml.Marshal(object{"tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": checks}}})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cases.yaml")
	require.NoError(t, os.WriteFile(file, cases, 0o644))
	promtool(t, "test", "rules", file)
}
