//go:build promtool

package monitoring

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestPromtoolGatewaysAreALayerOfTheirOwn(t *testing.T) {
	type object = map[string]any
	input := []object{{"series": clusterInfo + `{namespace="db",instance="postgresql",cluster="db/a"}`, "values": "1+0x10"}}
	for engine, seconds := range map[string]string{"postgresql": "0+60x10", "pgbouncer": "0+480x10"} {
		labels := `{namespace="db",instance="` + engine + `",db_system_name="` + engine + `"}`
		input = append(input, object{"series": operations + "_sum" + labels, "values": seconds},
			object{"series": operations + "_count" + labels, "values": "0+60x10"}, object{"series": rate1m + labels, "values": "1+0x10"})
	}

	check := func(p Panel, want ...object) object {
		expr := strings.NewReplacer(window, "5m", "$cluster", "db/a", "$node", ".*", "$namespace", ".*").Replace(p.Queries[0].Expr)
		return object{"expr": "sum by (layer) (" + expr + ")", "eval_time": "10m", "exp_samples": want}
	}
	panels := gatewayRow().Panels
	one := object{"labels": "{}", "value": 1}
	checks := []object{
		check(panels[0], object{"labels": `{layer="gateway"}`, "value": 8}, object{"labels": `{layer="data nodes"}`, "value": 1}),
		check(panels[1]), check(panels[3], one), check(fleetPage().Rows[0].Panels[1], one),
	}
	cases, err := yaml.Marshal(object{"tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": checks}}})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cases.yaml")
	require.NoError(t, os.WriteFile(file, cases, 0o644))
	promtool(t, "test", "rules", file)
}
