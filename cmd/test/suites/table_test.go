package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const top = "../../.."

// found returns the first group of each match in a file of the repository.
func found(t *testing.T, file, pattern string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(top, file))
	require.NoError(t, err)
	var groups []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		groups = append(groups, match[1])
	}
	require.NotEmpty(t, groups, "%s has nothing that matches %s", file, pattern)
	return groups
}

func target(s suite) string { return strings.Fields(s.command)[1] }

func commands() []string {
	var all []string
	for _, s := range table() {
		all = append(all, s.command)
	}
	return all
}

func TestEveryRowIsComplete(t *testing.T) {
	targets := found(t, "Makefile", `(?m)^([a-z0-9-]+):`)
	names := map[string]bool{}
	for _, s := range table() {
		require.False(t, names[s.name], "two suites are named %s", s.name)
		names[s.name] = true
		require.Positive(t, s.minutes, s.name)
		require.LessOrEqual(t, s.duration(), time.Hour, "divide %s with inParts", s.name)
		require.Contains(t, targets, target(s), s.name)
		require.NotContains(t, s.command, "%s", s.name)
		for _, path := range slices.Concat(s.covers.code, s.covers.tests) {
			existing, err := filepath.Glob(filepath.Join(top, path))
			require.NoError(t, err)
			require.NotEmpty(t, existing, "%s covers %s, which is gone", s.name, path)
		}
	}
}

func TestEveryTestTargetHasARow(t *testing.T) {
	// These only run other targets or a part of them, or write files.
	notSuites := []string{"suites", "test-release", "unit", "monitoring-test", "scenarios-quick", "e2e-quick", "recordings"}
	sections := found(t, "Makefile", `(?ms)^##@ ((?:Test|Before a release).*?)^##@ (?:Package|Benchmarks)`)
	for _, match := range regexp.MustCompile(`(?m)^([a-z0-9-]+):.*## `).FindAllStringSubmatch(strings.Join(sections, "\n"), -1) {
		listed := slices.ContainsFunc(table(), func(s suite) bool { return target(s) == match[1] })
		require.True(t, listed || slices.Contains(notSuites, match[1]), "add \"make %s\" to cmd/test/suites/table.go", match[1])
	}
}

func TestReleaseCheckTakesFitsIntoAWorkingDay(t *testing.T) {
	check, err := selection{}.apply(top, table())
	require.NoError(t, err)

	var total time.Duration
	for _, s := range check {
		total += s.duration()
	}

	require.LessOrEqual(t, total, 340*time.Minute, "make a suite shorter, or make it a variant")
}

func TestVariantsHaveFewPaths(t *testing.T) {
	for _, s := range table() {
		if s.stage == variant {
			require.LessOrEqual(t, len(s.covers.code)+len(s.covers.tests), 5, s.name)
		}
	}
}

func TestEveryOptionalEndToEndCaseHasARow(t *testing.T) {
	// The Docker profile plays its case by itself.
	played := []string{"docker"}
	for _, match := range regexp.MustCompile(`-acts ([a-z,-]+)`).FindAllStringSubmatch(strings.Join(commands(), "\n"), -1) {
		played = append(played, strings.Split(match[1], ",")...)
	}
	require.Subset(t, played, found(t, "cmd/test/e2e/acts.go", `name: "([a-z-]+)"[^}]*(?:\}, )?aside: true`))
}

func TestWhatAChangeTouches(t *testing.T) {
	touched := func(file string) (names []string) {
		for _, s := range table() {
			if s.covers.has(file) {
				names = append(names, s.name)
			}
		}
		return names
	}

	// "test" and "verify" cover every file.
	for file, want := range map[string][]string{
		"docs/resizing.md":                          nil,
		"Makefile":                                  nil,
		"exporter/snapshot_test.go":                 nil,
		"docs/getting-started.md":                   {"e2e"},
		"agent/database/errorlog/tail.go":           {"scenarios", "race"},
		"agent/advisor/rules/table.go":              {"inspection", "scenarios", "race"},
		"agent/advisor/indexadvice/index.go":        {"plans", "scenarios", "race"},
		"controller/resources/resize/doc.go":        {"scenarios", "race", "e2e", "e2e-growth"},
		"controller/resources/nodepool/extender.go": {"scheduler", "scenarios", "race"},
		"agent/system/cri/doc.go": {
			"runtime", "scenarios", "race", "e2e", "e2e-middle", "e2e-legacy", "e2e-docker", "e2e-runtime",
		},
	} {
		require.Equal(t, append([]string{"test", "verify"}, want...), touched(file), file)
	}

	probe := touched("bpf/probe/headers/event.h")
	require.Subset(t, probe, []string{"kernel", "core-5.10", "drivers", "demo", "4.19-jobs", "scenarios"})
	require.NotContains(t, probe, "install")
}
