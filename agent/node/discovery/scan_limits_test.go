package discovery

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestACommandLineWithoutEndIsNotReadToItsEnd(t *testing.T) {
	p := postgres(100, 1, unit, 6379)
	p.exe = "/usr/bin/redis-server"
	p.args = []string{"redis-server"}
	n := newFakeNode(t, "v2").add(p)
	o := n.options()
	require.NoError(t, os.Truncate(filepath.Join(o.ProcRoot, "100/cmdline"), 1<<40))
	found, err := NewStandalone(o).Instances(t.Context())
	require.NoError(t, err)
	require.Equal(t, state.Redis, only(t, found).Engine)
}

func TestProcessesWithManyFilesKeepNoServerFromBeingFound(t *testing.T) {
	n := newFakeNode(t, "v2")
	for pid := 100; pid < 105; pid++ {
		n.add(fakeProcess{pid: pid, parent: 1, group: "/hostile", exe: "/usr/bin/postgres", plain: 100})
	}
	n.add(postgres(200, 1, unit, 5432))
	s := NewStandalone(n.options())
	s.scanner.budget = 250
	s.scanner.laterBudget = 250
	scan := func() Result {
		r, err := s.Instances(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{unit}, ids(r))
		return r
	}
	for left := 4; left > 0; left-- {
		require.Contains(t, scan().Unresolved[0], fmt.Sprintf("%d processes that may be databases", left))
	}
	require.Empty(t, scan().Unresolved)
	looks := s.scanner.inspections
	require.Empty(t, scan().Unresolved)
	require.Equal(t, looks, s.scanner.inspections, "who was no server is remembered")

	n.processes[6].tcp[8] = 5433
	n.build()
	s.scanner.budget = 0
	require.Equal(t, []uint16{5432}, scan().Instances[0].Ports, "a server stays until its turn comes")
	require.Equal(t, looks, s.scanner.inspections)
	s.scanner.budget = firstBudget
	require.Equal(t, []uint16{5432, 5433}, scan().Instances[0].Ports)
}

func TestADeclaredPodIsLookedAtFirst(t *testing.T) {
	n := newFakeNode(t, "v2").add(fakeProcess{pid: 50, parent: 1, group: "/hostile", exe: "/usr/bin/postgres", plain: 40})
	db := postgres(100, 1, groupOf(0), 5432)
	db.plain = 50
	k, _ := start(t, n.add(db).options(), podWith(nil, nil, "db"))
	k.Declare([]state.Declared{ledger()})
	k.scanner.budget = 120
	require.Equal(t, []string{"bank/ledger-0/db"}, ids(find(t, k)))
	k.scanner.budget = 0
	r, err := k.Standalone().Instances(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{groupOf(0)}, ids(r), "both sources look once")
}
