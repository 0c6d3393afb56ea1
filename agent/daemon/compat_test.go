package daemon

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func compatJournal(t *testing.T, dir string) []journal.Record {
	j, err := journal.Open(dir)
	require.NoError(t, err)
	defer j.Close()
	require.Empty(t, j.Damage())
	records, err := j.Records()
	require.NoError(t, err)
	return records
}

func TestCompatRestartFiles(t *testing.T) {
	contract.Fixture(t, "epoch", func(t *testing.T, dir string) {
		require.NoError(t,
			rpc.OpenFence(statedisk.New(dir), func() time.Duration { return 0 }).Admit(t.Context(), 1<<53+1, rpc.ChangeRequest))
	}, func(t *testing.T, dir string) {
		require.Equal(t, uint64(1<<53+1), rpc.OpenFence(statedisk.New(dir), nil).Highest())
	})

	contract.Fixture(t, "ticked", func(t *testing.T, dir string) {
		require.NoError(t, collect.NewGap(dir).Save(contract.Time))
	}, func(t *testing.T, dir string) {
		// The modification time is the content, and git does not keep it.
		require.NoError(t, os.Chtimes(filepath.Join(dir, "ticked"), contract.Time, contract.Time))
		before, err := collect.NewGap(dir).Tick(contract.Time.Add(time.Minute))
		require.NoError(t, err)
		require.Equal(t, new(time.Minute), before)
	})
}

// Each directory "cluster" is the whole state of a node with PostgreSQL pods. Other packages test their files in it.
func TestCompatStateOfARealNode(t *testing.T) {
	for release, epoch := range map[string]uint64{
		"release-v0.3.0": 1885663096995840, "release-v0.8.0": 1886568083095552, "release-v0.9.0": 1886985888202752,
	} {
		dir := contract.Copy(t, filepath.Join("testdata", release, "cluster"))
		require.Empty(t, compatJournal(t, dir))
		require.Equal(t, epoch, rpc.OpenFence(statedisk.New(dir), nil).Highest())

		profiles := admission.OpenProfiles(dir, slog.New(slog.DiscardHandler))
		require.Empty(t, profiles.Notes())
		require.NotEqual(t, admission.OpenProfiles(t.TempDir(), nil).Book(), profiles.Book())
	}
}

func TestCompatEveryStateFileHasAFixture(t *testing.T) {
	// Other packages own these formats and have their fixtures. The lock file holds nothing that outlives its agent.
	owners := map[string]string{
		"profiles":            "../resources/profile",
		"refused-logins.json": "../database/activeprobe",
		"keepers":             "../node/keeper",
	}
	for owner, names := range map[string][]string{
		"storage/history":     {"history"},
		"node/collect":        {"identities.json"},
		"faults/injector":     {"faults.json", "journal", "commands"},
		"resources/placement": {"pins.json", "moved.json"},
		"resources/isolation": {"isolation.json"},
		"advisor/inspection":  {"inspections"},
		"node/policy":         {"policy.json", "seen.json"},
		"resources/resize":    {"sizes.json", "caches.json", "resizes.json"},
		"statements/monitor":  {"prepared.json"},
		"resources/writer":    {"untold.json"},
		"resources/trendfile": {"trends"},
	} {
		for _, name := range names {
			owners[name] = filepath.Join("..", owner)
		}
	}

	var facts []string
	for _, name := range append(compatStateNames(t), ownFiles...) {
		if name == "capture" { // no released agent writes or reads it: see recording.Enabled
			continue
		}
		facts = append(facts, name)
		found, err := filepath.Glob(filepath.Join(owners[name], "testdata", "release-*", name))
		require.NoError(t, err)
		require.True(t, len(found) > 0 || name == "lock", "state file %s has no fixture; add a compat.Fixture for it", name)
	}
	contract.Check(t, "state-files", facts)
}

// compatStateNames returns the names that this package's source joins to the state directory.
func compatStateNames(t *testing.T) (names []string) {
	paths, err := filepath.Glob("*.go")
	require.NoError(t, err)
	components, err := filepath.Glob("../*/*/*.go")
	require.NoError(t, err)
	paths = append(paths, components...)
	joined := regexp.MustCompile(`Join\([\w.]*[sS]tateDir(?:\(\))?, ("[^"*]+"|\w+)\)`)
	constants := map[string]string{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}

		source := contract.Read(t, ".", path)
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) > 0 {
				if literal, ok := spec.Values[0].(*ast.BasicLit); ok {
					constants[filepath.Dir(path)+" "+spec.Names[0].Name] = literal.Value
				}
			}
		}

		for _, match := range joined.FindAllSubmatch(source, -1) {
			names = append(names, filepath.Dir(path)+" "+string(match[1]))
		}
	}

	for i, name := range names {
		_, literal, _ := strings.Cut(name, " ")
		names[i], err = strconv.Unquote(cmp.Or(constants[name], literal))
		require.NoError(t, err, "the state file name %s is not a constant", name)
	}
	return names
}

func TestStoredNetworkFaultWithoutANamespaceEndsUnverified(t *testing.T) {
	f := newFixture(t)
	first := f.agent(t)
	record := fmt.Sprintf(`{"id":"old","kind":"fault/net-delay","instance":"/db/orders","bootId":%q,"deadline":1,
		"changes":[{"class":"net","net":{"link":7,"name":"veth7","delay":1000000,"deadline":1}}],
		"meta":{"fault":{"uid":"old","kind":"net-delay"},"before":{"interface veth7":["qdisc noqueue none parent root"]}}}`,
		first.host.BootID())
	first.Close()

	j, err := journal.Open(first.cfg.StateDir)
	require.NoError(t, err)
	require.NoError(t, j.Append("old", []byte(record)))
	require.NoError(t, j.Close())

	second := f.agent(t)
	ended, err := second.StopFault("old")
	require.NoError(t, err)
	require.False(t, ended.Verified)
	require.Contains(t, ended.Err, "interface veth7")

	second.Close()
	require.Empty(t, compatJournal(t, first.cfg.StateDir))
}
