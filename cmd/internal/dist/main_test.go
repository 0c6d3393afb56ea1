package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBuildPackagesProgramsThatReportTheVersion(t *testing.T) {
	source := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(source, "deploy"), os.DirFS("../../../deploy")))
	const program = "package main\n\nvar version string\n\nfunc main() { print(version) }\n"
	t.Chdir(source)
	for file, content := range map[string]string{
		"go.mod": "module example.com/stand-in\n", "LICENSE": "license\n", "cmd/mooringctl/main.go": program,
		"cmd/mooring-agent/main.go": program, "cmd/mooring-controller/main.go": program,
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(content), 0o644))
	}
	var out strings.Builder
	platform := runtime.GOOS + "/" + runtime.GOARCH
	require.NoError(t, run(t.Context(), []string{"build", "-version", "v1.2.3", "-platforms", platform}, &out))
	tarball := "dist/mooring_v1.2.3_" + runtime.GOOS + "_" + runtime.GOARCH + ".tar.gz"
	require.Contains(t, out.String(), tarball+"\n")

	script := "tar -xzf " + tarball + " && (cd dist && sha256sum --quiet -c checksums.txt) && ./kubectl-mooring"
	output, err := exec.Command("sh", "-c", script).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Equal(t, "v1.2.3", string(output))
}

func TestBuildFlagsMatchTheDockerfile(t *testing.T) {
	dockerfile, err := os.ReadFile("../../../deploy/Dockerfile")
	require.NoError(t, err)
	require.Contains(t, strings.ReplaceAll(string(dockerfile), `"`, ""),
		"go build "+strings.Join(buildFlags("$VERSION"), " ")+" \\\n")
}

func TestBadInputIsRejectedBeforeAnyWork(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"":                          "build or push",
		"build":                     `invalid version ""`,
		"build -version release/1":  `invalid version "release/1"`,
		"build -version v1 surplus": `unexpected argument "surplus"`,
		"build -version v1 -platforms windows/amd64":  `unsupported platform "windows/amd64"`,
		"build -version v1 -download-url example.com": `invalid download URL "example.com"`,
		"push -version v1":                            "make push REGISTRY=",
	} {
		require.ErrorContains(t, run(t.Context(), strings.Fields(args), io.Discard), want)
		require.NoDirExists(t, "dist")
	}
}
