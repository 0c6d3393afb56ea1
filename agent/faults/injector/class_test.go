package injector

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// declaredClasses returns the constants of type change.Class.
func declaredClasses(t *testing.T) (classes []change.Class) {
	source, err := os.ReadFile("../../api/change/change.go")
	require.NoError(t, err)
	for _, match := range regexp.MustCompile(`(?m)^\t\w+ +Class = "(.+)"`).FindAllSubmatch(source, -1) {
		classes = append(classes, change.Class(match[1]))
	}
	return classes
}

func implements[T any](h change.Handler) bool {
	_, ok := h.(T)
	return ok
}

// Interfaces are matched at run time, so a method with the wrong signature would otherwise be ignored.
func TestEveryClassHasItsBehavior(t *testing.T) {
	want := map[change.Class]string{
		change.File:    "observe early container overwritable verify",
		change.Freeze:  "observe hits early container verify",
		change.Stall:   "observe hits container",
		change.Net:     "observe hits clean deactivate early container renew",
		change.IO:      "observe hits deactivate container renew",
		change.Clock:   "observe hits clean deactivate early container renew",
		change.Signal:  "hits",
		change.Process: "observe hits early container",
		change.Load:    "observe hits clean early container renew",
		change.Command: "observe hits",
		change.Table:   "observe hits overwritable",
		change.Service: "observe hits",
		change.Machine: "observe early",
	}
	behaviors := []struct {
		name string
		has  func(change.Handler) bool
	}{
		{"observe", implements[observer]}, {"hits", implements[hitCounter]}, {"clean", implements[cleaner]},
		{"deactivate", implements[deactivator]}, {"early", implements[earlyEnder]}, {"container", implements[containerBound]},
		{"overwritable", implements[overwritable]}, {"renew", implements[Renewer]}, {"verify", implements[change.Verifier]},
	}
	handlers := newFixture(t).agent(t).handlers
	classes := declaredClasses(t)
	require.ElementsMatch(t, classes, slices.Collect(maps.Keys(want)), "list the behavior of each class in this test")
	for _, class := range classes {
		h := handlers.Of(class)
		require.NotNil(t, h, "register a handler for class %s in NewHandlers", class)
		require.Equal(t, class.Lasts(), implements[observer](h), "the rollback of class %s must be verifiable", class)
		var got []string
		for _, b := range behaviors {
			if b.has(h) {
				got = append(got, b.name)
			}
		}
		require.Equal(t, want[class], strings.Join(got, " "), class)
	}
}
