//go:build kernel

package probe

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const killedWrite = "DELETE FROM pg_description WHERE pg_sleep(600) IS NULL"

// killDuringWrite starts an audited server, and kills the backend that runs killedWrite inside TLS.
func killDuringWrite(t *testing.T, timer *Statements) Watched {
	withoutNUMABalancing(t)
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	w := watchedWithTLS(t, "killed", ProtocolPostgres, db)
	w.Audit = AuditWrite
	require.NoError(t, timer.Set([]Watched{w}))

	c := dialPostgresTLS(t, db)
	c.postgres(dbserver.Message('Q', "SELECT 1\x00"))
	c.write(dbserver.Message('Q', killedWrite+"\x00"))

	var backend int
	require.Eventually(t, func() bool {
		for _, pid := range dbserver.PIDs(t, db.Cgroup) {
			title, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have exited
			if strings.Contains(string(title), " DELETE") {
				backend = pid
			}
		}
		return backend != 0
	}, tlsPatience, tlsPoll)
	require.NoError(t, syscall.Kill(backend, syscall.SIGKILL))
	return w
}

func TestTheWriteOfAKilledBackendIsAudited(t *testing.T) {
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		w := killDuringWrite(t, timer)
		require.Eventually(t, func() bool {
			require.NoError(t, timer.Set([]Watched{w}))
			return heard.audited(w.ID, []string{killedWrite})[killedWrite]
		}, tlsPatience, 100*time.Millisecond)
	})
}

func TestTheWriteOfAKilledBackendIsAGapInSystemCallMode(t *testing.T) {
	timer := openSyscallTimer(t)
	w := killDuringWrite(t, timer)
	require.Eventually(t, func() bool {
		require.NoError(t, timer.Set([]Watched{w}))
		lost, err := timer.LostOf(w.ID)
		require.NoError(t, err)
		return lost["audit"] > 0
	}, tlsPatience, 100*time.Millisecond)
}
