package rpc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestDirectoriesOfADeclaration(t *testing.T) {
	read := func(all ...*agentpb.Directory) (state.Declared, error) {
		return declarationOf(&agentpb.Declared{Engine: "postgresql", Numa: "none", Directories: all}, "v1")
	}
	backup := &agentpb.Directory{Name: "backup", Path: "/backup"}
	d, err := read(backup)
	require.NoError(t, err)
	require.Equal(t, state.NamedPath{Name: "backup", Path: "/backup"}, d.Directories[0])
	for says, all := range map[string][]*agentpb.Directory{
		"and an absolute path":             {{Name: "backup", Path: "backup"}},
		"requires a name":                  {{Path: "/backup"}},
		"5 directories are specified, but": {backup, backup, backup, backup, backup},
	} {
		_, err := read(all...)
		require.ErrorContains(t, err, says)
	}
}
