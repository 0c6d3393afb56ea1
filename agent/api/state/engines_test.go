package state

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryEngineHasOneRow(t *testing.T) {
	seen := map[Engine]bool{}
	for _, f := range Engines() {
		require.False(t, seen[f.Engine], "%s has two rows", f.Engine)
		seen[f.Engine] = true
		if f.Support == Untried {
			require.Empty(t, f.Wire, f.Engine)
		} else {
			require.Contains(t, []Wire{WirePostgreSQL, WireMySQL, WireRedis, WireMongoDB}, f.Wire, f.Engine)
			require.Contains(t, []Support{Certified, Compatible}, f.Support, f.Engine)
		}

		require.Equal(t, f.Wire, f.Engine.Wire())
		got, ok := f.Engine.Facts()
		require.True(t, ok)
		require.Equal(t, f, got)
	}

	for engine, wire := range map[Engine]Wire{
		OpenGauss: WirePostgreSQL, TDSQLPG: WirePostgreSQL, TDSQL: WireMySQL, OceanBase: WireMySQL,
		Valkey: WireRedis, FerretDB: WireMongoDB,
	} {
		require.Equal(t, wire, engine.Wire(), engine)
	}
}

func TestAnUnknownEngineHasNoProtocol(t *testing.T) {
	_, ok := Engine("oracle").Facts()
	require.False(t, ok)
	require.Empty(t, Engine("oracle").Wire())
	require.Zero(t, Engine("oracle").Traits())
}

func TestTheTableOfEnginesCannotBeChangedFromOutside(t *testing.T) {
	Engines()[0].Wire = "x"
	require.Equal(t, WirePostgreSQL, Engines()[0].Wire)
	MariaDB.Traits().Executables[0] = "x"
	MariaDB.Traits().SharedExecutables[0] = "x"
	MariaDB.LogFolders()[0] = "x"
	require.NotContains(t, slices.Concat(MariaDB.Traits().Executables, MariaDB.Traits().SharedExecutables, MariaDB.LogFolders()), "x")
}
