package contract

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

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
	root := &cobra.Command{Use: "tool"}
	sub := &cobra.Command{Use: "get NAME", Aliases: []string{"g"}}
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
