package contract

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Fixture tests one stored format. For each release that has testdata/release-*/name, it calls load with a
// temporary copy of that release's directory. It fails if no release has the fixture.
// While a release is recorded, it first calls write, which must create name in dir through the product's code.
func Fixture(t *testing.T, name string, write, load func(t *testing.T, dir string)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		if release() != "" {
			dir := filepath.Join("testdata", "release-"+release())
			if _, err := os.Stat(filepath.Join(dir, name)); errors.Is(err, fs.ErrNotExist) {
				must(t, os.MkdirAll(dir, 0o755))
				write(t, dir)
			}
		}

		paths := Fixtures(t, name)
		if len(paths) == 0 {
			t.Fatalf("no release has the fixture %s; run this test with MOORING_RELEASE set to write it", name)
		}

		for _, path := range paths {
			dir := filepath.Dir(path)
			t.Run(filepath.Base(dir), func(t *testing.T) { load(t, Copy(t, dir)) })
		}
	})
}

// Fixtures returns the paths of the fixture name in all releases.
func Fixtures(t testing.TB, name string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "release-*", name))
	must(t, err)
	return paths
}

// Copy returns a temporary copy of dir, because loaders may rewrite or remove what they read.
func Copy(t testing.TB, dir string) string {
	t.Helper()
	temp := t.TempDir()
	must(t, os.CopyFS(temp, os.DirFS(dir)))
	return temp
}

// Read returns the content of the file name in dir.
func Read(t testing.TB, dir, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	must(t, err)
	return data
}

// Write creates the file name in dir.
func Write(t testing.TB, dir, name string, data []byte) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(dir, name), data, 0o644))
}
