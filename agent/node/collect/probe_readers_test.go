package collect

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// readsProbe reports whether a file selects the result of the active probe.
func readsProbe(f *ast.File) bool {
	called := map[ast.Node]bool{} // trend.Counts has a method with the name of the field

	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.CallExpr:
			called[n.Fun] = true
		case *ast.SelectorExpr:
			if n.Sel.Name == "Active" && !called[n] || n.Sel.Name == "GetActive" {
				return true
			}
		}
	}
	return false
}

func probeReadersIn(t *testing.T, directory string) (readers []string) {
	err := filepath.WalkDir(filepath.Join("../../..", directory), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}

		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err == nil && readsProbe(f) {
			readers = append(readers, name)
		}
		return err
	})
	require.NoError(t, err)
	return readers
}

// A database must not be able to steer what happens to its node or to its neighbors.
func TestFaultsPlacementAndIsolationDoNotReadTheProbe(t *testing.T) {
	for _, directory := range []string{
		"agent/faults", "agent/node/keeper", "agent/api/change", "chaos",
		"agent/resources/placement", "agent/resources/admission", "numa",
		"agent/resources/isolation", "agent/resources/neighbor", "agent/resources/writer",
	} {
		require.Empty(t, probeReadersIn(t, directory))
	}

	require.NotEmpty(t, probeReadersIn(t, "agent/resources/sizing"), "the search finds a reader")
}
