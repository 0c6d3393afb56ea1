package cmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/version"
)

var (
	releaseName  = regexp.MustCompile(`\bv0\.\d+\.\d+\b`)
	storedFormat = regexp.MustCompile(`(?i)\bformat \d`)
)

// earlierReleases returns the releases before last that a line names, unless it identifies a stored format.
func earlierReleases(line string, last *version.Version) []string {
	if storedFormat.MatchString(line) {
		return nil
	}
	return slices.DeleteFunc(releaseName.FindAllString(line, -1), func(name string) bool {
		return version.MustParseGeneric(name).AtLeast(last)
	})
}

func TestEarlierReleasesAreRecognized(t *testing.T) {
	last := version.MustParseGeneric("v0.10.0")
	require.Equal(t, []string{"v0.9.1"}, earlierReleases("Up to v0.9.1, but not in v0.10.0 or v0.11.0", last))
	require.Empty(t, earlierReleases("Format 1, which v0.3.0 wrote", last))
}

func TestNothingNamesAnEarlierRelease(t *testing.T) {
	makefile, err := os.ReadFile("../Makefile")
	require.NoError(t, err)

	released := regexp.MustCompile(`(?m)^RELEASED = (\S+)$`).FindSubmatch(makefile)
	require.NotNil(t, released, "the Makefile must name the last release")
	last := version.MustParseGeneric(string(released[1]))

	notShipped := []string{".git", "bin", "dist", "test", "testdata", "plugintest"}
	texts := []string{".go", ".proto", ".c", ".h", ".js", ".md", ".yaml", ".tpl", ".txt", ".json"}
	err = filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(notShipped, d.Name()):
			return filepath.SkipDir
		case d.IsDir(), !slices.Contains(texts, filepath.Ext(path)), strings.HasSuffix(path, "_test.go"):
			return nil
		case d.Name() == "CHANGELOG.md", d.Name() == "CONTRIBUTING.md":
			return nil
		}

		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(text)) {
			if names := earlierReleases(line, last); len(names) > 0 {
				t.Errorf("%s names %v, but only the upgrade from v%s is supported: %s", path, names, last, line)
			}
		}
		return nil
	})
	require.NoError(t, err)
}
