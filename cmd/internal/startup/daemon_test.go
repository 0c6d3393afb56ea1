package startup

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func TestRunExitStatus(t *testing.T) {
	for _, c := range []struct {
		err    error
		status int
		stderr string
	}{
		{Failure(nil), 0, ""},
		{fmt.Errorf("read: %w", Failure(io.EOF)), 1, "demo: read: EOF\n"},
		{io.EOF, 2, "demo: EOF\nrun `demo --help` for usage\n"},
	} {
		cmd := &cobra.Command{Use: "demo", SilenceErrors: true, SilenceUsage: true}
		cmd.RunE = func(*cobra.Command, []string) error { return c.err }
		var stderr strings.Builder
		require.Equal(t, c.status, Run(cmd, []string{}, io.Discard, &stderr))
		require.Equal(t, c.stderr, stderr.String())
	}
}
