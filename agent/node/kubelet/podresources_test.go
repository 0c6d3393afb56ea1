package kubelet

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	api "k8s.io/kubelet/pkg/apis/podresources/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakekubelet"
)

// kubelet is one with a static CPU manager and two pods, of which one owns CPUs.
type kubelet struct {
	api.UnimplementedPodResourcesListerServer
	list, allocatable error
}

func (k *kubelet) List(context.Context, *api.ListPodResourcesRequest) (*api.ListPodResourcesResponse, error) {
	return &api.ListPodResourcesResponse{PodResources: []*api.PodResources{
		{
			Namespace:  "shop",
			Name:       "orders-0",
			Containers: []*api.ContainerResources{{Name: "server", CpuIds: []int64{2, 3}}, {Name: "sidecar"}},
		},
		{Namespace: "shop", Name: "cache-0", Containers: []*api.ContainerResources{{Name: "server", CpuIds: []int64{1, 0}}}}, // as older ones say it
		{
			Namespace:  "shop",
			Name:       "ledger-0",
			Containers: []*api.ContainerResources{{Name: "server", Memory: []*api.ContainerMemory{{MemoryType: "memory", Size: 1}}}},
		},
	}}, k.list
}

func (k *kubelet) GetAllocatableResources(context.Context, *api.AllocatableResourcesRequest) (*api.AllocatableResourcesResponse, error) {
	return &api.AllocatableResourcesResponse{CpuIds: []int64{1, 2, 3}}, k.allocatable
}

func TestWhoOwnsWhat(t *testing.T) {
	root, err := os.MkdirTemp("", "pr") // the paths of sockets are bounded
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(root)) })
	shared := func(cpus []int64) bool { return len(cpus) == 2 && cpus[0]+cpus[1] == 1 }
	_, err = AskPodResources(t.Context(), root, shared)
	require.ErrorIs(t, err, ErrNoPodResources)

	k := &kubelet{}
	server, err := fakekubelet.Serve(root, k)
	require.NoError(t, err)
	t.Cleanup(server.Stop)
	server.RejectNext(2)
	given, err := AskPodResources(t.Context(), root, shared)
	require.NoError(t, err)
	require.Equal(t, &PodResources{
		Owners:      map[string]bool{"shop/orders-0": true, "shop/ledger-0": true},
		Taken:       []int64{2, 3},
		Allocatable: []int64{1, 2, 3},
	}, given)

	k.allocatable = status.Error(codes.Unimplemented, "older")
	given, err = AskPodResources(t.Context(), root, shared)
	require.NoError(t, err)
	require.Empty(t, given.Allocatable)
	k.allocatable = status.Error(codes.PermissionDenied, "no")
	_, err = AskPodResources(t.Context(), root, shared)
	require.ErrorContains(t, err, "allocatable resources")
	k.list = status.Error(codes.Unimplemented, "unknown service v1.PodResourcesLister")
	_, err = AskPodResources(t.Context(), root, shared)
	require.ErrorIs(t, err, ErrNoPodResources, "a kubelet before 1.20 says nothing of CPUs")
	k.list = errors.New("a bug")
	_, err = AskPodResources(t.Context(), root, shared)
	require.ErrorContains(t, err, "a bug")
}
