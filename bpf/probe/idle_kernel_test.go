//go:build kernel

package probe

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// awaitIdle waits until a server has read all that its clients have sent, and waits for more. Half of a request gets
// no reply, so a client cannot tell otherwise whether the server has seen it.
func awaitIdle(t *testing.T, db *dbserver.Database) {
	t.Helper()

	proc, err := procfs.NewDefaultFS()
	require.NoError(t, err)

	pids := dbserver.PIDs(t, db.Cgroup)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		requireNothingQueued(c, proc, db)

		for _, pid := range pids {
			requireAsleep(c, proc, pid)
		}
	}, time.Minute, 10*time.Millisecond)
}

func requireNothingQueued(c *assert.CollectT, proc procfs.FS, db *dbserver.Database) {
	//lint:ignore SA1019 The alternative, sock_diag, is a module that a guest may lack.
	sockets, err := proc.NetTCP()
	require.NoError(c, err)

	isServer := func(port uint64) bool { return port != 0 && (port == uint64(db.Port) || port == uint64(db.TLSPort)) }
	for _, socket := range sockets {
		if isServer(socket.RemPort) {
			require.Zero(c, socket.TxQueue, "bytes on their way to the server")
		}

		if isServer(socket.LocalPort) {
			require.Zero(c, socket.RxQueue, "bytes that the server has not read")
		}
	}
}

// requireAsleep ignores a process or thread that has exited.
func requireAsleep(c *assert.CollectT, proc procfs.FS, pid int) {
	threads, err := proc.AllThreads(pid)
	if err != nil {
		return
	}

	for _, thread := range threads {
		stat, err := thread.Stat()
		if err == nil {
			require.NotContains(c, "RD", stat.State, "thread %d", thread.PID)
		}
	}
}
