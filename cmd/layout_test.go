package cmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/mooring-dev/mooring"

type pkg struct {
	ImportPath string
	Name       string
	Dir        string
	Doc        string
	Imports    []string
	GoFiles    []string
	Deps       []string
}

// short is the import path below the module, "" for the root.
func (p pkg) short() string { return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/") }

// listPackages runs once, because it takes seconds.
var listPackages = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Name,Dir,Doc,Imports,GoFiles,Deps", "./...")
	cmd.Dir = ".."
	cmd.Stderr = os.Stderr
	return cmd.Output()
})

func packages(t *testing.T) []pkg {
	t.Helper()
	out, err := listPackages()
	require.NoError(t, err)
	var all []pkg
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		err := d.Decode(&p)
		if errors.Is(err, io.EOF) {
			return all
		}
		require.NoError(t, err)
		all = append(all, p)
	}
}

func TestEveryPackageHasADocComment(t *testing.T) {
	for _, p := range packages(t) {
		if len(p.GoFiles) == 0 {
			continue
		}
		want := "Package " + p.Name + " "
		if p.Name == "main" {
			want = "Command " + filepath.Base(p.Dir) + " "
		}
		require.True(t, strings.HasPrefix(p.Doc, want), "%s: its doc begins %q, not %q", p.short(), p.Doc, want)
	}
}

func TestFileConventions(t *testing.T) {
	newCall := regexp.MustCompile(`unix\.(Openat2|Pidfd)`)
	note := regexp.MustCompile(`\b(TODO|FIXME|XXX)\b`)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		require.NoError(t, err)
		if d.IsDir() &&
			(d.Name() == ".git" || d.Name() == "bin" || d.Name() == "dist" && filepath.Dir(path) == ".." || d.Name() == "testdata") {
			return filepath.SkipDir
		}

		generated := strings.HasSuffix(path, ".pb.go") || strings.HasSuffix(path, "_bpfel.go") ||
			strings.HasSuffix(path, "zz_generated.deepcopy.go")
		if d.IsDir() || generated || filepath.Ext(path) != ".go" && filepath.Ext(path) != ".c" {
			return nil
		}

		b, err := os.ReadFile(path)
		require.NoError(t, err)
		if !strings.HasSuffix(path, "layout_test.go") {
			require.Nil(t, note.Find(b), "%s leaves a note for later", path)
			require.NotRegexp(t, `\bt\.Skip(f|Now)?\(`, string(b), "%s skips", path)
		}
		if name := filepath.Base(path); name != "safeopen.go" && name != "pidfd.go" && !strings.HasSuffix(path, "_test.go") {
			require.Empty(t, string(newCall.Find(b)), "%s fails on Linux 4.19: use package safefile or proc", path)
		}

		if strings.HasSuffix(path, ".bpf.c") {
			require.True(t, strings.HasPrefix(string(b), "//go:build ignore\n"), "%s would be built by cgo", path)
			require.Contains(t, string(b), "GPL-2.0-only OR BSD-2-Clause", path)
		}
		if filepath.Ext(path) == ".go" {
			f, err := parser.ParseFile(token.NewFileSet(), path, b, parser.SkipObjectResolution)
			require.NoError(t, err)
			require.NotContains(t, functions(f), "init", "%s registers behind the reader's back", path)
		}
		return nil
	})
	require.NoError(t, err)
}

func TestTopLevelIsFixed(t *testing.T) {
	want := []string{"CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "Makefile", "README.md", "agent", "bin",
		"bpf", "chaos", "cmd", "controller", "deploy", "dist", "docs", "exporter", "go.mod", "go.sum", "numa"}
	entries, err := os.ReadDir("..")
	require.NoError(t, err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			require.True(t, slices.Contains(want, e.Name()), "%q does not belong at the top", e.Name())
		}
	}
}

func TestCmdShowsWhatShips(t *testing.T) {
	var commands []string
	for _, p := range packages(t) {
		if filepath.Dir(p.short()) == "cmd" {
			commands = append(commands, filepath.Base(p.short()))
		}
	}
	require.ElementsMatch(t, []string{"mooring-agent", "mooring-controller", "mooringctl"}, commands, "test rigs belong in cmd/test")
}

// TestKernelTestsDeclareTheirInputs guards the result cache, which hashes only a package's testdata by default.
func TestKernelTestsDeclareTheirInputs(t *testing.T) {
	var outside []string
	for _, p := range packages(t) {
		files, err := filepath.Glob(filepath.Join(p.Dir, "*kernel_test.go"))
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, path := range regexp.MustCompile(`"\.\./[^"]*"`).FindAllString(string(text), -1) {
				outside = append(outside, p.short()+" "+path)
			}
		}
	}

	require.Equal(t, []string{`cmd/mooring-agent "../../bin/mooringctl"`}, outside,
		"move the file to testdata, or add it to the inputs in cmd/test/vm/vmtest/kernel-tests.sh and here")
}

// TestLintCoversEveryFile fails for a file whose build tags hide it from "make lint".
func TestLintCoversEveryFile(t *testing.T) {
	makefile, err := os.ReadFile("../Makefile")
	require.NoError(t, err)
	sets := regexp.MustCompile(`(?m)^LINT_TAGS = (.+)$`).FindSubmatch(makefile)
	require.NotNil(t, sets)
	hidden := map[string]int{}
	tagSets := strings.Fields(string(sets[1]))
	for _, tags := range tagSets {
		list := exec.Command("go", "list", "-e", "-find", "-tags", tags, "-f", `{{range .IgnoredGoFiles}}{{$.Dir}}/{{.}} {{end}}`, "../...")
		out, err := list.Output()
		require.NoError(t, err)
		for file := range strings.FieldsSeq(string(out)) {
			hidden[file]++
		}
	}

	for file, times := range hidden {
		// bpf2go generates these for other architectures.
		if !strings.HasSuffix(file, "_bpfel.go") {
			require.Less(t, times, len(tagSets), "add the build tag of %s to LINT_TAGS in the Makefile", file)
		}
	}
}

// functions are the names of the plain functions that f declares.
func functions(f *ast.File) []string {
	var names []string
	for _, d := range f.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil {
			names = append(names, fn.Name.Name)
		}
	}
	return names
}
