package compat

import (
	"bytes"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	// These imports fill the build cache before the test's timeout starts, so that go list has little to compile.
	_ "github.com/mooring-dev/mooring/agent"
	_ "github.com/mooring-dev/mooring/cmd/mooringctl/kube"
	_ "github.com/mooring-dev/mooring/controller"
)

const module = "github.com/mooring-dev/mooring"

// notPublic matches the test rigs, their helper packages, and what other modules cannot import.
var notPublic = regexp.MustCompile(`/internal(/|$)|^` + module + `/(cmd/test|` +
	`bpf/kerneltest|controller/browsing|agent/cgroup/fakekernel)(/|$)`)

// goList runs go list in the module's root. The format must print two values per line, separated by a space.
func goList(t *testing.T, format string, args ...string) map[string]string {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list", "-f", format}, args...)...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = "../../..", &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())
	pairs := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			pairs[key] = value
		}
	}
	return pairs
}

func TestCompatGoAPI(t *testing.T) {
	var public []string
	for path, dir := range goList(t, `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}} {{.Dir}}{{end}}`, "./...") {
		// go test reuses a cached result until something changes that the test process itself has read.
		_, err := os.ReadDir(dir)
		require.NoError(t, err)
		if !notPublic.MatchString(path) {
			public = append(public, path)
		}
	}
	exports := goList(t, "{{.ImportPath}} {{.Export}}", append([]string{"-export", "-deps"}, public...)...)
	api := goAPI{module: module, importer: importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("no export data for %s", path)
		}
		return os.Open(exports[path])
	})}
	var packages []*types.Package
	for _, path := range public {
		p, err := api.importer.Import(path)
		require.NoError(t, err)
		packages = append(packages, p)
	}
	checkWith(t, "go-api", api.describe(packages...), api.current, withoutProse)
}
