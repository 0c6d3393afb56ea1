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

// What a database says about itself may only make the controller more cautious, so few files may read it.
func TestOnlyListedFilesReadActiveProbes(t *testing.T) {
	var readers []string
	for _, pattern := range []string{"*.go", "../policy/*.go", "../*/*/*.go"} {
		names, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, names, pattern)
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			for n := range ast.Preorder(f) {
				if s, ok := n.(*ast.SelectorExpr); ok && (s.Sel.Name == "Active" || s.Sel.Name == "GetActive") {
					readers = append(readers, name)
					break
				}
			}
		}
	}

	require.ElementsMatch(t, []string{
		"../cluster/inventory/probes.go", "../policy/probes.go", "../policy/health.go",
		"../cluster/inventory/copies.go", "../cluster/inventory/inventory.go",
		"../answers/inspect/cluster_checks.go", "../answers/inspect/instance_checks.go", // these only report
		"../answers/diagnosis/database.go", // this only shows the lag
	}, readers)
}
