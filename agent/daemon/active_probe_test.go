package daemon

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// What a database reports about itself is shown, and is evidence for its own size. Placement, faults and caps ignore it.
func TestOnlySizingActsOnActiveProbes(t *testing.T) {
	may := map[string]bool{
		"agent/node/collect/probes.go": true, "agent/rpc/convert.go": true, "agent/rpc/history.go": true, "agent/rpc/watch.go": true,
		"agent/resources/autoscale/lag.go": true, "agent/resources/autoscale/monitor.go": true,
		"agent/resources/autoscale/sample.go": true, "agent/resources/sizing/rules.go": true,
		"agent/resources/resize/cachemonitor.go": true, // it reports cache sizes, and changes nothing
		"agent/resources/resize/start.go":        true, // a primary has no replication work that a decrease could delay
		"agent/advisor/plans/tracker.go":         true, // it asks for plans only while the server answers
		"agent/advisor/inspection/instance.go":   true, // likewise for facts; it changes nothing
		"agent/database/budget/budget.go":        true, // it declines optional work when connections are scarce
		"agent/database/pgfiles/monitor.go":      true, // it reads files only for a server whose probe reports no role
		"agent/resources/profile/book.go":        true, // a replica gets no advice to shrink
		"agent/advisor/rules/leftovers.go":       true, // a replication slot has a field of that name
		"agent/rpc/crash.go":                     true, // it reports what a crash loses, which depends on the role

		// These only hide the probe's own statements. The last also waits until the server answers.
		"agent/rpc/counters.go": true, "agent/rpc/record_search.go": true,
		"agent/advisor/inspection/workload.go": true, "agent/advisor/plans/workload.go": true,
	}
	seen := map[string]bool{}
	for _, dir := range []string{
		"agent/daemon", "agent/rpc", "agent/resources/*", "agent/faults/*", "agent/advisor/*", "agent/storage/*", "agent/statements/*", "agent/node/*",
		"agent/database/*", "agent/system/*", "agent/api/change", "bpf/*", "chaos", "numa",
	} {
		names, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
		require.NoError(t, err)
		require.NotEmpty(t, names, dir)
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/activeprobe/") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			called := map[ast.Node]bool{} // trend.Counts has a method with the name of the field
			ast.Inspect(f, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok {
					called[call.Fun] = true
				}
				s, ok := n.(*ast.SelectorExpr)
				if !ok || (s.Sel.Name != "Active" || called[s]) && s.Sel.Name != "GetActive" {
					return true
				}
				file := strings.TrimPrefix(name, "../../")
				seen[file] = true
				require.True(t, may[file], "%s reads what active probes found", file)
				return true
			})
		}
	}
	require.Equal(t, may, seen, "the test finds the files that do read it")
}
