package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnOlderRevisionIsBuilt(t *testing.T) {
	clone := t.TempDir()
	git := func(args ...string) {
		t.Helper()
		out, err := exec.Command("git",
			append([]string{"-C", clone, "-c", "user.name=x", "-c", "user.email=x@example.com"}, args...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	write := func(release string) {
		t.Helper()
		for name, text := range map[string]string{
			"go.mod": "module example.com/x\n",
			"cmd/mooring-agent/main.go": "package main\n\nvar version string\n\nfunc main() { print(\"" + release +
				" \", version) }\n",
			"cmd/mooring-controller/main.go": "package main\n\nfunc main() {}\n",
		} {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(clone, name)), 0o755))
			require.NoError(t, os.WriteFile(filepath.Join(clone, name), []byte(text), 0o644))
		}
	}
	git("init", "-q")
	write("older")
	git("add", ".")
	git("commit", "-q", "-m", "older")
	git("tag", "v1.2.0")
	write("newer")
	git("commit", "-q", "-a", "-m", "newer")
	write("being written")

	dir := filepath.Join(t.TempDir(), olderDir)
	require.NoError(t, buildOlder(t.Context(), clone, "v1.2.0", dir))
	said, err := exec.Command(filepath.Join(dir, "bin", "mooring-agent")).CombinedOutput()
	require.NoError(t, err)
	require.Equal(t, "older v1.2.0", string(said))
	now, err := os.ReadFile(filepath.Join(clone, "cmd/mooring-agent/main.go"))
	require.NoError(t, err)
	require.Contains(t, string(now), "being written")

	for _, revision := range []string{"v9.9.9", "--help"} {
		require.ErrorContains(t, buildOlder(t.Context(), clone, revision, filepath.Join(t.TempDir(), olderDir)),
			"a part of the history may lack")
	}
}
