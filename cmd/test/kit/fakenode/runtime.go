package fakenode

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/adaptation"
	"github.com/containerd/nri/pkg/api"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	criapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/mooring-dev/mooring/agent/system/cri"
)

// Runtime is the side of a runtime that has plug-ins, and keeps what it is told of
// cpusets.
type Runtime struct {
	*adaptation.Adaptation
	mu   sync.Mutex
	Told []string
	// Memory are the limits that it was told, 0 for none.
	Memory []int64
	// Knows is what it writes to the cgroup in dir whenever it is told anything, as containerd does,
	// which keeps what is 0.
	Knows cri.Limits
	Dir   string
	// Refuses is why it does nothing.
	Refuses error
}

// write is for one who holds mu.
func (r *Runtime) write(told *criapi.LinuxContainerResources) error {
	if r.Dir == "" {
		return nil
	}

	l := &r.Knows
	l.CPUQuotaMicros = cmp.Or(told.GetCpuQuota(), l.CPUQuotaMicros)
	l.MemoryBytes = cmp.Or(told.GetMemoryLimitInBytes(), l.MemoryBytes)
	quota := strconv.FormatInt(l.CPUQuotaMicros, 10)
	memory := strconv.FormatInt(l.MemoryBytes, 10)
	if l.CPUQuotaMicros == -1 {
		quota = "max"
	}
	if l.MemoryBytes == math.MaxInt64 {
		memory = "max"
	}

	return errors.Join(os.WriteFile(filepath.Join(r.Dir, "cpu.max"), []byte(quota+" 100000"), 0o600),
		os.WriteFile(filepath.Join(r.Dir, "memory.max"), []byte(memory), 0o600))
}

// Resize has a kubelet change the memory limit of the instance's container, and returns the CPUs
// and memory nodes that the runtime writes with it.
func (r *Runtime) Resize(t *testing.T) string {
	t.Helper()
	reply, err := r.UpdateContainer(t.Context(), &api.UpdateContainerRequest{
		Pod: &api.PodSandbox{Uid: "u1"}, Container: &api.Container{Id: "c1", Name: "db"},
		LinuxResources: &api.LinuxResources{Memory: &api.LinuxMemory{Limit: api.Int64(1 << 30)}},
	})
	require.NoError(t, err)
	if len(reply.GetUpdate()) == 0 {
		return ""
	}
	return cpusetOf(reply.GetUpdate()[0])
}

// criServer is the CRI side of a Runtime.
type criServer struct {
	criapi.UnimplementedRuntimeServiceServer
	r *Runtime
}

func (criServer) Version(context.Context, *criapi.VersionRequest) (*criapi.VersionResponse, error) {
	return &criapi.VersionResponse{RuntimeName: "test"}, nil
}

// UpdateContainerResources first sends the update to the plug-in, as real runtimes do, while the agent holds its locks.
func (s criServer) UpdateContainerResources(
	ctx context.Context, req *criapi.UpdateContainerResourcesRequest,
) (*criapi.UpdateContainerResourcesResponse, error) {
	r := s.r
	update := req.GetLinux()
	_, err := r.UpdateContainer(ctx, &api.UpdateContainerRequest{
		Pod: &api.PodSandbox{Uid: "u1"}, Container: &api.Container{Id: req.GetContainerId(), Name: "db"},
		LinuxResources: &api.LinuxResources{Cpu: &api.LinuxCPU{Cpus: update.GetCpusetCpus(), Mems: update.GetCpusetMems()}},
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := errors.Join(err, r.Refuses); err != nil {
		return nil, err
	}

	r.Told = append(r.Told, strings.TrimSpace(update.GetCpusetCpus()+" "+update.GetCpusetMems()))
	r.Memory = append(r.Memory, update.GetMemoryLimitInBytes())
	return &criapi.UpdateContainerResourcesResponse{}, r.write(update)
}

// StartRuntime has the agent be a plug-in of one.
func (f *Node) StartRuntime(t *testing.T, client *cri.Runtime) *Runtime {
	t.Helper()
	root := filepath.Join(f.Root, "proc/1/root")
	require.NoError(t, os.RemoveAll(filepath.Join(root, "cri.sock"))) // of the previous runtime
	require.NoError(t, os.MkdirAll(filepath.Join(root, "run/nri"), 0o755))
	r := &Runtime{}
	var err error
	r.Adaptation, err = adaptation.New("test", "1", func(ctx context.Context, do adaptation.SyncCB) error {
		_, err := do(ctx, nil, nil)
		return err
	}, func(_ context.Context, all []*api.ContainerUpdate) ([]*api.ContainerUpdate, error) {
		t.Errorf("the agent called UpdateContainers, which can deadlock the runtime: %v", all)
		return nil, nil
	}, adaptation.WithSocketPath(filepath.Join(root, "run/nri/nri.sock")), adaptation.WithPluginPath(t.TempDir()),
		adaptation.WithPluginConfigPath(t.TempDir()))
	require.NoError(t, err)
	adaptation.SetPluginRequestTimeout(time.Minute) // the machine may be slow
	require.NoError(t, r.Start())
	listener, err := net.Listen("unix", filepath.Join(root, "cri.sock"))
	require.NoError(t, err)
	server := grpc.NewServer()
	criapi.RegisterRuntimeServiceServer(server, criServer{r: r})
	go func() { _ = server.Serve(listener) }() // until Stop
	t.Cleanup(server.Stop)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- client.Run(ctx) }()
	t.Cleanup(func() { cancel(); require.NoError(t, <-done) })
	require.Eventually(t, func() bool { return client.Way() == cri.NRI }, WaitTimeout, 5*time.Millisecond)
	return r
}

func cpusetOf(u *api.ContainerUpdate) string {
	cpu := u.GetLinux().GetResources().GetCpu()
	return strings.TrimSpace(cpu.GetCpus() + " " + cpu.GetMems())
}

// RuntimeSocket is the path on the fake host where StartRuntime listens.
const RuntimeSocket = "/cri.sock"
