package cmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	// block is code, which has no links and no headings.
	block   = regexp.MustCompile("(?ms)^```.*?^```")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// unnamed is what is left out of a heading's name in links.
	unnamed = regexp.MustCompile(`[^\pL\pN _-]`)
)

// documents are the texts of all Markdown files, without blocks of code.
func documents(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	require.NoError(t, filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != ".." && strings.HasPrefix(d.Name(), ".") {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".md" {
			return nil
		}

		b, err := os.ReadFile(path)
		all[path] = block.ReplaceAllString(string(b), "")
		return err
	}))
	return all
}

func TestLinksBetweenDocumentsLeadSomewhere(t *testing.T) {
	all := documents(t)
	headings := map[string]bool{}
	for path, text := range all {
		for _, h := range heading.FindAllStringSubmatch(text, -1) {
			headings[path+"#"+strings.ReplaceAll(unnamed.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
		}
	}

	require.True(t, headings["../docs/troubleshooting.md#stop-a-fault"], "headings are found")
	for path, text := range all {
		for _, l := range link.FindAllStringSubmatch(text, -1) {
			file, name, _ := strings.Cut(l[1], "#")
			if strings.Contains(file, "://") {
				continue
			}
			to := path
			if file != "" {
				to = filepath.Join(filepath.Dir(path), file)
				_, err := os.Stat(to)
				assert.NoError(t, err, "%s links to %s", path, l[1])
			}
			assert.True(t, name == "" || headings[to+"#"+name], "%s links to %s, and there is no such heading", path, l[1])
		}
	}
}
