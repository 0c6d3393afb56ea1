package cmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// groups lists the groups of the agent and the controller from top to bottom.
var groups = map[string][]string{
	"agent": {
		"daemon", "rpc", "resources", "faults", "advisor", "storage", "statements", "diagnosis", "node", "database", "system", "sql", "api",
	},
	"controller": {
		"daemon", "answers", "admission", "drills", "resources", "policy", "safety", "cluster", "report", "api",
	},
}

// sharedGroups are the parts of the agent that other top-level directories may import.
var sharedGroups = []string{"agent/api", "agent/sql", "agent/system"}

// within reports whether a package is in or below one of the directories.
func within(path string, directories ...string) bool {
	return slices.ContainsFunc(directories, func(directory string) bool {
		return strings.HasPrefix(path+"/", directory+"/")
	})
}

// level returns the position of a package's group within its top-level directory, or -1.
func level(top, path string) int {
	return slices.IndexFunc(groups[top], func(group string) bool { return within(path, top+"/"+group) })
}

// eachImport calls check for each import of one of our packages by another. Tests may import anything.
func eachImport(t *testing.T, check func(from, to string)) {
	for _, p := range packages(t) {
		for _, path := range p.Imports {
			to, ours := strings.CutPrefix(path, module+"/")
			if ours {
				check(p.short(), to)
			}
		}
	}
}

func TestGroupsImportDownward(t *testing.T) {
	eachImport(t, func(from, to string) {
		for top := range groups {
			if within(from, top) && within(to, top) {
				assert.LessOrEqual(t, level(top, from), level(top, to), "%s imports %s from a higher group", from, to)
			}
		}
	})
}

func TestWhatCoordinatesDependsOnNothingThatAnswersOrRenders(t *testing.T) {
	for _, p := range packages(t) {
		if !within(p.short(), "controller") || p.short() == "controller/daemon" || within(p.short(), "controller/answers") {
			continue
		}

		for _, d := range p.Deps {
			assert.False(t, within(d, module+"/controller/answers", "maragu.dev/gomponents"), "%s depends on %s", p.short(), d)
		}
	}
}

func TestOnlyPagesDependOnHTML(t *testing.T) {
	for _, p := range packages(t) {
		if within(p.short(), "controller/answers") && !within(p.short(), "controller/answers/web") {
			assert.NotContains(t, p.Deps, "maragu.dev/gomponents", p.short())
		}
	}
}

func TestAgentImportsNothingFromTheController(t *testing.T) {
	eachImport(t, func(from, to string) {
		assert.False(t, within(from, "agent", "cmd/mooring-agent") && within(to, "controller"), "%s imports %s", from, to)
	})
}

func TestOthersImportOnlyTheSharedGroupsOfTheAgent(t *testing.T) {
	eachImport(t, func(from, to string) {
		switch {
		case within(from, "numa"):
			assert.True(t, within(to, "numa"), "%s imports %s", from, to)
		case within(from, "controller") && to == "agent/diagnosis/explain":
			// It does no I/O.
		case within(from, "controller", "chaos", "bpf", "exporter", "deploy") && within(to, "agent"):
			assert.True(t, within(to, sharedGroups...), "%s imports %s", from, to)
		}
	})
}

func TestShippedBinariesHoldNoTestCode(t *testing.T) {
	for _, p := range packages(t) {
		if p.short() != "cmd/mooring-agent" && p.short() != "cmd/mooring-controller" && p.short() != "cmd/mooringctl" {
			continue
		}

		for _, d := range p.Deps {
			require.False(t, strings.HasPrefix(d, module+"/cmd/test/"), "%s links %s", p.short(), d)
			require.NotEqual(t, "testing", d, "%s links testing", p.short())
			require.False(t, strings.HasPrefix(d, "github.com/stretchr/testify"), "%s links testify", p.short())
			require.False(t, strings.HasPrefix(d, "github.com/grafana/"), "%s links the Grafana SDK", p.short())
		}
		if p.short() != "cmd/mooring-agent" {
			require.NotContains(t, p.Deps, "github.com/cilium/ebpf", "%s links eBPF", p.short())
		}
	}
}

func TestOnlyTheCLILinksAuthProviders(t *testing.T) {
	for _, p := range packages(t) {
		if filepath.Dir(p.short()) == "cmd" {
			linked := slices.Contains(p.Deps, "k8s.io/client-go/plugin/pkg/client/auth/oidc")
			require.Equal(t, p.short() == "cmd/mooringctl", linked, p.short())
		}
	}
}

func TestEveryGroupIsListedAndDescribed(t *testing.T) {
	for top, names := range groups {
		entries, err := os.ReadDir(filepath.Join("..", top))
		require.NoError(t, err)

		var found []string
		for _, entry := range entries {
			found = append(found, entry.Name())
		}
		assert.ElementsMatch(t, names, found, "the groups of %s", top)

		for _, name := range names {
			assert.FileExists(t, filepath.Join("..", top, name, "doc.go"))
		}
	}
}

func TestTheAgentsAPIIsSharedBySeveralPrograms(t *testing.T) {
	all := packages(t)

	for _, p := range all {
		if !strings.HasPrefix(p.short(), "agent/api/") {
			continue
		}

		var programs []string
		for _, program := range all {
			if filepath.Dir(program.short()) == "cmd" && slices.Contains(program.Deps, module+"/"+p.short()) {
				programs = append(programs, program.short())
			}
		}
		assert.Greater(t, len(programs), 1, "only %v uses %s: move it to the group that owns it", programs, p.short())
	}
}

// impureImports are the packages for I/O and shared state, with those below them.
var impureImports = []string{
	"context", "crypto/tls", "database", "io", "log", "net", "os", "sync", "syscall",
	"golang.org/x/sys", "google.golang.org/grpc", "k8s.io/client-go", "sigs.k8s.io/controller-runtime",
}

// impureImportsOfTheAPI has the reason for each such import in agent/api.
var impureImportsOfTheAPI = map[string]map[string]string{
	"agentpb": {
		"context":                "the generated gRPC stubs",
		"google.golang.org/grpc": "the generated gRPC stubs",
		"sync":                   "the generated descriptors",
	},
	"change": {
		"golang.org/x/sys": "the names of signals and error numbers",
		"syscall":          "the types of signals and error numbers",
	},
	"trend": {
		"io":   "it limits the size of a sketch that it decompresses in memory",
		"sync": "it builds a local index on first use",
	},
}

func TestTheAgentsAPIHasOnlyTypesAndPureFunctions(t *testing.T) {
	for _, p := range packages(t) {
		name, inAPI := strings.CutPrefix(p.short(), "agent/api/")
		if !inAPI {
			continue
		}

		for _, impure := range impureImports {
			imported := slices.ContainsFunc(p.Imports, func(path string) bool { return path != "net/netip" && within(path, impure) })
			_, listed := impureImportsOfTheAPI[name][impure]
			assert.Equal(t, listed, imported, "%s must import %s exactly if impureImportsOfTheAPI has a reason", p.short(), impure)
		}
	}
}
