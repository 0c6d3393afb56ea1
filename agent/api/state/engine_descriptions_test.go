package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryEngineHasADescription(t *testing.T) {
	require.Len(t, descriptions, len(engineTable))
	for _, f := range Engines() {
		require.Contains(t, descriptions, f.Engine, "add it to engine_descriptions.go")
		require.Equal(t, f.Wire != "", len(descriptions[f.Engine].errors) > 0, f.Engine)
	}
}

func TestErrorsBelongToEngines(t *testing.T) {
	require.Equal(t, ErrorConflict, TiDB.ErrorCode("9007").Class)
	require.Contains(t, TiDB.ErrorCode("9007").Advice, "retry")
	require.Zero(t, OceanBase.ErrorCode("9007"))
	require.Equal(t, "duplicate key", TiDB.ErrorCode("1062").Name)
}
