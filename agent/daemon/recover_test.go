package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// interrupted journals a resize of orders that a killed agent left open, with
// CPU and memory as they are now.
func (f *fixture) interrupted(t *testing.T, boot, cpu, memory string) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	fi, err := os.Stat(dir)
	require.NoError(t, err)
	op := &change.Operation{ID: "resize-1", Kind: "resize", Instance: "/db/orders", BootID: boot}
	for file, v := range map[string]struct{ old, fresh, now string }{
		"cpu.max":    {"50000 100000", "70000 100000", cpu},
		"memory.max": {"1073741824", "2147483648", memory},
	} {
		path := filepath.Join(dir, file)
		require.NoError(t, os.WriteFile(path, []byte(v.now+"\n"), 0o644))
		op.Changes = append(op.Changes, change.Change{Class: change.File, File: &change.FileChange{
			Path: path, CgroupID: fi.Sys().(*syscall.Stat_t).Ino, New: v.fresh, Old: v.old,
		}})
	}

	record, err := op.Encode()
	require.NoError(t, err)
	a := f.agent(t)
	require.NoError(t, a.journal.Append(op.ID, record))
	a.Close()
}

func (f *fixture) limits(t *testing.T) (cpu, memory string) {
	t.Helper()
	var out [2]string
	for i, file := range []string{"cpu.max", "memory.max"} {
		b, err := os.ReadFile(filepath.Join(f.Root, "cgroup/db/orders", file))
		require.NoError(t, err)
		out[i] = string(b)
	}
	return out[0], out[1]
}

func TestRecoveryOfAnInterruptedResize(t *testing.T) {
	for _, c := range []struct {
		name, boot, cpu, memory string
		wantCPU, wantMemory     string
	}{
		{"half of it done is undone", "boot-1", "70000 100000", "1073741824", "50000 100000\n", "1073741824\n"},
		{"all of it done stays: the database uses it", "boot-1", "70000 100000", "2147483648", "70000 100000\n", "2147483648\n"},
		{"what somebody else has set since stays", "boot-1", "90000 100000", "2147483648", "90000 100000\n", "1073741824\n"},
		{"one of another boot is only closed", "boot-0", "70000 100000", "1073741824", "70000 100000\n", "1073741824\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			f.AddInstance(t, "/db/orders", "orders")
			f.interrupted(t, c.boot, c.cpu, c.memory)
			a := f.agent(t)
			cpu, memory := f.limits(t)
			require.Equal(t, c.wantCPU, cpu)
			require.Equal(t, c.wantMemory, memory)
			records, err := a.journal.Records()
			require.NoError(t, err)
			require.Empty(t, records)
			require.Empty(t, a.Snapshot().Unresolved)
		})
	}
}

func TestAnInterruptedReturnOfAllCPUsIsTakenBack(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	path := filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus")
	fakenode.Write(t, path, "0-3\n") // what the empty list that was written came to
	fakenode.Write(t, path+".effective", "0-1\n")
	record, err := (&change.Operation{ID: "pin-1", Kind: "pin", Instance: in.ID, BootID: "boot-1", Changes: []change.Change{
		{Class: change.File, File: &change.FileChange{Path: path, CgroupID: in.Cgroup.ID, New: "", Old: "0-1"}},
	}}).Encode()
	require.NoError(t, err)
	a := f.agent(t)
	require.NoError(t, a.journal.Append("pin-1", record))
	a.Close()
	f.agent(t)
	now, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "0-1\n", string(now))
}

func TestAResizeThatCannotBeUndoneIsKeptAndShown(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	// The database has grown into the new limit since.
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.stat"), "anon 1900000000\nshmem 0\nsock 0\n")
	f.interrupted(t, "boot-1", "50000 100000", "2147483648")
	a := f.agent(t)
	_, memory := f.limits(t)
	require.Equal(t, "2147483648\n", memory)
	require.Len(t, a.Snapshot().Unresolved, 1)
	require.Contains(t, a.Snapshot().Unresolved[0], "interrupted resize")
	require.Contains(t, a.Snapshot().Unresolved[0], "in use")
}

func TestALimitSetSinceAnInterruptedResizeStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		dir := filepath.Join(f.Root, "cgroup/db/orders")
		f.AddInstance(t, "/db/orders", "orders")
		fakenode.Write(t, filepath.Join(dir, "memory.stat"), "anon 1900000000\nshmem 0\nsock 0\n")
		f.interrupted(t, "boot-1", "70000 100000", "2147483648")
		fakenode.Write(t, filepath.Join(dir, "cpu.max"), "50000 100000\n")
		a := f.agent(t)
		require.Len(t, a.Snapshot().Unresolved, 1, "the old memory limit is still too small")

		fakenode.Write(t, filepath.Join(dir, "cpu.max"), "90000 100000\n")
		time.Sleep(retryUndo + time.Second)
		cpu, _ := f.limits(t)
		require.Equal(t, "90000 100000\n", cpu)

		fakenode.Write(t, filepath.Join(dir, "memory.max"), "4294967296\n")
		fakenode.Write(t, filepath.Join(dir, "memory.stat"), "anon 1000000\nshmem 0\nsock 0\n")
		time.Sleep(retryUndo + time.Second)
		cpu, memory := f.limits(t)
		require.Equal(t, "90000 100000\n"+"4294967296\n", cpu+memory)
		a.tick(t.Context())
		require.Empty(t, a.Snapshot().Unresolved, "there is nothing left to be undone")
	})
}

func TestANewSizeTakesThePlaceOfAnInterruptedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		dir := filepath.Join(f.Root, "cgroup/db/orders")
		f.AddInstance(t, "/db/orders", "orders")
		fakenode.Write(t, filepath.Join(dir, "memory.stat"), "anon 1900000000\nshmem 0\nsock 0\n")
		f.interrupted(t, "boot-1", "50000 100000", "2147483648")
		a := f.agent(t)
		require.Len(t, a.Snapshot().Unresolved, 1)
		_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(700))}, resize.Options{})
		require.ErrorIs(t, err, reject.ErrRefused, "it says nothing about the memory")

		for _, dryRun := range []bool{true, false} { // the very size that was interrupted
			_, err = a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(2) << 30)}, resize.Options{DryRun: dryRun})
			require.NoError(t, err)
		}
		fakenode.Write(t, filepath.Join(dir, "memory.stat"), "anon 1000000\nshmem 0\nsock 0\n")
		time.Sleep(2 * retryUndo)
		cpu, memory := f.limits(t)
		require.Equal(t, "50000 100000\n"+"2147483648\n", cpu+memory)
		a.tick(t.Context())
		require.Empty(t, a.Snapshot().Unresolved)
		records, err := a.journal.Records()
		require.NoError(t, err)
		require.Empty(t, records)
	})
}

func TestANewSizeStaysWhereverItsAgentIsKilled(t *testing.T) {
	f := newFixture(t)
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	f.AddInstance(t, "/db/orders", "orders")
	fakenode.Write(t, filepath.Join(dir, "memory.stat"), "anon 1900000000\nshmem 0\nsock 0\n")
	f.interrupted(t, "boot-1", "50000 100000", "2147483648")
	a := f.agent(t)
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(2) << 30)}, resize.Options{})
	require.NoError(t, err)
	a.Close()
	fakenode.Write(t, filepath.Join(dir, "memory.stat"), "anon 1000000\nshmem 0\nsock 0\n")

	path := filepath.Join(f.Root, "state/journal")
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	written := strings.SplitAfter(strings.TrimSpace(string(b))+"\n", "\n")
	written = written[:len(written)-1]
	require.Len(t, written, 4, "two records are opened and closed")
	for n := 1; n <= len(written); n++ {
		fakenode.Write(t, path, strings.Join(written[:n], ""))
		fakenode.Write(t, filepath.Join(dir, "memory.max"), "2147483648\n")
		next := f.agent(t)
		_, memory := f.limits(t)
		if n == 1 {
			require.Equal(t, "1073741824\n", memory, "nobody has asked for the new size yet")
		} else {
			require.Equal(t, "2147483648\n", memory, "after %d writes", n)
		}
		records, err := next.journal.Records()
		require.NoError(t, err)
		require.Empty(t, records)
		next.Close()
	}
}

func TestAStoppingAgentRefusesWhatComesAfter(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	a.Close()
	_, err := a.Place(t.Context(), "orders", "", nil, placement.Options{})
	require.ErrorContains(t, err, "shutting down")
}

// retryUndo is the delay before the writer retries a rollback.
const retryUndo = 5 * time.Second
