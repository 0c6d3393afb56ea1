package collect

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

type fakeRuntime struct {
	spec  *cri.Spec
	calls int
}

func (r *fakeRuntime) Spec(context.Context, string) (*cri.Spec, error) {
	r.calls++
	if r.spec == nil {
		return nil, errors.New("not found")
	}
	return r.spec, nil
}

func TestDriftIsReportedOnceItLasts(t *testing.T) {
	proc := t.TempDir()
	id := strings.Repeat("ab", 32)
	scope := "/kubepods.slice/kubepods-podu1.slice/crio-" + id + ".scope"
	mountinfo := func(super string) {
		fakenode.Write(t, filepath.Join(proc, "7/mountinfo"), "30 20 8:1 / /my\\040data rw,relatime - ext4 /dev/sda1 "+super+"\n")
	}
	mountinfo("rw,errors=remount-ro")
	runtime := &fakeRuntime{spec: &cri.Spec{
		CgroupPath: scope, CPUMillicores: 505, MemoryBytes: 1 << 30, CPUs: "0,1",
		Mounts: []cri.Mount{{Source: "/mnt/pv1", Destination: "/my data"}, {Source: "/mnt/other", Destination: "/my data/p"}},
	}}
	faults := fakenode.Faults{}
	specs := NewSpecs(host.New(host.Config{ProcRoot: proc}), runtime, faults)
	in := state.InstanceStatus{
		Instance:  state.Instance{ID: "db", MainPID: 7, DataDir: "/my data/pg", Cgroup: state.Cgroup{Path: scope + "/container"}},
		Resources: state.Resources{CPUMillicores: 510, MemoryLimitBytes: 1 << 30, CPUs: "0-1", MemoryNodes: "0"},
	}
	now := time.Now()
	after := func(d time.Duration) (*state.RuntimeSpec, []state.Capability) {
		now = now.Add(d)
		snap := &state.Snapshot{Instances: []state.InstanceStatus{in}}
		specs.Refresh(t.Context(), snap, now)
		specs.Report(snap)
		return snap.Instances[0].RuntimeSpec, snap.Capabilities
	}

	status, capabilities := after(0)
	require.Equal(t, &state.RuntimeSpec{
		Cgroup: scope, CPUMillicores: 505, MemoryLimitBytes: 1 << 30, CPUs: "0,1", DataVolume: "/mnt/pv1",
	}, status)
	require.True(t, capabilities[0].OK)
	require.Equal(t, scope, specs.Lookup(id).CgroupPath)
	after(time.Second)
	require.Equal(t, 1, runtime.calls, "an unchanged container is not queried at every tick")

	faults["throttle"] = &state.Fault{Instance: "db"}
	in.Resources.CPUMillicores = 100
	after(time.Minute)
	status, _ = after(time.Minute)
	require.Empty(t, status.Drift, "a fault is not drift")
	clear(faults)

	in.Resources = state.Resources{MemoryLimitBytes: 2 << 30, CPUs: "0-3"}
	mountinfo("ro,errors=remount-ro")
	status, _ = after(time.Second)
	require.Empty(t, status.Drift, "a resize may be in progress")
	status, capabilities = after(confirmDrift)
	require.Equal(t, []state.Drift{
		{Field: "cpu", Runtime: "0.505 CPUs", Kernel: "unlimited"}, {Field: "memory", Runtime: "1Gi", Kernel: "2Gi"},
		{Field: "cpus", Runtime: "0,1", Kernel: "0-3"}, {Field: "mount", Runtime: "read-write", Kernel: "read-only"},
	}, status.Drift)
	require.False(t, capabilities[0].OK)
	require.Contains(t, capabilities[0].Detail, "db: memory is 2Gi in the kernel but 1Gi in the container runtime")

	runtime.spec = nil
	status, capabilities = after(confirmDrift)
	require.Nil(t, status, "without an answer nothing is claimed")
	require.Empty(t, capabilities)
}
