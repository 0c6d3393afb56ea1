package main

import (
	"flag"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

var update = flag.Bool("update", false, "rewrite the generated files")

func TestReferenceDocs(t *testing.T) {
	const path = "../../docs/reference/controller.md"
	const intro = "[Installation](../installation.md) explains how to enable the optional components."
	cmd := root(io.Discard)
	cmd.Flag("identity").DefValue = "HOSTNAME" // the real default depends on the machine
	canary, _, err := cmd.Find([]string{"canary"})
	require.NoError(t, err)
	canary.Flag("identity").DefValue = "HOSTNAME"
	want := contract.ReferencePage("Controller reference", intro, cmd)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	}

	have, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(have), "%s is stale: run make generate", path)
}
