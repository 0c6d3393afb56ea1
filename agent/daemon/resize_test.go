package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestCPUResizeIsRejectedOnExclusiveCPUs(t *testing.T) {
	f, a, assign := besideKubelet(t)
	*f.API = fakenode.APIServer{ServesResize: new(false)}
	for _, name := range []string{"cpuset.cpus", "cpuset.cpus.effective"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders", name), "2-3\n")
	}
	setSize := func(want cgroup.Size, o resize.Options) error {
		o.DryRun = true
		_, err := a.Resize(t.Context(), "orders", want, o)
		return err
	}
	cpu := cgroup.Size{CPUMillicores: new(int64(3000))}

	assign(`{"policyName":"static","defaultCpuSet":"0-1","entries":{"u1":{"db":"2-3"}}}`)
	a.kubelet.Refresh()
	err := setSize(cpu, resize.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "exclusive CPUs 2-3")
	require.NoError(t, setSize(cpu, resize.Options{GivesBack: true}))
	require.NoError(t, setSize(cgroup.Size{MemoryBytes: new(int64(2 << 30))}, resize.Options{Force: true}))

	assign(`{"policyName":"static","defaultCpuSet":"0,2-3","entries":{"u1":{"sidecar":"1"}}}`)
	require.NoError(t, setSize(cpu, resize.Options{}), "only another container has exclusive CPUs")
}

// shrunk asks for less memory than the 1 GiB that an instance of a fixture has.
func shrunk(t *testing.T, a *Agent, mib int64, o resize.Options) error {
	t.Helper()
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(mib << 20)}, o)
	return err
}

// opens has the server have a file open, with flags as the kernel writes them.
func (f *fixture) opens(t *testing.T, fd, name, flags string) {
	t.Helper()
	dir := filepath.Join(f.Root, "proc/4242")
	require.NoError(t, os.MkdirAll(dir+"/fd", 0o755))
	require.NoError(t, os.Symlink(name, filepath.Join(dir, "fd", fd)))
	fakenode.Write(t, filepath.Join(dir, "fdinfo", fd), "pos:\t4096\nflags:\t"+flags+"\nmnt_id:\t30\n")
}

func TestBusyInstanceKeepsItsMemory(t *testing.T) {
	for name, c := range map[string]struct {
		engine state.Engine
		begin  func(t *testing.T, f *fixture)
		says   string
	}{
		"Redis saves": {
			state.Redis, func(t *testing.T, f *fixture) { f.AddChild(t, "server", "redis-rdb-bgsave 0.0.0.0:6379") },
			`a snapshot is being saved (process 4243, "redis-rdb-bgsave 0.0.0.0:6379")`,
		},
		"Redis loads": {
			state.Redis, func(t *testing.T, f *fixture) { f.opens(t, "8", "/data/dump.rdb", "0100000") },
			`data is being loaded ("/data/dump.rdb")`,
		},
		"a title steers a terminal": {
			state.Redis, func(t *testing.T, f *fixture) { f.AddChild(t, "server", "\x1b[2J"+strings.Repeat("x", 5000)) },
			`(process 4243, "\x1b[2J` + strings.Repeat("x", 96) + `")`,
		},
		"a backup is taken": {state.PostgreSQL, func(t *testing.T, f *fixture) {
			f.AddChild(t, "server", `postgres: walsender backup 10.0.0.7(34110) sending backup "nightly"`)
		}, "a backup is running (process 4243, server)"},
		"PostgreSQL recovers": {state.PostgreSQL, func(t *testing.T, f *fixture) {
			fakenode.Write(t, f.Root+"/proc/4242/root/data/postmaster.pid", "1\n/data\n1798045637\n5432\n/tmp\n*\n 23 20\nstarting\n")
		}, "startup or recovery is in progress"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			in := f.AddInstance(t, "/db/orders", "orders")
			in.Engine = c.engine
			in.DataDir = "/data"
			fakenode.Write(t, f.Root+"/proc/4242/root/data/postmaster.pid", "1\n/data\n1798045637\n5432\n/tmp\n*\n 23 20\nready   \n")
			// Only a login shows the cache of Redis. Accepting that risk must not let a busy server shrink.
			unknownCache := c.engine == state.Redis
			f.AddChild(t, "sh", "sh") // whose parent has ended
			f.opens(t, "0", "/dev/null", "0100000")
			f.opens(t, "7", "/data/appendonlydir/appendonly.aof.1.incr.aof", "0102001")
			a := f.agent(t)
			require.NoError(t, shrunk(t, a, 512, resize.Options{DryRun: true, AcceptUnknownCache: unknownCache}))
			c.begin(t, f)
			before := f.Content(t)
			for _, dry := range []bool{true, false} {
				err := shrunk(t, a, 512, resize.Options{DryRun: dry, AcceptUnknownCache: unknownCache})
				require.ErrorIs(t, err, reject.ErrLater)
				require.ErrorContains(t, err, c.says+", so the server might need more than the 400Mi in use")
			}

			_, err := a.Fit(t.Context(), "orders", resize.Fit{MemoryBytes: 512 << 20, AcceptUnknownCache: unknownCache},
				resize.FitOptions{DryRun: true})
			require.ErrorContains(t, err, c.says)
			require.Equal(t, before, f.Content(t))
			size := &agentpb.ApplyRequest_Size{Size: &agentpb.Size{MemoryBytes: new(int64(512) << 20)}}
			_, err = NewServer(a, a.log).Apply(t.Context(),
				&agentpb.ApplyRequest{Instance: "orders", Desired: size, AcceptUnknownCache: unknownCache})
			require.Equal(t, codes.Aborted, status.Code(err), "a controller asks again")
			require.NoError(t, shrunk(t, a, 2048, resize.Options{DryRun: true}), "more is always possible")
			require.NoError(t, shrunk(t, a, 512, resize.Options{DryRun: true, Force: true}))
		})
	}
}

func TestAFirstLimitAboveTheMachineIsRejectedForItsSize(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders").Engine = state.Redis
	fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.max", "max\n")
	a := f.agent(t)

	require.ErrorIs(t, shrunk(t, a, 1<<30, resize.Options{DryRun: true}), reject.ErrNoRoom)
	require.ErrorContains(t, shrunk(t, a, 1024, resize.Options{DryRun: true}), "cache is unknown")
}

// TestResizeWaitsAfterAContainerRestart is before the agent has found it: a
// controller would take a refusal for the last word.
func TestResizeWaitsAfterAContainerRestart(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db", "orders")
	a := f.agent(t)
	path := filepath.Join(f.Root, "cgroup/db")
	require.NoError(t, os.Rename(path, path+".ended"))
	require.NoError(t, os.CopyFS(path, os.DirFS(path+".ended")))
	for _, to := range []cgroup.Size{{CPUMillicores: new(int64(1500))}, {MemoryBytes: new(int64(1 << 30))}} {
		_, err := a.Resize(t.Context(), "orders", to, resize.Options{})
		require.ErrorContains(t, err, "was recreated")
		require.Equal(t, codes.Aborted, status.Code(rpc.StatusOf(err)))
	}

	_, err := a.Fit(t.Context(), "orders", resize.Fit{MemoryBytes: 1 << 30}, resize.FitOptions{})
	require.ErrorContains(t, err, "was recreated")
	require.Equal(t, codes.Aborted, status.Code(rpc.StatusOf(err)))
}
