// Package contract helps tests compare the code with earlier releases, and renders command trees for docs/reference.
//
// A baseline is a text file, testdata/compat/NAME.txt, with one fact per line. A test fails when a fact no longer
// holds, and passes when the code has more facts. A fixture is data that a release wrote, in testdata/release-NAME.
//
// At a release, this command extends all baselines and writes the fixtures of that release:
//
//	MOORING_RELEASE=v0.10.0 go test -run '^TestCompat' ./...
//
// It never removes a fact and never overwrites a fixture.
package contract

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// release returns the name of the release that is being recorded, or "" in an ordinary test run.
func release() string { return os.Getenv("MOORING_RELEASE") }

// Check fails the test if a fact in the named baseline is not among facts.
// The fact "A = B" also satisfies the line "A", so a baseline can leave a value open.
func Check(t testing.TB, name string, facts []string) {
	t.Helper()
	path := filepath.Join("testdata", "compat", name+".txt")
	text, err := os.ReadFile(path)
	if release() == "" || !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}

	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	if lost := missing(lines, facts); len(lost) > 0 {
		t.Errorf("incompatible change: these lines of %s no longer hold; restore what they name:\n%s",
			path, strings.Join(lost, "\n"))
		return
	}
	if release() == "" || t.Failed() {
		return
	}

	lines = append(lines, missing(facts, lines)...)
	slices.Sort(lines)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(strings.Join(slices.Compact(lines), "\n")+"\n"), 0o644))
}

// missing returns the lines of want that have does not satisfy.
func missing(want, have []string) []string {
	holds := map[string]bool{}
	for _, fact := range have {
		subject, _, _ := strings.Cut(fact, " = ")
		holds[fact] = true
		holds[subject] = true
	}
	return slices.DeleteFunc(slices.Clone(want), func(line string) bool { return holds[line] })
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
