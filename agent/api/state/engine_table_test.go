package state

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(b)
}

// submatches returns the first group of each match.
func submatches(pattern, text string) []string {
	var all []string
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func engineNames(include func(EngineTraits) bool) []string {
	var names []string
	for _, row := range engineTable {
		if include(row) {
			names = append(names, string(row.facts.Engine))
		}
	}
	return names
}

func anyEngine(EngineTraits) bool { return true }

func TestEngineRowsAreComplete(t *testing.T) {
	require.ElementsMatch(t, submatches(`Engine = "(.+)"`, readFile(t, "engine_table.go")), engineNames(anyEngine),
		"each constant needs a row")
	for _, row := range engineTable {
		t.Run(string(row.facts.Engine), func(t *testing.T) {
			require.NotZero(t, row.Port, "set Port")
			executables := slices.Concat(row.Executables, row.SharedExecutables)
			require.Equal(t, row.Generic, len(executables) == 0, "set Executables, SharedExecutables or Generic")
			if row.Dialect == "" {
				require.False(t, row.Heartbeat || row.SocketLogin || row.Workloads, "these traits need a Dialect")
			} else {
				require.Equal(t, row.facts.Wire, row.Dialect.Wire(), "Dialect uses another protocol")
				require.Equal(t, row.Dialect, row.Dialect.Traits().Dialect, "Dialect must name the engine that defines it")
			}

			if row.QuotedStrings {
				require.Equal(t, WirePostgreSQL, row.facts.Wire, "QuotedStrings selects the PostgreSQL lexer")
			}
			if row.facts.Support == Certified && !row.Stateless {
				require.NotEmpty(t, row.logFolders, "set logFolders")
				require.NotEmpty(t, row.LockViews, "set LockViews")
			}
		})
	}
}

func TestAnExecutableMeansOneEngine(t *testing.T) {
	owner := map[string]Engine{}
	for _, row := range engineTable {
		for _, name := range row.Executables {
			require.NotContains(t, owner, name)
			owner[name] = row.facts.Engine
		}
	}

	for _, row := range engineTable {
		for _, name := range row.SharedExecutables {
			require.Contains(t, owner, name, "%s: no scan would find it", row.facts.Engine)
			require.NotEqual(t, row.facts.Engine, owner[name])
		}
	}
}

func TestEngineTableMatchesTheCRD(t *testing.T) {
	const file = "controller/api/v1alpha1/databasepolicy.go"
	source := readFile(t, "../../../"+file)
	require.Equal(t, []string{strings.Join(engineNames(anyEngine), ";")}, submatches(`Enum=(.+)\ntype Engine `, source),
		"update the enum in %s", file)

	// Each key is the start of a validation rule's message.
	want := map[string]func(EngineTraits) bool{
		"probe.write is not supported":           func(r EngineTraits) bool { return r.Dialect != "" && !r.Heartbeat },
		"probe is not supported":                 func(r EngineTraits) bool { return r.Dialect == "" && r.facts.Wire != "" },
		"probe and statements are not supported": func(r EngineTraits) bool { return r.facts.Wire == "" && r.facts.Engine != PD },
		"sessions is not supported":              func(r EngineTraits) bool { return r.facts.Wire == "" && r.facts.Engine != PD },
		"probe.socketUser is supported only":     func(r EngineTraits) bool { return r.SocketLogin },
		"statements.tlsText is not supported":    func(r EngineTraits) bool { return r.OpaqueTLS },

		"autoscale.cache: Follow is supported only":      func(r EngineTraits) bool { return r.Cache != "" },
		"autoscale.cache: Follow requires probe, except": func(r EngineTraits) bool { return r.Cache != "" && r.Dialect == "" },

		// PD has a rule of its own, because released rules do not change.
		"probe, statements and sessions are not supported": func(r EngineTraits) bool { return r.facts.Wire == "" && r.facts.Engine == PD },

		"gateway is supported only":                        func(r EngineTraits) bool { return r.gateway },
		"gateway.executable and gateway.port are required": func(r EngineTraits) bool { return r.Generic },
	}
	rules := submatches(`rule=".*self\.engine (.+)`, source)
	require.Len(t, rules, len(want), "each rule that names engines needs an entry in this test")
	for _, rule := range rules {
		expression, message, _ := strings.Cut(rule, `",message="`)
		key, listed, _ := strings.Cut(message, " for ")
		require.Contains(t, want, key)
		names := engineNames(want[key])
		require.ElementsMatch(t, names, submatches(`'(.+?)'`, expression), "update the rule %q in %s", key, file)
		require.Subset(t, submatches(`([\w-]+)`, listed), names, "update the message %q in %s", key, file)
	}
}

func TestEngineTableMatchesTheManual(t *testing.T) {
	const file = "docs/supported-environments.md"
	page := readFile(t, "../../../"+file)
	for _, f := range Engines() {
		status := submatches("`"+string(f.Engine)+"`[^|\n]*\\| (Tested|Expected to work) ", page)
		require.NotEmpty(t, status, "add %s to %s", f.Engine, file)
		require.Equal(t, f.Support == Certified, status[0] == "Tested", "correct the status of %s in %s", f.Engine, file)
	}
}
