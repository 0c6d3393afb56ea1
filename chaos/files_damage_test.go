package chaos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTablesAreFoundByWhateverNameTheyHave(t *testing.T) {
	in := state.Instance{DataDir: "/data", Declared: &state.Declared{Directories: [state.MaxDirectories]state.NamedPath{
		{Name: "log", Path: "/ts/log"}, {Name: "fast", Path: "/ts/fast"}, {Name: "tables", Path: "/data/base"},
		{Name: "own", Path: "/data"},
	}}}
	for _, tt := range []struct {
		directory, below string
		want             bool
	}{
		{dataDirectory, "", true}, {dataDirectory, "base/5", true}, {dataDirectory, "pg_wal", false},
		{dataDirectory, "base/pgsql_tmp", false},
		{"log", "", false}, {"fast", "", true}, {"tables", "5", true}, {"tables", "pgsql_tmp", false}, {"own", "", true},
		{"own", "global", true}, {"own", "pg_wal", false},
	} {
		require.Equal(t, tt.want, holdsTables(in, tt.directory, tt.below), "%s %s", tt.directory, tt.below)
	}
}
