package daemon

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func (f *fixture) uninstall(t *testing.T, cfg Config) (string, error) {
	t.Helper()
	cfg.Socket = filepath.Join(f.Root, "agent.sock")
	var out bytes.Buffer
	err := Uninstall(t.Context(), cfg, false, slog.New(slog.DiscardHandler), &out)
	return out.String(), err
}

func TestUninstallGivesAPinBackOnlyWhereItIsStillOurs(t *testing.T) {
	for name, tt := range map[string]struct {
		since      func(t *testing.T, f *fixture, cpus, mems string)
		cpus, mems string
		says       string
	}{
		"a pin in force gets back the lists before it": {nil, "0-3", "0-1", "cpuset.cpus"},
		"a list written in other words is the same": {
			func(t *testing.T, _ *fixture, cpus, _ string) { fakenode.Write(t, cpus, "2,3\n") }, "0-3", "0-1", "cpuset.cpus",
		},
		"a foreign value keeps the cpuset as it is": {
			func(t *testing.T, _ *fixture, cpus, _ string) { fakenode.Write(t, cpus, "1-3\n") }, "1-3", "1-1", "skipped, because",
		},
		"a foreign value in the second file does too": {
			func(t *testing.T, _ *fixture, _, mems string) { fakenode.Write(t, mems, "0\n") }, "2-3", "0", "skipped, because",
		},
		"a pin whose memory was still to follow is ours": {func(t *testing.T, f *fixture, _, mems string) {
			pins := fakenode.Read(t, filepath.Join(f.Root, "state", placement.PinsFile))
			fakenode.Write(t, filepath.Join(f.Root, "state", placement.PinsFile), strings.ReplaceAll(pins, `"old":"0-1"`, `"old":"0-0"`))
			fakenode.Write(t, mems, "0-1\n")
			fakenode.Write(t, mems+".effective", "0\n")
			fakenode.Write(t, filepath.Join(filepath.Dir(mems), "memory.numa_stat"), "anon N0=419430400 N1=41943040\n")
		}, "0-3", "0-0", "cpuset.mems"},
		"much memory is not moved at once": {func(t *testing.T, f *fixture, _, mems string) {
			pins := fakenode.Read(t, filepath.Join(f.Root, "state", placement.PinsFile))
			fakenode.Write(t, filepath.Join(f.Root, "state", placement.PinsFile), strings.ReplaceAll(pins, `"old":"0-1"`, `"old":"0-0"`))
			require.NoError(t, os.Remove(mems+".effective"))
			require.NoError(t, os.Symlink(filepath.Base(mems), mems+".effective"))
		}, "0-3", "0-1", "200Mi is on them"},
		"a record of another boot is dropped": {func(t *testing.T, f *fixture, _, _ string) {
			fakenode.Write(t, filepath.Join(f.Root, "proc/sys/kernel/random/boot_id"), "boot-2\n")
		}, "2-3", "1-1", ""},
		"a pin whose write failed is nothing": {func(t *testing.T, _ *fixture, cpus, mems string) {
			fakenode.Write(t, cpus, "0-3\n")
			fakenode.Write(t, mems, "0-1\n")
		}, "0-3", "0-1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			in := f.AddInstance(t, "/db/orders", "orders")
			a := f.agent(t)
			cpus, mems := f.pinned(t, a, in)
			a.Close()
			if tt.since != nil {
				tt.since(t, f, cpus, mems)
			}

			fakenode.Write(t, filepath.Join(a.cfg.StateDir, resize.SizesFile), "[]")
			fakenode.Write(t, filepath.Join(a.cfg.StateDir, resize.CachesFile), "{}")
			fakenode.Write(t, filepath.Join(a.cfg.StateDir, placement.MovesFile), "{}")
			fakenode.Write(t, filepath.Join(a.cfg.StateDir, monitor.HandoverFile), "{}")
			require.NoError(t, os.Mkdir(filepath.Join(f.Root, "cgroup/mooring.keeper"), 0o755))
			require.NoError(t, os.MkdirAll(filepath.Join(f.Root, "cgroup/mooring.other"), 0o755))
			require.NoError(t, os.MkdirAll(filepath.Join(f.Root, "cgroup/db/mooring.keeper"), 0o755))
			out, err := f.uninstall(t, a.cfg)
			require.NoError(t, err)
			require.Contains(t, out, tt.says)
			fakenode.RequireFile(t, cpus, tt.cpus)
			fakenode.RequireFile(t, mems, tt.mems)
			require.NoDirExists(t, a.cfg.StateDir)
			require.NoDirExists(t, filepath.Join(f.Root, "cgroup/mooring.keeper"))
			require.DirExists(t, filepath.Join(f.Root, "cgroup/mooring.other"), "not a name of ours")
			require.DirExists(t, filepath.Join(f.Root, "cgroup/db/mooring.keeper"), "not at the root")
		})
	}
}

func TestUninstallRefusesAfterADamagedJournalUntilItWasLookedAt(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	fakenode.Write(t, filepath.Join(a.cfg.StateDir, "journal"), "no record at all\n")
	fakenode.Write(t, filepath.Join(a.cfg.StateDir, "epoch"), "damaged\n")
	var aside []string
	for range 2 {
		_, err := f.uninstall(t, a.cfg)
		var gerr error
		aside, gerr = filepath.Glob(filepath.Join(a.cfg.StateDir, "journal.damaged-*"))
		require.NoError(t, gerr)
		require.Len(t, aside, 1)
		require.ErrorContains(t, err, aside[0])
		require.ErrorContains(t, err, "remove it and run uninstall again")
		require.NotContains(t, err.Error(), "epoch")
		require.FileExists(t, filepath.Join(a.cfg.StateDir, "lock"))
	}

	require.NoError(t, os.Remove(aside[0]))
	_, err := f.uninstall(t, a.cfg)
	require.NoError(t, err)
	require.NoDirExists(t, a.cfg.StateDir)
}

func TestUninstallRefusesWhereRecoveryFailed(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	history := filepath.Join(a.cfg.StateDir, "faults.json")
	fakenode.Write(t, history, "{")
	_, err := f.uninstall(t, a.cfg)
	require.ErrorContains(t, err, "the fault history is corrupted")

	aside, err := filepath.Glob(history + ".damaged-*")
	require.NoError(t, err)
	require.Len(t, aside, 1)
}

func TestUninstallKeepsAndNamesWhatItDoesNotKnow(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	foreign := filepath.Join(a.cfg.StateDir, "ledger.db")
	fakenode.Write(t, foreign, "money")
	fakenode.Write(t, filepath.Join(a.cfg.StateDir, "keepers/.gone"), "{}")
	fakenode.Write(t, filepath.Join(a.cfg.StateDir, collect.RefusedFile), "{}")
	_, err := f.uninstall(t, a.cfg)
	require.ErrorContains(t, err, foreign)
	entries, err := os.ReadDir(a.cfg.StateDir)
	require.NoError(t, err)
	require.Len(t, entries, 1, "only the foreign file is kept")
	require.Equal(t, "ledger.db", entries[0].Name())
}

func TestUninstallLeavesRecordsAndNothingElseOfItsOwn(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	dir := a.cfg.StateDir
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "commands"), 0o700)) // any custom-command makes it
	for _, name := range []string{"policy.json", admission.ProfilesFile} {
		fakenode.Write(t, filepath.Join(dir, name), "{")
		_, err := host.LoadState[any]("it", filepath.Join(dir, name))
		require.ErrorContains(t, err, "is corrupted")
	}

	records := []string{filepath.Join(dir, "records-2026-01-02T03-04-05.000.jsonl"), filepath.Join(dir, "records.jsonl")}
	for _, path := range records {
		fakenode.Write(t, path, "{}\n")
	}

	out, err := f.uninstall(t, a.cfg)
	require.NoError(t, err)
	left, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	require.Equal(t, records, left)
	for _, path := range records {
		require.Contains(t, out, "kept "+path)
		require.NoError(t, os.Remove(path))
	}

	_, err = f.uninstall(t, a.cfg)
	require.NoError(t, err)
	require.NoDirExists(t, dir)
}

func TestUninstallKeepsPendingCommandReverts(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	debt := filepath.Join(a.cfg.StateDir, "commands", "debt")
	require.NoError(t, os.MkdirAll(filepath.Dir(debt), 0o700))
	fakenode.Write(t, debt, "")
	_, err := f.uninstall(t, a.cfg)
	require.ErrorContains(t, err, filepath.Dir(debt))
	require.FileExists(t, debt)
}

func TestUninstallRefusesWhileAnAgentAnswers(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	// A path of a socket is short.
	dir, err := os.MkdirTemp("", "m")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	cfg := a.cfg
	cfg.Socket = filepath.Join(dir, "s")
	l, err := net.Listen("unix", cfg.Socket)
	require.NoError(t, err)
	defer l.Close()
	err = Uninstall(t.Context(), cfg, false, slog.New(slog.DiscardHandler), &bytes.Buffer{})
	require.ErrorContains(t, err, "stop it first")
	require.DirExists(t, cfg.StateDir)
}

func TestOnlyPurgeDeletesStoredData(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a.Close()
	cfg := a.cfg
	cfg.Socket = filepath.Join(f.Root, "agent.sock")
	stored := []string{"history/v1/a/identity.json", "history/records-v1/a/1", "inspections/a", "records.jsonl"}
	for _, name := range stored {
		fakenode.Write(t, filepath.Join(cfg.StateDir, name), "{}")
	}

	out, err := f.uninstall(t, cfg)
	require.NoError(t, err)
	require.Contains(t, out, "kept "+filepath.Join(cfg.StateDir, "history"))
	for _, name := range stored {
		require.FileExists(t, filepath.Join(cfg.StateDir, name))
	}
	require.NoFileExists(t, filepath.Join(cfg.StateDir, "journal"))

	require.NoError(t, Uninstall(t.Context(), cfg, true, slog.New(slog.DiscardHandler), &bytes.Buffer{}))
	require.NoDirExists(t, cfg.StateDir)
}
