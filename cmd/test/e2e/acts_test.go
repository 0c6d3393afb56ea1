package main

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlowCasesRunOnlyByName(t *testing.T) {
	all, err := choose((&stage{}).acts(), "")
	require.NoError(t, err)
	require.Contains(t, names(all), "resize")
	require.NotContains(t, names(all), "less-memory")

	some, err := choose((&stage{}).acts(), "less-memory")
	require.NoError(t, err)
	require.Equal(t, []string{"less-memory"}, names(some))
	require.Greater(t, len(some), 1, "what has no name is always played")
}

func TestSelectionIncludesDependencies(t *testing.T) {
	some, err := choose((&stage{}).acts(), "page,writes")
	require.NoError(t, err)
	require.Equal(t, []string{"restart", "metrics", "delay", "writes", "page"}, names(some))
}

func TestDependenciesComeFirst(t *testing.T) {
	all := (&stage{}).acts()
	for i, a := range all {
		for _, before := range a.needs {
			require.True(t, slices.ContainsFunc(all[:i], func(b act) bool { return b.name == before && !b.aside }), "%s needs %s",
				a.name, before)
		}
	}
}

func TestSkippingActs(t *testing.T) {
	some, err := (&stage{}).selected(options{acts: "page,halt", skip: "halt"})
	require.NoError(t, err)
	require.Equal(t, []string{"delay", "page"}, names(some))

	_, err = (&stage{}).selected(options{skip: "dance"})
	require.ErrorContains(t, err, `"dance" is not among the selected acts`)
	_, err = (&stage{}).selected(options{acts: "page", skip: "delay"})
	require.ErrorContains(t, err, `act "page" needs "delay"`)
}

func TestCasesAfterAFailure(t *testing.T) {
	all := []act{
		{title: "install"}, {name: "a", title: "a"}, {name: "b", title: "b", needs: []string{"a"}},
		{name: "c", title: "c", needs: []string{"b"}}, {name: "d", title: "d"},
	}
	for name, c := range map[string]struct {
		failing, played []string
		restore         error
		want            string
	}{
		"none fails":          {played: []string{"install", "a", "b", "c", "d"}},
		"a preparation fails": {failing: []string{"install"}, played: []string{"install"}, want: "install: failed"},
		"independent cases continue": {
			failing: []string{"a", "d"}, played: []string{"install", "a", "d"},
			want: "a: failed\nb: not run, because it needs \"a\"\nc: not run, because it needs \"b\"\nd: failed",
		},
		"the cluster is lost": {
			failing: []string{"a"}, played: []string{"install", "a"}, restore: errors.New("no answer"),
			want: "a: failed\nthe later cases did not run: no answer",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var played []string
			err := playAll(all, func(a act) error {
				played = append(played, a.title)
				if slices.Contains(c.failing, a.title) {
					return errors.New("failed")
				}
				return nil
			}, func() error { return c.restore })
			require.Equal(t, c.played, played)
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, c.want)
			}
		})
	}
}
