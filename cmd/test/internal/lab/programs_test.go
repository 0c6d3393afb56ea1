package lab

import (
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAProgramThatEndsByItselfSaysWhy(t *testing.T) {
	all := &Programs{Dir: t.TempDir()}
	r, err := all.Start("short", exec.CommandContext(t.Context(), "/bin/sh", "-c", "echo no room >&2; exit 3"))
	require.NoError(t, err)
	require.Eventually(t, func() bool { return r.Died() != nil }, 10*time.Second, 5*time.Millisecond)
	require.EqualError(t, all.Died(), "short ended: no room")
}

func TestStoppedProgramsHaveNotDied(t *testing.T) {
	all := &Programs{Dir: t.TempDir()}
	for _, name := range []string{"first", "second"} {
		_, err := all.Start(name, exec.CommandContext(t.Context(), "/bin/sleep", "60"))
		require.NoError(t, err)
	}
	require.NoError(t, all.Died())
	require.NoError(t, all.Stop())
	require.NoError(t, all.Died())
}
