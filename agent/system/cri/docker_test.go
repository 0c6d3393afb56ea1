package cri

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// endpoint is a CRI server that sends its path and the memory limit of each update to updates.
type endpoint struct {
	runtime.UnimplementedRuntimeServiceServer
	socket, name string
	pods         int
	rejection    error
	updates      chan string
}

func (e endpoint) Version(context.Context, *runtime.VersionRequest) (*runtime.VersionResponse, error) {
	return &runtime.VersionResponse{RuntimeName: e.name}, nil
}

func (e endpoint) ListPodSandbox(context.Context, *runtime.ListPodSandboxRequest) (*runtime.ListPodSandboxResponse, error) {
	return &runtime.ListPodSandboxResponse{Items: make([]*runtime.PodSandbox, e.pods)}, nil
}

func (e endpoint) UpdateContainerResources(
	_ context.Context, r *runtime.UpdateContainerResourcesRequest,
) (*runtime.UpdateContainerResourcesResponse, error) {
	if e.rejection == nil {
		e.updates <- fmt.Sprint(e.socket, " ", r.GetLinux().GetMemoryLimitInBytes())
	}
	return &runtime.UpdateContainerResourcesResponse{}, e.rejection
}

// dockerNode serves the endpoints and the Engine API in a temporary root.
func dockerNode(t *testing.T, endpoints ...endpoint) (*Runtime, chan string) {
	t.Chdir(t.TempDir()) // keeps the socket paths short
	listen := func(socket string) net.Listener {
		require.NoError(t, os.MkdirAll("root"+filepath.Dir(socket), 0o755))
		l, err := net.Listen("unix", "root"+socket)
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		return l
	}
	updates := make(chan string, 4)
	for _, e := range endpoints {
		e.updates = updates
		server := grpc.NewServer()
		runtime.RegisterRuntimeServiceServer(server, e)
		go server.Serve(listen(e.socket))
		t.Cleanup(server.Stop)
	}

	engine := http.NewServeMux()
	engine.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	engine.HandleFunc("POST /containers/c1/update", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		updates <- string(body)
		fmt.Fprint(w, "{}")
	})
	engine.HandleFunc("GET /containers/c1/json", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"HostConfig": {"CpuQuota": 50000, "CpusetMems": "1", "Memory": 4096, "MemorySwap": 4096},
			"Mounts": [{"Source": "/mnt/a", "Destination": "/data", "RW": true}]}`)
	})
	go http.Serve(listen(dockerSocket), engine)
	return New(CRI, "", "root", slog.New(slog.DiscardHandler)), updates
}

func TestUpdatesReachTheRuntimeThatRunsThePods(t *testing.T) {
	const byEngine = `{"CpusetMems":"1","Memory":4096,"MemorySwap":4096}`
	noSwap := errors.New("memory limit should be smaller than already set memoryswap limit")
	for name, c := range map[string]struct {
		shim endpoint
		want string
	}{
		"dockershim":        {endpoint{socket: dockershimSocket, pods: 1}, byEngine},
		"cri-dockerd":       {endpoint{socket: criDockerdSocket, pods: 1}, criDockerdSocket + " 4096"},
		"early cri-dockerd": {endpoint{socket: criDockerdSocket, pods: 1, rejection: noSwap}, byEngine},
		"unused shim":       {endpoint{socket: criDockerdSocket}, containerdSocket + " 4096"},
	} {
		t.Run(name, func(t *testing.T) {
			c.shim.name = "docker"
			r, updates := dockerNode(t, c.shim, endpoint{socket: containerdSocket, pods: 1 - c.shim.pods})
			require.NoError(t, r.Once(t.Context(), "c1", Place{Mems: "1"}, Limits{MemoryBytes: 4096}))
			require.Len(t, updates, 1)
			require.Equal(t, c.want, <-updates)
		})
	}
}

func TestAmbiguousRuntimeIsNotGuessed(t *testing.T) {
	r, _ := dockerNode(t, endpoint{socket: containerdSocket}, endpoint{socket: dockershimSocket})
	require.ErrorContains(t, r.Once(t.Context(), "c1", Place{}, Limits{}), "--runtime-socket")
}

func TestSpecFromDocker(t *testing.T) {
	r, _ := dockerNode(t, endpoint{socket: dockershimSocket, name: "docker"})
	r.pluggedIn = true
	go r.Run(t.Context())
	require.Eventually(t, func() bool { return r.Way() != Off }, time.Minute, time.Millisecond)
	require.Equal(t, CRI, r.Way(), "the NRI of Docker's containerd sees no pods")
	spec, err := r.Spec(t.Context(), "c1")
	require.NoError(t, err)
	require.Equal(t, &Spec{CPUMillicores: 500, MemoryBytes: 4096, Mems: "1", Mounts: []Mount{{"/mnt/a", "/data", false}}}, spec)
	_, err = r.Spec(t.Context(), "c2")
	require.ErrorContains(t, err, "404")
}
