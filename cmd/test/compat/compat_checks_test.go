package compat

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// sources imports packages from their source text, by import path.
type sources struct {
	text    map[string]string
	checked map[string]*types.Package
}

func (s sources) Import(path string) (*types.Package, error) {
	if p := s.checked[path]; p != nil {
		return p, nil
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, s.text[path], 0)
	if err != nil {
		return nil, err
	}
	s.checked[path], err = (&types.Config{Importer: s}).Check(path, files, []*ast.File{file}, nil)
	return s.checked[path], err
}

func TestGoAPIComparison(t *testing.T) {
	describe := func(t *testing.T, a, b string) *goAPI {
		if b != "" {
			a = `import "m/b"; ` + a
		}
		text := map[string]string{"m/a": "package a; " + a, "m/b": "package b; " + b}
		api := &goAPI{module: "m", importer: sources{text, map[string]*types.Package{}}}
		p, err := api.importer.Import("m/a")
		require.NoError(t, err)
		api.describe(p)
		return api
	}
	const typ = "type T struct{ F int }; func (T) M(*T) {}; func New(n int) []T { return nil }"
	const moved = "type T = b.U; func New(count int) []b.U { return nil }"
	for name, c := range map[string]struct{ before, after, other, broken string }{
		"additions":          {before: "type T struct{ F int }", after: "type T struct{ F, G int }; func (T) M() {}; var V T"},
		"move and rename":    {before: typ, after: moved, other: "type U struct{ F int }; func (U) M(*U) {}"},
		"move loses a field": {typ, moved, "type U struct{}; func (U) M(*U) {}", "a.T.F field int"},
		"move loses a method": {typ, moved, "type U struct{ F int }",
			"a.T.M method func(*b.U) = value receiver"},
		"generic move": {before: "type L[T any] []T; var V L[int]", after: "type L[E any] = b.L[E]; var V L[int]",
			other: "type L[T any] []T"},
		"forwarding variable": {before: "func F(byte) {}", after: "var F = b.F", other: "func F(uint8) {}"},
		"removed function":    {before: "func F() {}", broken: "a.F func()"},
		"changed signature":   {before: "func F(...int) {}", after: "func F([]int) {}", broken: "a.F func([]int...)"},
		"changed field":       {before: "type T struct{ F int }", after: "type T struct{ F int64 }", broken: "a.T.F field int"},
		"pointer receiver": {before: "type T int; func (T) M() {}", after: "type T int; func (*T) M() {}",
			broken: "a.T.M method func() = value receiver"},
		"value receiver":     {before: "type T int; func (*T) M() {}", after: "type T int; func (T) M() {}"},
		"unexported result":  {before: "type t struct{ F int }; var V t", after: "type t struct{}; var V t", broken: "a.t.F field int"},
		"changed number":     {before: "const C = 1", after: "const C = 2", broken: "a.C const untyped int = 1"},
		"changed identifier": {before: `const C = "a.b"`, after: `const C = "a.c"`, broken: `a.C const untyped string = "a.b"`},
		"reworded prose":     {before: `const C = "it is over"`, after: `const C = "ended"`},
		"open interface": {before: "type I interface{ A() }", after: "type I interface{ A(); B() }",
			broken: "a.I type interface = {A}"},
		"sealed interface": {before: "type I interface{ a() }", after: "type I interface{ a(); B() }"},
		"new slice field":  {before: "type T struct{}", after: "type T struct{ F []int }", broken: "a.T comparable"},
		"new nested map": {before: "type T struct{ f u }; type u struct{}", after: "type T struct{ f u }; type u struct{ m map[int]int }",
			broken: "a.T comparable"},
		"move loses ==":      {"type T struct{}", "type T = b.U", "type U struct{ f func() }", "a.T comparable"},
		"becomes comparable": {before: "type T struct{ f []int }", after: "type T struct{ f *[]int }"},
	} {
		t.Run(name, func(t *testing.T) {
			after := describe(t, c.after, c.other)
			var promised []string
			for _, fact := range describe(t, c.before, "").facts {
				promised = append(promised, after.current(withoutProse(fact)))
			}
			require.Equal(t, c.broken, strings.Join(missing(promised, after.facts), "\n"))
		})
	}
}

// recorder notes a failure instead of failing the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Errorf(format string, args ...any) { r.failure += fmt.Sprintf(format, args...) }

func TestBaselineOnlyGrows(t *testing.T) {
	t.Chdir(t.TempDir())
	check := func(release string, facts ...string) (failure, baseline string) {
		t.Setenv("MOORING_RELEASE", release)
		r := &recorder{TB: t}
		Check(r, "facts", facts)
		return r.failure, string(Read(t, "testdata/compat", "facts.txt"))
	}
	check("v1", "two", "one = 1")
	failure, baseline := check("", "one = 1", "two = 2", "three")
	require.Empty(t, failure)
	require.Equal(t, "one = 1\ntwo\n", baseline)
	failure, baseline = check("v2", "one = 2", "two", "three")
	require.Contains(t, failure, "\none = 1")
	require.Equal(t, "one = 1\ntwo\n", baseline)
	failure, baseline = check("v2", "one = 1", "two", "three")
	require.Empty(t, failure)
	require.Equal(t, "one = 1\nthree\ntwo\n", baseline)
}

func TestFixtureIsNeverOverwritten(t *testing.T) {
	t.Chdir(t.TempDir())
	var loaded []string
	for _, step := range [][2]string{{"v1", "first"}, {"v1", "second"}, {"v2", "third"}} {
		t.Setenv("MOORING_RELEASE", step[0])
		loaded = nil
		Fixture(t, "file", func(t *testing.T, dir string) { Write(t, dir, "file", []byte(step[1])) },
			func(t *testing.T, dir string) {
				loaded = append(loaded, string(Read(t, dir, "file")))
				require.NoError(t, os.Remove(dir+"/file"))
			})
	}
	require.Equal(t, []string{"first", "third"}, loaded)
}

func TestCommandFacts(t *testing.T) {
	root, sub := &cobra.Command{Use: "tool"}, &cobra.Command{Use: "get NAME", Aliases: []string{"g"}}
	root.PersistentFlags().IntP("count", "c", 3, "")
	root.AddCommand(sub)
	require.Equal(t, []string{
		"tool", `tool --count int default "3" = -c`,
		"tool get", "tool get alias g", `tool get --count int default "3" = -c`,
	}, CommandFacts("tool", root))
}

func TestTypeShapeIncludesOmittedFields(t *testing.T) {
	type node struct {
		Size *int            `json:"size,omitempty"`
		Tags map[string]bool `json:"tags,omitempty"`
		List []string        `json:"list,omitempty"`
	}
	require.ElementsMatch(t, []string{
		"n $ = object", "n $.size = number", "n $.tags = object", "n $.tags.key = bool", "n $.list = array", "n $.list[] = string",
	}, TypeShape[node](t, "n"))
}

func TestWhole(t *testing.T) {
	const stored = `{"a": [{"b": 9007199254740993}], "c": false}`
	for loaded, lost := range map[string]string{
		`{"a": [{"b": 9007199254740993, "new": 1}], "c": false}`: "",
		`{"a": [{"b": 9007199254740992}], "c": false}`:           "$.a[0].b",
		`{"a": [], "c": false}`:                                  "$.a",
		`{"a": [{"b": 9007199254740993}]}`:                       "$.c",
	} {
		r := &recorder{TB: t}
		Whole(r, []byte(stored), json.RawMessage(loaded))
		_, paths, _ := strings.Cut(r.failure, "\n")
		require.Equal(t, lost, paths, loaded)
	}
}
