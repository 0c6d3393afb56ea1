package daemon

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakedisk"
)

func TestAnAgentOnAFailingStateDiskMonitorsRejectsChangesAndRecovers(t *testing.T) {
	for _, failure := range []error{unix.EROFS, unix.ENOSPC, statedisk.ErrStalled} {
		t.Run(failure.Error(), func(t *testing.T) {
			f, in := fourNodes(t, "")
			f.disk = statedisk.New(filepath.Join(f.Root, "state"))
			if failure == statedisk.ErrStalled {
				f.disk.StalledAfter = time.Millisecond
			}
			device := fakedisk.Under(t, f.disk)
			device.Fail(failure)

			a := f.agent(t)
			require.NotEmpty(t, a.Snapshot().Instances)
			require.Contains(t, a.Snapshot().Capability(state.CapabilityStateDisk).Detail, failure.Error())

			s := rpc.ControllerServer{Server: NewServer(a, slog.New(slog.DiscardHandler))}
			policy := &agentpb.ApplyRequest_Policy{Policy: &agentpb.Policy{Digest: "d1"}}
			_, err := s.Apply(t.Context(), &agentpb.ApplyRequest{Epoch: 2, Desired: policy})
			require.NoError(t, err)
			require.Equal(t, "d1", a.policy.Digest())

			_, err = s.Apply(t.Context(), &agentpb.ApplyRequest{Epoch: 1, Desired: policy})
			require.ErrorContains(t, err, "fenced")

			size := &agentpb.Size{CpuMillicores: new(int64(1500))}
			fault := &agentpb.FaultSpec{Kind: "freeze", Duration: durationpb.New(time.Second)}
			for _, r := range []*agentpb.ApplyRequest{
				{Desired: &agentpb.ApplyRequest_Size{Size: size}},
				{Desired: &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{AllNodes: true}}},
				{Desired: &agentpb.ApplyRequest_Fault{Fault: fault}, Uid: "f1"},
			} {
				r.Instance = in.ID
				_, err = s.Server.Apply(t.Context(), r)
				require.ErrorContains(t, err, "state disk")

				r.Epoch = 2
				_, err = s.Apply(t.Context(), r)
				require.ErrorContains(t, err, "state disk")
			}

			device.Repair()
			require.EventuallyWithT(t, func(c *assert.CollectT) {
				f.disk.Check(t.Context())
				assert.NoError(c, f.disk.Err())
				assert.FileExists(c, filepath.Join(a.cfg.StateDir, "epoch"))
				assert.FileExists(c, a.policyPath())
			}, time.Minute, 10*time.Millisecond)

			a.tick(t.Context())
			require.NotContains(t, a.Snapshot().Capability(state.CapabilityStateDisk).Detail, "state disk")
			require.NoError(t, a.host.AdmitChange())
			require.NoError(t, a.journal.Append("change", nil))
		})
	}
}

func TestTheTickNeitherTouchesTheStateDiskNorWaitsForAChange(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	f.configure = func(c *Config) { c.Pool.Class = "dedicated" }
	a := f.agent(t)

	events, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	require.NoError(t, err)
	defer unix.Close(events)

	_, err = unix.InotifyAddWatch(events, a.cfg.StateDir, unix.IN_ALL_EVENTS)
	require.NoError(t, err)

	heldDuringWrites := []string{
		"writer.Writer.mu", "writer.pendingUpdates.mu", "journal.Journal.mu", "injector.tableLock.Mutex", "policy.Store.mu",
		"resize.operationStore.file", "resize.cacheKeeper.file", "isolation.Manager.mu", "activeprobe.refusals.mu", "rpc.Fence.requestsMu",
	}
	var held []string
	for lock, name := range componentLocks(a) {
		if slices.Contains(heldDuringWrites, name) {
			lock.Lock()
			defer lock.Unlock()
			held = append(held, name)
		}
	}
	require.Subset(t, held, heldDuringWrites)

	for range 3 {
		a.discovery.Invalidate()
		a.tick(t.Context())
	}
	require.NotNil(t, a.Snapshot().Pool)

	buffer := make([]byte, 4096)
	n, err := unix.Read(events, buffer)
	require.ErrorIs(t, err, unix.EAGAIN, "the tick has used %q", buffer[:max(n, 0)])
}
