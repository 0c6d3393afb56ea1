//go:build kernel

package probe

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestPreparedNamesSurviveAPauseUnlessTheyAreReused(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	execute := func(name string) string { return pgBind(name) + pgExecute() + pgSync() }
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openUprobeTimer(t, mode)
			if timer.syscalls {
				return // this mode has no uprobes
			}
			w := watchedWithTLS(t, "postgres", ProtocolPostgres, db)
			require.NoError(t, timer.Set([]Watched{w}))
			pause, resume := manualSlices(t, timer, w.ID)
			c := dialPostgresTLS(t, db)
			c.postgres(pgParse("S_1", "SELECT 1") + execute("S_1"))
			c.postgres(pgParse("_auto1", "SELECT 2") + execute("_auto1"))
			requireCounts(t, timer, w.ID, counts{"auth": 1, "select": 2})
			known := func(name string) bool {
				return slices.ContainsFunc(timer.Clients(w.ID), func(c Client) bool { return timer.Resolves(c, nameHash(name)) })
			}
			assert.True(t, known("_auto1"))

			pause()
			resume()
			assert.False(t, known("_auto1"))
			c.postgres(execute("S_1"))
			c.postgres(dbserver.Message('C', "SS_1\x00") + pgParse("S_1", "SHOW port") + execute("S_1"))
			requireCounts(t, timer, w.ID, counts{"auth": 1, "select": 3, "show": 1})

			pause()
			assert.False(t, known("S_1"))
		})
	}
}
