//go:build kernel

package probe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// activity expects the connection of the test's administrator to stay silent.
func (l *postgresLab) activity(t *testing.T) {
	c := dbserver.DialPostgres(t, "unix", l.db.Socket)
	id := l.watch(t)
	await := func(silent, open int) {
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			all, err := l.timer.Activity()
			require.NoError(t, err)
			var got [2]int
			for _, a := range all[id] {
				require.NotZero(t, a.PID)
				got[0] += int(boolean(a.Silent))
				got[1] += int(boolean(a.Transaction != 0 && !a.Running && a.Hash != 0 && a.Operation == "select"))
			}
			require.Equal(t, [2]int{silent, open}, got, "%+v", all)
		}, time.Minute, 20*time.Millisecond)
	}
	await(2, 0)
	c.Query("BEGIN")
	c.Query("SELECT 1")
	await(1, 1)
	c.Query("COMMIT")
	await(1, 0)
}
