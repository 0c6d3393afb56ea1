package pgfiles

import (
	"io/fs"
	"path"
	"testing"

	"github.com/stretchr/testify/require"
)

type texts map[string]string

func (t texts) read(name string) ([]byte, error) {
	text, ok := t[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (t texts) list(dir string) (names []string, _ error) {
	for name := range t {
		if path.Dir(name) == dir {
			names = append(names, path.Base(name))
		}
	}
	return names, nil
}

func TestNeededStandbys(t *testing.T) {
	for names, want := range map[string]int{
		"": 0, " ": 0, "near": 1, "a, b": 1, "*": 1, "2 (a, b, c)": 2, "FIRST 2 (a, b)": 2, `any 3("a",*)`: 3, "2nd": 1,
	} {
		require.Equal(t, want, NeededStandbys(names), names)
	}
}

func TestStandbyNames(t *testing.T) {
	const (
		main = "/data/postgresql.conf"
		auto = "/data/postgresql.auto.conf"
		set  = "synchronous_standby_names = "
	)
	const unknown = "?"
	for name, c := range map[string]struct {
		files texts
		args  []string
		want  string
	}{
		"commented out": {files: texts{main: "#" + set + "'a'\n"}},
		"as typed":      {files: texts{main: "\tSynchronous_Standby_Names 'ANY 1 (\"a#\")' # why\r\n"}, want: `ANY 1 ("a#")`},
		"unquoted":      {files: texts{main: set + "a# why"}, want: "a"},
		"ALTER SYSTEM":  {files: texts{main: set + "'a'", auto: set + "''"}},
		"included":      {files: texts{main: "include_if_exists 'none'\ninclude 'custom.conf'", "/data/custom.conf": set + "b"}, want: "b"},
		"a directory": {
			files: texts{main: "include_dir = 'd'", "/data/d/1.conf": set + "a", "/data/d/2.conf": set + "b", "/data/d/3.old": set + "c"},
			want:  "b",
		},
		"an argument":       {files: texts{main: "", auto: set + "''"}, args: []string{"-c", "synchronous_standby_names=a"}, want: "a"},
		"another file":      {files: texts{"/etc/pg.conf": set + "a"}, args: []string{"--config-file=/etc/pg.conf"}, want: "a"},
		"another directory": {files: texts{"/etc/postgresql.conf": set + "a"}, args: []string{"-D", "/etc"}, want: "a"},
		"no file":           {want: unknown},
		"a missing include": {files: texts{main: "", auto: "include 'gone'"}, want: unknown},
		"a cycle":           {files: texts{main: "include 'postgresql.conf'"}, want: unknown},
	} {
		got, err := standbyNames(c.files, "/data", c.args)
		if err != nil {
			got = unknown
		}
		require.Equal(t, c.want, got, name)
	}
}
