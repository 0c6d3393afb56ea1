package commands_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/test/bench/reads"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestTheBenchmarkHasEveryReadingCommand(t *testing.T) {
	// These create or change objects, or only group others. The benchmark times ui by its pages.
	others := []string{
		"", "chaos", "chaos abort", "chaos halt", "chaos rerun", "chaos run", "chaos workflow", "chaos workflow abort",
		"chaos workflow approve", "chaos workflow run", "install", "pin", "plan", "resize", "resize abort", "resize approve",
		"resize resume", "resize suspend", "ui", "uninstall", "unpin",
	}
	root := commands.Command("kubectl mooring", "v1", io.Discard, io.Discard)

	timed := map[*cobra.Command]bool{}
	for _, r := range slices.DeleteFunc(reads.All(), reads.Read.IsPage) {
		cmd, flags, err := root.Find(strings.Fields(r.Request))
		require.NoError(t, err, r.Request)
		assert.NoError(t, cmd.ParseFlags(flags), r.Request)
		timed[cmd] = true
	}

	for path, cmd := range contract.Commands("", root) {
		path = strings.TrimSpace(path)
		assert.Equal(t, !slices.Contains(others, path), timed[cmd], "list %q either in cmd/test/bench/reads or here", path)
	}
}
