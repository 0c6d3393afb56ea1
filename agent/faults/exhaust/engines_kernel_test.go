//go:build kernel && engines

package exhaust

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// TestMongoDBTakesABurst has the probe's account ask what query-burst asks.
func TestMongoDBTakesABurst(t *testing.T) {
	for _, release := range []string{"7.0", "8"} {
		dir := fmt.Sprintf("/tmp/mooring-burst-%d", os.Getpid())
		t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
		s, err := dbserver.StartMongoDB(t.Context(), release,
			dbserver.Options{Dir: dir + "/" + release, Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: []string{"--auth"}})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		require.NoError(t, dbserver.MakeMongoUser(s, "mooring", "pass word", "clusterMonitor"))
		loan := activeprobe.Loan{ProcRoot: "/proc",
			Login: activeprobe.Login{Username: "mooring", Password: []byte("pass word")},
			Target: activeprobe.Target{
				ID:     "s",
				Engine: state.MongoDB,
				PID:    s.PID,
				PIDs:   []int{s.PID},
				Ports:  []uint16{uint16(s.Port)},
				Spec:   state.ProbeSpec{Secret: "s", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable},
			}}
		in, err := loan.Open(t.Context())
		require.NoError(t, err)
		for _, heavy := range []bool{false, true} {
			_, err := in.Ask(loadStatement(state.MongoDB, heavy)...)
			require.NoError(t, err, "%s, heavy %v", release, heavy)
		}
		require.NoError(t, in.Close())
	}
}
