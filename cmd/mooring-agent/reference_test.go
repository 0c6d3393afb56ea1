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
	const path = "../../docs/reference/agent.md"
	const intro = "[Installation](../installation.md) explains how to set these flags on Kubernetes."
	cmd := root(io.Discard, io.Discard)
	cmd.Flag("node").DefValue = "HOSTNAME" // the real default depends on the machine
	want := contract.ReferencePage("Agent reference", intro, cmd)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	}
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(have), "%s is stale: run make generate", path)
}
