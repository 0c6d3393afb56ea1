//go:build kernel && boots

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// kept is on the disk that the machine has again after each start.
const kept = "/scratch/kept"

// takeDown has a controller ask for a fault of the whole node, and waits for the machine to
// go. It does not return.
func (n *node) takeDown(uid, kind string, d time.Duration, params map[string]string) {
	n.t.Helper()
	r := &agentpb.ApplyRequest{
		Uid:      uid,
		Instance: id(n.orders),
		Desired:  &agentpb.ApplyRequest_Fault{Fault: &agentpb.FaultSpec{Kind: kind, Params: params, Duration: durationpb.New(d)}},
	}
	_, err := n.apply(r)
	require.ErrorContains(n.t, err, "run it as a ChaosExperiment", "nobody on the node can ask for it")
	r.Epoch = 1
	reply, err := n.apply(r)
	require.NoError(n.t, err)
	require.Equal(n.t, "active", reply.GetFault().GetPhase())
	n.t.Logf("%s: %s", kind, reply.GetChanges())
	if kind == "node-power-off" {
		b, err := os.ReadFile("/sys/class/rtc/rtc0/wakealarm")
		require.NoError(n.t, err)
		require.NotEmpty(n.t, strings.TrimSpace(string(b)), "the alarm is set before")
	}

	time.Sleep(time.Minute)
	n.t.Fatalf("the machine is still up\n%s", n.log())
}

// writeUnflushed leaves "old" on the disk and "new" in the page cache. It overwrites in place, because a
// journal commit would also flush newly allocated blocks, and turns off periodic writeback.
func writeUnflushed(t *testing.T, name string) {
	require.NoError(t, os.WriteFile("/proc/sys/vm/dirty_writeback_centisecs", []byte("0"), 0))
	f, err := os.Create(filepath.Join(filepath.Dir(kept), name))
	require.NoError(t, err)
	_, err = f.WriteString("old")
	require.NoError(t, err)
	unix.Sync()
	_, err = f.WriteAt([]byte("new"), 0)
	require.NoError(t, errors.Join(err, f.Close()))
}

func requireContent(t *testing.T, name, want string) {
	got, err := os.ReadFile(filepath.Join(filepath.Dir(kept), name))
	require.NoError(t, err)
	require.Equal(t, want, string(got), name)
}

// TestTheNodeGoesDown runs four times from its beginning, once for each start of the machine.
// Its agent keeps its state on the disk that stays.
func TestTheNodeGoesDown(t *testing.T) {
	n := newNode(t)
	n.agent.Args = []string{"--state-dir", kept, "--node-faults", "node-restart,node-restart-no-sync,node-power-off"}
	// What runs this machine switches it on again, as the clock of a real one does.
	server := filepath.Join(t.TempDir(), "cpuinfo")
	require.NoError(t, os.WriteFile(server, []byte("processor\t: 0\nflags\t\t: fpu\n"), 0o644))
	require.NoError(t, unix.Mount(server, "/proc/cpuinfo", "", unix.MS_BIND, ""))
	_, err := os.Stat(filepath.Join(kept, "journal"))
	first := errors.Is(err, os.ErrNotExist)
	n.start()
	if first {
		writeUnflushed(t, "with-sync")
		n.takeDown("node-restart", "node-restart", 10*time.Minute, nil)
	}

	wentDown := func(uid string) {
		f := n.fault(uid)
		require.NotNil(t, f, "it is on record")
		require.Equal(t, []any{"ended", "node started", uint64(1), true}, []any{f.GetPhase(), f.GetReason(), f.GetHits(), f.GetVerified()},
			f.GetError())
		require.Empty(t, f.GetResidue())
	}
	wentDown("node-restart")
	requireContent(t, "with-sync", "new")
	if n.fault("no-sync") == nil {
		writeUnflushed(t, "without-sync")
		n.takeDown("no-sync", "node-restart", 10*time.Minute, map[string]string{"sync": "false", "accept": "damage"})
	}

	wentDown("no-sync")
	requireContent(t, "without-sync", "old")
	if n.fault("node-power-off") == nil {
		n.takeDown("node-power-off", "node-power-off", 2*time.Minute, nil)
	}
	wentDown("node-power-off")
}
