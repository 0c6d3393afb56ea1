package main

import (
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
			require.True(t, slices.ContainsFunc(all[:i], func(b act) bool { return b.name == before && !b.aside }), "%s needs %s", a.name, before)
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
