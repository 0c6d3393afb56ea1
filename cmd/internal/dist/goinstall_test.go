//go:build release

package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/mooring-dev/mooring"

// copyWorkTree copies the sources, without build output and git history.
func copyWorkTree(t *testing.T, to string) {
	t.Helper()
	tree := os.DirFS("../../..")
	require.NoError(t, fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bin", "dist"}, name):
			return fs.SkipDir
		case d.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		case name == ".git" || !d.Type().IsRegular():
			return nil
		}

		content, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, name), content, 0o644)
	}))
}

func TestGoInstallFromALocalGitURL(t *testing.T) {
	repository := t.TempDir()
	bin := t.TempDir()
	env := os.Environ()
	run := func(dir string, args ...string) string {
		t.Helper()
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = dir
		cmd.Env = env
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		require.NoError(t, err, "%s: %s", args, &stderr)
		return strings.TrimSpace(string(out))
	}
	// A private module cache keeps the temporary commit out of the user's. Dependencies come from the user's
	// cache where possible; the module's go.sum verifies them.
	proxy := "file://" + run(bin, "go", "env", "GOMODCACHE") + "/cache/download," + run(bin, "go", "env", "GOPROXY")
	env = append(env,
		"GOBIN="+bin, "GOMODCACHE="+t.TempDir(), "GOFLAGS=-trimpath -modcacherw", "CGO_ENABLED=0",
		"GOPROXY="+proxy, "GOPRIVATE="+module, "GONOPROXY="+module, "GOSUMDB=off",
		"GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module,
	)
	copyWorkTree(t, repository)
	run(repository, "git", "init", "-q")
	run(repository, "git", "add", ".")
	run(repository, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-qm", "work tree")
	revision := run(repository, "git", "rev-parse", "HEAD")

	run(bin, "go", "install", module+"/cmd/mooringctl@"+revision)
	require.Regexp(t, `\bv\d+\.\d+\.\d+-dev-g`+revision[:12]+`$`, run(bin, filepath.Join(bin, "mooringctl"), "--version"))
}
