//go:build kernel && engines

package discovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestMongoDBItselfHoldsItsLockInItsData(t *testing.T) {
	for _, release := range []string{"7.0", "8"} {
		data := t.TempDir()
		s, err := dbserver.StartMongoDB(t.Context(), release,
			dbserver.Options{Dir: data, Address: "127.0.0.1", Port: int(dbserver.Port(t))})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		dir, device, err := procFS{root: "/proc"}.dataDir(t.Context(), s.PID, state.MongoDB)
		require.NoError(t, err)
		require.Equal(t, data, dir, release)
		require.NotZero(t, device)
	}
}
