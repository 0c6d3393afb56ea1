package injector

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/system/command"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatFaultFiles(t *testing.T) {
	contract.Fixture(t, "faults.json", func(t *testing.T, dir string) {
		p := contract.Filled[historyEntry]()
		p.Fault.UID = "fault-1"
		p.Fault.Phase = state.FaultEnded
		compatManager(dir).saveHistory(&activeFault{Fault: p.Fault, request: p.Asked})
	}, func(t *testing.T, dir string) {
		require.Equal(t, "Reason", compatHistory(t, dir)[0].Fault.Reason)
	})

	contract.Fixture(t, "journal", func(t *testing.T, dir string) {
		j, err := journal.Open(dir)
		require.NoError(t, err)
		require.NoError(t, j.Append("finished", []byte("{}")))
		require.NoError(t, j.Done("finished"))
		op := contract.Filled[change.Operation]()
		m := contract.Filled[meta]()
		op.Changes = compatChanges()
		op.Meta, err = (&activeFault{Fault: m.Fault, request: m.Asked, before: m.Before}).meta()
		require.NoError(t, err)
		data, err := op.Encode()
		require.NoError(t, err)
		require.NoError(t, j.Append(op.ID, data))
		require.NoError(t, j.Close())
		require.NoError(t, os.Remove(filepath.Join(dir, "lock")))
	}, func(t *testing.T, dir string) {
		records := compatJournal(t, dir)
		require.Len(t, records, 1)
		op, err := change.Decode(records[0].Data)
		require.NoError(t, err)
		contract.Whole(t, records[0].Data, op)
		require.Equal(t, change.Freeze, op.Changes[1].Class)
		require.Equal(t, "/example/cpu.max", op.Changes[0].File.Path)
		require.True(t, isFault(op))
		var m meta
		require.NoError(t, json.Unmarshal(op.Meta, &m))
		contract.Whole(t, op.Meta, m)
	})

	// A file in "commands" is empty. While it exists, the command in the journal still has to be reverted.
	contract.Fixture(t, "commands", func(t *testing.T, dir string) {
		run := &change.CommandRun{Debt: filepath.Join(dir, "commands", "DEBT"), Start: []string{"/bin/true"}, Timeout: time.Minute}
		require.NoError(t, command.Handler{}.Apply(change.Change{Class: change.Command, Command: run}))
	}, func(t *testing.T, dir string) {
		require.True(t, command.Owed(&change.CommandRun{Debt: filepath.Join(dir, "commands", "DEBT")}))
	})
}

// compatChanges returns a valid change of each class, with every field set. None of them is ever applied.
func compatChanges() []change.Change {
	c := contract.Filled[change.Change]()
	c.File.Path = "/example/cpu.max"
	c.Stall.File.Path = "/example/cgroup.freeze"
	c.Stall.Tally = "/example/tally"
	c.Stall.For = time.Second
	c.Stall.Every = time.Minute
	c.Load.Resource = change.Memory
	c.Load.Groups[0].Path = "/example"
	c.Command.Start = []string{"/example/start"}
	c.Command.Revert = []string{"/example/revert"}
	c.Command.Debt = "/example/debt"
	c.Service.Unit = "example.service"
	c.Service.Group = "/example"
	return []change.Change{
		{Class: change.File, File: c.File}, {Class: change.Freeze, File: c.File}, {Class: change.Stall, Stall: c.Stall},
		{Class: change.Net, Net: c.Net}, {Class: change.IO, IO: c.IO}, {Class: change.Clock, Clock: c.Clock},
		{Class: change.Signal, Signal: c.Signal}, {Class: change.Process, Process: c.Process},
		{Class: change.Load, Load: c.Load}, {Class: change.Command, Command: c.Command}, {Class: change.Table, Table: c.Table},
		{Class: change.Service, Service: c.Service}, {Class: change.Machine, Machine: c.Machine},
	}
}

func compatHistory(t *testing.T, dir string) (all []historyEntry) {
	a := compatManager(dir)
	require.NoError(t, a.loadHistory())
	for _, f := range a.ended() {
		all = append(all, historyEntry{Fault: f.Fault, Asked: f.request})
	}
	contract.Whole(t, contract.Read(t, dir, "faults.json"), all)
	return all
}

func compatJournal(t *testing.T, dir string) []journal.Record {
	j, err := journal.Open(dir)
	require.NoError(t, err)
	defer j.Close()
	require.Empty(t, j.Damage())
	records, err := j.Records()
	require.NoError(t, err)
	return records
}

func compatManager(dir string) *Manager {
	return &Manager{host: host.New(host.Config{StateDir: dir}), log: slog.New(slog.DiscardHandler), faults: map[string]*activeFault{}}
}

func TestCompatFaultsOfARealNode(t *testing.T) {
	dir := contract.Copy(t, "../../daemon/testdata/release-v0.3.0/cluster")
	require.EqualValues(t, 572, compatHistory(t, dir)[1].Fault.Hits)

	dir = contract.Copy(t, "../../daemon/testdata/release-v0.8.0/cluster")
	require.Equal(t, "default/orders-2/main", compatHistory(t, dir)[0].Fault.Instance)

	dir = contract.Copy(t, "../../daemon/testdata/release-v0.9.0/cluster")
	require.Equal(t, "default/orders-1/main", compatHistory(t, dir)[0].Fault.Instance)
}
