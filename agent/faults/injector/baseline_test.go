package injector

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// thawed is a freeze of orders that was undone.
func thawed(t *testing.T, f *fixture, in *state.Instance) (*activeFault, string) {
	t.Helper()
	path := filepath.Join(f.Root, "cgroup", in.Cgroup.Path, "cgroup.freeze")
	return &activeFault{
		Fault: state.Fault{UID: "f1", Kind: "freeze", Instance: in.ID, Phase: state.FaultActive},
		op: &change.Operation{ID: "f1",
			Kind:     "fault/freeze",
			Instance: in.ID,
			BootID:   "boot-1",
			Deadline: time.Hour,
			Changes: []change.Change{
				{Class: change.Freeze, File: &change.FileChange{Path: path, CgroupID: in.Cgroup.ID, New: "1", Old: "0"}},
			}},
	}, path
}

func TestFaultLeftoversAreDetected(t *testing.T) {
	for name, c := range map[string]struct {
		after    func(t *testing.T, a *testAgent, f *activeFault, path string)
		verified bool
		residue  []string
		says     string
	}{
		"nothing": {func(*testing.T, *testAgent, *activeFault, string) {}, true, nil, ""},
		"still frozen": {func(t *testing.T, _ *testAgent, _ *activeFault, path string) {
			fakenode.Write(t, path, "1\n")
		}, true, []string{"cgroup.freeze: was 0, is 1"}, ""},
		"another's file is none of it": {func(t *testing.T, _ *testAgent, _ *activeFault, path string) {
			fakenode.Write(t, filepath.Join(filepath.Dir(path), "cpu.max"), "100000 100000\n")
		}, true, nil, ""},
		"the container was restarted": {func(t *testing.T, _ *testAgent, _ *activeFault, path string) {
			require.NoError(t, os.RemoveAll(filepath.Dir(path)))
		}, true, nil, "cgroup.freeze was removed during the fault"},
		"another cgroup has the name": {func(t *testing.T, _ *testAgent, f *activeFault, path string) {
			f.op.Changes[0].File.CgroupID++
			fakenode.Write(t, path, "1\n")
		}, true, nil, "was removed during the fault"},
		"it cannot be read": {func(t *testing.T, _ *testAgent, _ *activeFault, path string) {
			require.NoError(t, os.Remove(path))
			require.NoError(t, os.Mkdir(path, 0o755))
		}, false, nil, "read cgroup.freeze after the rollback"},
		"the node was rebooted": {func(t *testing.T, _ *testAgent, f *activeFault, path string) {
			f.op.BootID = "boot-0"
			fakenode.Write(t, path, "1\n")
		}, true, nil, "rebooted"},
		"an older agent noted nothing": {func(_ *testing.T, _ *testAgent, f *activeFault, _ string) {
			f.before = nil
		}, false, nil, "was not recorded"},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			in := fx.AddInstance(t, "/db/orders", "orders")
			a := fx.agent(t)
			f, path := thawed(t, fx, in)
			require.NoError(t, a.faults.recordBaseline(f))
			c.after(t, a, f, path)
			a.faults.verify(f)
			require.Equal(t, c.verified, f.Verified)
			require.Equal(t, c.residue, f.Residue)
			require.Contains(t, f.Err, c.says)
			require.Equal(t, c.says == "", f.Err == "")
		})
	}
}

func TestAFaultWhoseTargetCannotBeReadIsNotBegun(t *testing.T) {
	fx := newFixture(t)
	in := fx.AddInstance(t, "/db/orders", "orders")
	a := fx.agent(t)
	f, path := thawed(t, fx, in)
	require.NoError(t, os.RemoveAll(filepath.Dir(path)))
	err := a.faults.inject(t.Context(), f)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "read cgroup.freeze before freeze")
	require.Empty(t, a.faults.faults)
}

func TestTheNextAgentVerifiesWhatItUndid(t *testing.T) {
	fx := newFixture(t)
	in := fx.AddInstance(t, "/db/orders", "orders")
	a := fx.agent(t)
	f, _ := thawed(t, fx, in)
	require.NoError(t, a.faults.recordBaseline(f))
	var err error
	f.op.Meta, err = f.meta()
	require.NoError(t, err)
	record, err := f.op.Encode()
	require.NoError(t, err)
	require.NoError(t, a.journal.Append("f1", record))
	a.Close()

	// Nothing is written: the fixture's file says thawed already.
	b := fx.agent(t)
	got := b.faultNamed(t, "f1")
	require.Equal(t, "recovered", got.Reason)
	require.True(t, got.Verified)
	require.Empty(t, got.Residue)
	require.Empty(t, got.Err)
	b.Close()
	require.Equal(t, "recovered", fx.agent(t).faultNamed(t, "f1").Reason, "and the one after still knows")
}

// ofANewerVersion journals a fault on orders that no agent of this version understands, and returns
// the file that its keeper would restore.
func ofANewerVersion(t *testing.T, fx *fixture, in *state.Instance, boot string, deadline time.Duration) (path string) {
	t.Helper()
	a := fx.agent(t)
	f, path := thawed(t, fx, in)
	f.Kind = "meteor"
	f.op.BootID = boot
	f.op.Deadline = deadline
	marker, err := json.Marshal(keeper.Duty{Changes: f.op.Changes, Deadline: deadline})
	require.NoError(t, err)
	fakenode.Write(t, filepath.Join(keeperDir(a.host), "f1"), string(marker))
	fakenode.Write(t, path, "1\n")
	f.op.Meta, err = f.meta()
	require.NoError(t, err)
	f.op.Changes = append(f.op.Changes, change.Change{Class: "impact"})
	record, err := f.op.Encode()
	require.NoError(t, err)
	require.NoError(t, a.journal.Append("f1", record))
	a.faults.saveHistory(f)
	a.Close()
	return path
}

func TestAFaultOfANewerVersionIsNotSaidToBeOver(t *testing.T) {
	fx := newFixture(t)
	in := fx.AddInstance(t, "/db/orders", "orders")
	other := fx.AddInstance(t, "/db/ledger", "ledger")
	path := ofANewerVersion(t, fx, in, "boot-1", kernel.BootTime()+time.Hour)

	b := fx.agent(t)
	require.Equal(t, state.FaultStuck, b.faultNamed(t, "f1").Phase)
	require.Len(t, b.Snapshot().Unresolved, 1)
	require.Contains(t, b.Snapshot().Unresolved[0], `unknown class "impact"`)
	uid, ok := b.faults.ActiveOn(in.ID)
	require.True(t, ok)
	require.Equal(t, "f1", uid)
	now, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "0\n", string(now), "its keeper may have been killed, too")
	_, err = b.faults.Stop("f1")
	require.ErrorContains(t, err, "or a newer one")
	_, _, err = b.faults.Start(t.Context(), chaos.Spec{UID: "f2", Kind: "freeze", Instance: in.ID, Duration: time.Minute},
		Options{DryRun: true})
	require.ErrorContains(t, err, `still has fault "f1"`)
	_, _, err = b.faults.Start(t.Context(), chaos.Spec{UID: "f3", Kind: "freeze", Instance: other.ID, Duration: time.Minute},
		Options{DryRun: true})
	require.NoError(t, err, "another instance can be broken")
	records, err := b.journal.Records()
	require.NoError(t, err)
	require.Len(t, records, 1, "a newer agent can still undo it")
}

func TestNewerVersionsFaultDoesNotBlockForever(t *testing.T) {
	for name, c := range map[string]struct {
		boot string
		left time.Duration // to its deadline
		wait time.Duration
	}{
		"its deadline comes":             {"boot-1", time.Hour, time.Hour + keeper.Vigil + time.Second},
		"its deadline is long past":      {"boot-1", -keeper.Vigil - time.Second, 0},
		"the node has started meanwhile": {"boot-0", time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fx := newFixture(t)
				in := fx.AddInstance(t, "/db/orders", "orders")
				ofANewerVersion(t, fx, in, c.boot, kernel.BootTime()+c.left)
				b := fx.agent(t)
				if c.wait > 0 {
					time.Sleep(c.wait - 2*time.Second)
					_, ok := b.faults.ActiveOn(in.ID)
					require.True(t, ok, "its keeper may be at it still")
					time.Sleep(2 * time.Second)
				}

				_, ok := b.faults.ActiveOn(in.ID)
				require.False(t, ok)
				require.Empty(t, b.faults.Unfinished())
				b.tick(t.Context())
				got := b.faultNamed(t, "f1")
				require.Equal(t, state.FaultEnded, got.Phase)
				require.False(t, got.Verified)
				require.Contains(t, got.Err, "or a newer one")
				require.Len(t, b.Snapshot().Unresolved, 1)
				records, err := b.journal.Records()
				require.NoError(t, err)
				require.Len(t, records, 1, "a newer agent can still undo it")
			})
		})
	}
}

func TestDifferencesAreSaidInOneLine(t *testing.T) {
	require.Empty(t, difference("x", nil, []string{}))
	require.Equal(t, []string{"interface veth1: was qdisc noqueue 0:0 parent root, is qdisc a; qdisc b"},
		difference("interface veth1", []string{"qdisc noqueue 0:0 parent root"}, []string{"qdisc a", "qdisc b"}))
	require.Equal(t, []string{"file faults of cgroup 4: was nothing, is rule"},
		difference("file faults of cgroup 4", nil, []string{"rule"}))
}
