package cmd

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// hasSideEffect reports whether the statement in a header does more than declare variables or set err.
func hasSideEffect(header ast.Stmt) bool {
	assignment, ok := header.(*ast.AssignStmt)
	if !ok {
		return header != nil
	}
	if assignment.Tok == token.DEFINE {
		return false
	}

	return slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		name, ok := target.(*ast.Ident)
		return !ok || name.Name != "_" && name.Name != "err"
	})
}

// packedHeaders returns the positions of the if and switch statements whose headers have side effects.
func packedHeaders(t *testing.T, path string, source any) (found []string) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, source, parser.ParseComments|parser.SkipObjectResolution)
	require.NoError(t, err)
	if ast.IsGenerated(file) {
		return nil
	}

	for node := range ast.Preorder(file) {
		var header ast.Stmt
		switch statement := node.(type) {
		case *ast.IfStmt:
			header = statement.Init
		case *ast.SwitchStmt:
			header = statement.Init
		}

		if hasSideEffect(header) {
			found = append(found, positions.Position(header.Pos()).String())
		}
	}
	return found
}

func TestHeadersHaveNoSideEffects(t *testing.T) {
	for header, packed := range map[string]bool{
		"if n++; n > 1":               true,
		"if b.Reset(); ok":            true,
		"if n, err = f(); err != nil": true,
		"switch n = f(); n":           true,
		"if err = f(); err != nil":    false,
		"if n := f(); n > 1":          false,
	} {
		found := packedHeaders(t, "example.go", "package p; func _() { "+header+" {} }")
		require.Equal(t, packed, len(found) > 0, header)
	}

	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".go" {
			assert.Empty(t, packedHeaders(t, path, nil), "put the statement on its own line")
		}
		return err
	})
	require.NoError(t, err)
}
