//go:build promtool

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestPromtoolPanelsShowNoErrorsOfUnreadTraffic(t *testing.T) {
	require.Equal(t, state.UnreadLimit, unreadLimit)
	var input []map[string]any
	add := func(metric, instance, labels, values string) {
		series := fmt.Sprintf(`%s{node="n",namespace="db",instance=%q,%s}`, metric, instance, labels)
		input = append(input, map[string]any{"series": series, "values": values})
	}
	for instance, c := range map[string]struct{ operation, digest, reason string }{
		"plain":      {"select", "00c0ffee", "textless"},
		"compressed": {"other", "unsampled", "compressed"},
		"encrypted":  {"tls", "tls", "encrypted"},
	} {
		add(operations+"_count", instance, fmt.Sprintf("db_operation_name=%q", c.operation), "0+60x10")
		add(errorRatio, instance, "", "0+0x10")
		add("db_query_digest_load_seconds_total", instance, fmt.Sprintf("digest=%q", c.digest), "0+0x10")
		if instance != "plain" { // it has the compact set
			add("db_query_digest_errors_total", instance, fmt.Sprintf("digest=%q", c.digest), "0+0x10")
		}
		add(unreadRequests, instance, fmt.Sprintf("reason=%q", c.reason), "0+60x10")
	}
	add("db_server_response_bytes_total", "plain", "", "0+60x10")
	variables := strings.NewReplacer(window, "5m", "$node", ".*", "$namespace", ".*", "$instance", ".*")
	var checks []map[string]any
	check := func(expr string, want ...map[string]any) {
		checks = append(checks, map[string]any{"expr": variables.Replace(expr), "eval_time": "10m", "exp_samples": want})
	}
	const byOne = "node, instance, digest"
	onlyPlain := map[string]any{"labels": `{instance="plain"}`, "value": 0}
	check("max by (instance) ("+knownErrorRatio(chosen)+")", onlyPlain)
	check("max by (instance) ("+knownDigestErrors(panelRate, chosen, byOne)+")", onlyPlain)
	check(blockedRate(chosen, "instance", window), onlyPlain)
	check(errorStat(`instance="plain"`).Queries[0].Expr, map[string]any{"labels": "{}", "value": 0})
	check(errorStat(`instance="compressed"`).Queries[0].Expr)
	check(errorStat(`instance="encrypted"`).Queries[0].Expr)

	cases, err := yaml.Marshal(map[string]any{
		"tests": []map[string]any{{"interval": "1m", "input_series": input, "promql_expr_test": checks}},
	})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cases.yaml")
	require.NoError(t, os.WriteFile(file, cases, 0o644))
	promtool(t, "test", "rules", file)
}
