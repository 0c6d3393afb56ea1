//go:build kernel

package daemon

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// cyclesEnv is how many times faults are begun and ended; some are in force together
// each time.
const cyclesEnv = "MOORING_TEST_CYCLES"

// cycled are faults of which an instance can have one from each line at a time, but for a few pairs.
var cycled = [][]string{
	{"net-delay delay=1ms", "net-loss percent=1", "net-loss percent=1 direction=both", "net-duplicate percent=1", "net-reorder percent=1",
		"net-corrupt percent=1", "net-bandwidth rate=1Mi", "net-impair delay=1ms loss=1 rate=10Mi", "net-partition",
		"net-partition direction=from peers=10.1.2.3", "dns-error", "dns-delay delay=1ms", "dns-error code=timeout",
		"statement-delay delay=1ms statement=begin"},
	{"net-refuse ports=5432", "net-reset", "dns-wrong", "statement-error statement=commit"}, {"dns-wrong address=fd00::1"},
	{
		"io-error", "disk-full", "disk-read-only accept=damage", "file-missing accept=damage", "file-denied accept=damage",
		"file-locked accept=damage", "descriptor-exhaustion accept=damage", "io-error path=folder", "disk-corruption accept=damage",
	},
	{"file-locked path=base accept=damage", "file-missing path=base accept=damage"},
	{"freeze", "scheduling-delay delay=10ms every=20ms"}, {"cpu-throttle cpu=0.5"}, {"memory-pressure percent=99"},
	{"thread-limit spare=5"},
}

// tangible is an agent with an instance that has a real cgroup, a real pair of interfaces
// and a real file system.
func tangible(t *testing.T) (*Agent, *state.Instance) {
	t.Helper()
	in := inhabited(t)
	in.Name = "orders"
	in.Declared = nil
	addPodNetwork(t, &in, in.MainPID)

	in.DataDir = t.TempDir()
	require.NoError(t, unix.Mount("tmpfs", in.DataDir, "tmpfs", 0, "size=1m"))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(in.DataDir, unix.MNT_DETACH)) })
	for _, name := range []string{"folder", "base", "global"} {
		require.NoError(t, os.Mkdir(filepath.Join(in.DataDir, name), 0o700))
	}
	require.NoError(t, os.WriteFile(filepath.Join(in.DataDir, "global/pg_control"), fakenode.PGControl(1300, 288, 36, 1), 0o600))
	var st unix.Stat_t
	require.NoError(t, unix.Stat(in.DataDir, &st))
	in.DataDevice = state.Device{Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev)}

	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.StateDir = t.TempDir()
	a, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	f := &fixture{}
	f.Result.Instances = []state.Instance{in}
	a.discoverFrom(f)
	for _, name := range []string{
		"freeze", "io-error", "disk-corruption", "net-delay", "net-loss", "cpu-throttle", "resize", "memory-pressure", "thread-limit",
	} {
		a.capabilities = append(a.capabilities, state.Capability{Name: name, OK: true})
	}
	a.tick(t.Context())
	return a, &f.Result.Instances[0]
}

// breakAs begins a fault that is written like "net-delay delay=1ms".
func (a *Agent) breakAs(t *testing.T, uid, text string) error {
	t.Helper()
	words := strings.Fields(text)
	spec := chaos.Spec{UID: uid, Kind: words[0], Instance: "orders", Duration: time.Minute, Params: map[string]string{}}
	for _, p := range words[1:] {
		name, value, _ := strings.Cut(p, "=")
		spec.Params[name] = value
	}
	_, _, err := a.StartFault(t.Context(), spec, injector.Options{})
	return err
}

func TestRandomFaultsLeaveNothingBehind(t *testing.T) {
	cycles := 20
	if n := os.Getenv(cyclesEnv); n != "" {
		var err error
		cycles, err = strconv.Atoi(n)
		require.NoError(t, err)
	}

	a, in := tangible(t)
	seed := uint64(time.Now().UnixNano())
	t.Logf("%d cycles from seed %d", cycles, seed)
	r := rand.New(rand.NewPCG(seed, 0))
	before := traces(t, in)
	var settled uint64 // heap in use after a tenth of the cycles
	begun := 0
	refused := 0
	for i := range cycles {
		var chosen, live []string
		for _, family := range cycled {
			if r.IntN(2) == 0 {
				chosen = append(chosen, family[r.IntN(len(family))])
			}
		}

		r.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
		for j, text := range chosen {
			uid := fmt.Sprintf("%d-%d", i, j)
			err := a.breakAs(t, uid, text)
			if err != nil && strings.Contains(err.Error(), "already has fault") { // one of the pairs that cannot be
				refused++
				continue
			}
			require.NoError(t, err, "cycle %d: %v", i, chosen)
			live = append(live, uid)
		}

		begun += len(live)
		for _, j := range r.Perm(len(live)) {
			f, err := a.StopFault(live[j])
			require.NoError(t, err, "cycle %d: %v", i, chosen)
			require.Equal(t, state.FaultEnded, f.Phase, "%s: %s", f.Kind, f.Err)
			require.True(t, f.Verified, "%s: %s", f.Kind, f.Err)
			require.Empty(t, f.Residue, f.Kind)
		}

		require.Equal(t, before, traces(t, in), "cycle %d: %v", i, chosen)
		if i == cycles/10 {
			settled = heap()
		}
	}

	grown := int64(heap()) - int64(settled)
	t.Logf("%d faults, and %d that could not be beside others; the heap grew by %d KiB", begun, refused, grown>>10)
	require.Greater(t, begun, 5*refused)
	// Half of that are the kernel's types, which are kept for a while after each use.
	require.Less(t, grown, int64(16<<20))
}

// traces are all that these faults may change.
func traces(t *testing.T, in *state.Instance) []string {
	t.Helper()
	out := []string{tool(t, podQdiscs)}
	for _, name := range []string{"cpu.max", "memory.high", "pids.max", "cgroup.freeze"} {
		b, err := os.ReadFile(filepath.Join(heldDir, name))
		require.NoError(t, err)
		out = append(out, name+" "+strings.TrimSpace(string(b)))
	}
	return out
}

// faultNamed is what the agent says of it.
func (a *Agent) faultNamed(t *testing.T, uid string) state.Fault {
	t.Helper()
	var s state.Snapshot
	require.NoError(t, a.faults.Report(&s))
	for _, f := range s.Faults {
		if f.UID == uid {
			return f
		}
	}
	require.Fail(t, "no fault", uid)
	return state.Fault{}
}
