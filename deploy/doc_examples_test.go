package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"
)

var (
	yamlBlock = regexp.MustCompile("(?ms)^```yaml\n(.*?)^```")
	patchLine = regexp.MustCompile(`kubectl patch (databasepolicy|mooringconfig) [^']*-p '([^']*)'`)
)

// merged is a JSON merge patch, as kubectl patch --type merge has the API server do it.
func merged(into, patch map[string]any) map[string]any {
	for key, value := range patch {
		more, isMap := value.(map[string]any)
		if value == nil {
			delete(into, key)
		} else if had, ok := into[key].(map[string]any); ok && isMap {
			into[key] = merged(had, more)
		} else if isMap {
			into[key] = merged(map[string]any{}, more)
		} else {
			into[key] = value
		}
	}
	return into
}

// What people copy from the documents has to be taken as it stands there.
func TestDocumentedManifestsAreValid(t *testing.T) {
	all := definitions(t)
	pages := append(files(t, "../docs", "*.md"), "../README.md")
	objects := 0
	overlays := 0
	patches := 0
	for _, path := range pages {
		text := read(t, path)
		for _, block := range yamlBlock.FindAllStringSubmatch(text, -1) {
			var o object
			require.NoError(t, yaml.UnmarshalStrict([]byte(block[1]), &o), "%s: %s", path, block[1])
			switch {
			case o.text("kind") != "":
				_, errs := all[o.text("kind")].judge(t, block[1], nil)
				require.Empty(t, errs, "%s: %s", path, block[1])
				objects++
			case o["scrape_configs"] == nil: // else it is Prometheus' own
				var k types.Kustomization
				require.NoError(t, k.Unmarshal([]byte(block[1])), "%s: %s", path, block[1])
				for _, dir := range append(k.Resources, k.Components...) {
					_, err := os.Stat(filepath.Join("..", dir, "kustomization.yaml"))
					require.NoError(t, err, "%s: %s", path, dir)
				}
				overlays++
			}
		}

		for _, line := range patchLine.FindAllStringSubmatch(text, -1) {
			example := map[string]string{
				"databasepolicy": "examples/databasepolicy.yaml",
				"mooringconfig":  "examples/mooringconfig.yaml",
			}[line[1]]
			var was object
			require.NoError(t, yaml.Unmarshal([]byte(read(t, example)), &was))
			var patch map[string]any
			require.NoError(t, json.Unmarshal([]byte(line[2]), &patch), line[0])
			now, err := yaml.Marshal(merged(was, patch))
			require.NoError(t, err)
			_, errs := all[was.text("kind")].judge(t, string(now), nil)
			require.Empty(t, errs, "%s: %s", path, line[0])
			patches++
		}

		for _, name := range regexp.MustCompile(`deploy/(?:examples|scenarios)/[a-z-]+\.yaml`).FindAllString(text, -1) {
			_, err := os.Stat(strings.TrimPrefix(name, "deploy/"))
			require.NoError(t, err, path)
		}
	}

	require.Positive(t, objects)
	require.Greater(t, overlays, 3)
	require.Greater(t, patches, 2)
}
