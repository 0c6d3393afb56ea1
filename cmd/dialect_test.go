package cmd

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlySwapsAssignInParallel(t *testing.T) {
	for _, p := range packages(t) {
		paths, err := filepath.Glob(filepath.Join(p.Dir, "*.go"))
		require.NoError(t, err)

		for _, path := range paths {
			positions := token.NewFileSet()

			file, err := parser.ParseFile(positions, path, nil, parser.ParseComments|parser.SkipObjectResolution)
			require.NoError(t, err)

			if ast.IsGenerated(file) {
				continue
			}

			for node := range ast.Preorder(file) {
				for _, statement := range statementsOf(node) {
					assert.False(t, isPacked(statement), "%s: assign one value on each line", positions.Position(statement.Pos()))
				}
			}
		}
	}
}

// statementsOf omits those in headers, such as that of a loop with two counters.
func statementsOf(node ast.Node) []ast.Stmt {
	switch node := node.(type) {
	case *ast.BlockStmt:
		return node.List
	case *ast.CaseClause:
		return node.Body
	case *ast.CommClause:
		return node.Body
	}

	return nil
}

// isPacked reports whether a statement assigns several values, none of which needs the old value of an earlier target.
func isPacked(statement ast.Stmt) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok || len(assignment.Rhs) < 2 {
		return false
	}

	for i, target := range assignment.Lhs {
		for _, value := range assignment.Rhs[i+1:] {
			for node := range ast.Preorder(value) {
				part, isExpression := node.(ast.Expr)
				if isExpression && types.ExprString(part) == types.ExprString(target) {
					return false
				}
			}
		}
	}

	return true
}
