package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAnAgentThatCannotStartEndsTheFaultOfTheOneBefore(t *testing.T) {
	fx := newFixture(t)
	in := fx.AddInstance(t, "/db/orders", "orders")
	a := fx.agent(t)
	path := filepath.Join(fx.Root, "cgroup", in.Cgroup.Path, "cgroup.freeze")
	record, err := (&change.Operation{
		ID: "f1", Kind: "fault/freeze", Instance: in.ID, BootID: "boot-1", Deadline: time.Hour, Meta: []byte(`{"fault":{"uid":"f1"}}`),
		Changes: []change.Change{{Class: change.Freeze, File: &change.FileChange{Path: path, CgroupID: in.Cgroup.ID, New: "1", Old: "0"}}},
	}).Encode()
	require.NoError(t, err)
	require.NoError(t, a.journal.Append("f1", record))
	a.Close()
	fakenode.Write(t, path, "1\n")

	cfg := a.cfg
	cfg.Records = filepath.Join(fx.Root, "absent/records.jsonl")
	_, err = New(cfg, slog.New(slog.DiscardHandler))
	require.ErrorContains(t, err, "open records")
	now, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "0\n", string(now))
}

// throttled is an agent that holds orders to a quarter of a CPU of the half it has.
func throttled(t *testing.T, f *fixture) (a *Agent, cpu string) {
	t.Helper()
	f.AddInstance(t, "/db/orders", "orders")
	for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
	}

	a = f.agent(t)
	cpu = filepath.Join(f.Root, "cgroup/db/orders/cpu.max")
	got, lines, err := a.StartFault(t.Context(), throttle("f1"), injector.Options{})
	require.NoError(t, err)
	require.Equal(t, state.FaultActive, got.Phase)
	require.Equal(t, []string{`write ` + cpu + `: "50000 100000" -> "25000 100000"`}, lines)
	require.Equal(t, "25000 100000", fakenode.Read(t, cpu))
	return a, cpu
}

func throttle(uid string) chaos.Spec {
	return chaos.Spec{UID: uid, Kind: "cpu-throttle", Instance: "orders", Duration: time.Minute, Params: map[string]string{"cpu": "0.25"}}
}

func TestFaultOwnsItsLimitUntilItEnds(t *testing.T) {
	f := newFixture(t)
	a, cpu := throttled(t, f)
	size := cgroup.Size{CPUMillicores: new(int64(700))}
	for _, dry := range []bool{true, false} {
		_, err := a.Resize(t.Context(), "orders", size, resize.Options{DryRun: dry})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.EqualError(t, err,
			`resize "/db/orders": cpu.max of "/db/orders" is controlled by fault "f1" (cpu-throttle), which will restore the previous value: wait for it to end, or stop it with `+"`mooringctl fault stop f1`")
	}

	_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(2) << 30)}, resize.Options{})
	require.NoError(t, err, "memory is another file")
	got, err := a.StopFault("f1")
	require.NoError(t, err)
	require.True(t, got.Verified)
	require.Empty(t, got.Residue)
	require.Empty(t, got.Err)
	require.Equal(t, "50000 100000", fakenode.Read(t, cpu))
	_, err = a.Resize(t.Context(), "orders", size, resize.Options{})
	require.NoError(t, err)
	require.Equal(t, "70000 100000", fakenode.Read(t, cpu))
	entries, err := os.ReadDir(filepath.Join(a.cfg.StateDir, "keepers"))
	require.NoError(t, err)
	require.Empty(t, entries, "its keeper is dismissed")
}

func TestPipeInTheDataDirectoryDoesNotBlock(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.DataDir = "/data"
	data := filepath.Join(f.Root, "proc/4242/root/data")
	require.NoError(t, os.MkdirAll(filepath.Join(data, "global"), 0o700))
	for _, name := range []string{"global/pg_control", "postmaster.pid"} {
		require.NoError(t, unix.Mkfifo(filepath.Join(data, name), 0o600))
		writer, err := os.OpenFile(filepath.Join(data, name), os.O_RDWR, 0)
		require.NoError(t, err)
		defer writer.Close()
	}

	a := f.agent(t)
	a.capabilities = append(a.capabilities, state.Capability{Name: "disk-corruption", OK: true})
	a.tick(t.Context())
	answered := make(chan error, 2)
	go func() {
		_, _, err := a.StartFault(t.Context(), chaos.Spec{
			UID: "1", Kind: "disk-corruption", Instance: "orders", Duration: time.Minute, Params: map[string]string{"accept": "damage"},
		}, injector.Options{DryRun: true})
		answered <- err
		answered <- shrunk(t, a, 512, resize.Options{DryRun: true})
	}()
	for _, says := range []string{`read pg_control: "/data/global/pg_control" in the instance is not a regular file`, ""} {
		select {
		case err := <-answered:
			if says == "" {
				require.NoError(t, err, "of a server that says nothing")
			} else {
				require.ErrorContains(t, err, says)
			}
		case <-time.After(fakenode.WaitTimeout):
			t.Fatal("the pipe is read")
		}
	}
}

func TestACorruptedFaultHistoryDoesNotStopTheAgent(t *testing.T) {
	f := newFixture(t)
	log := &fakenode.Log{}
	fakenode.Write(t, filepath.Join(f.Root, "state/faults.json"), "{")
	f.log = log
	f.agent(t)
	require.Contains(t, log.String(), "the fault history is corrupted")
}

func TestACPUBurstPreventsAThrottleBelowIt(t *testing.T) {
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	f.AddInstance(t, "/db/orders", "orders")
	fakenode.Write(t, f.Root+"/cgroup/db/orders/cpu.max.burst", "0\n")
	a := f.agent(t)
	_, err := a.Burst(t.Context(), "orders", 80, resize.Options{})
	require.NoError(t, err)
	a.tick(t.Context())
	_, _, err = a.StartFault(t.Context(), throttle("f1"), injector.Options{DryRun: true})
	require.ErrorContains(t, err, "--cpu-burst 0")
}
