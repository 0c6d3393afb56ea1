package kubelet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	api "k8s.io/kubelet/pkg/apis/podresources/v1"
)

// This file is a client of the kubelet's pod resources API (KEP 606 and 2043). It lists the
// CPUs and memory nodes that the kubelet has assigned exclusively to containers. Mooring never changes
// those assignments.

const (
	// socket is relative to the kubelet's root directory.
	socket = "pod-resources/kubelet.sock"
	// requestTimeout is the timeout for querying the kubelet, including retries.
	requestTimeout = 2 * time.Second
	// The pause before a rejected request is repeated doubles from firstPause to longestPause.
	firstPause   = 10 * time.Millisecond
	longestPause = 100 * time.Millisecond
	// maxReplyBytes is the maximum response size, which is enough for any node.
	maxReplyBytes = 16 << 20
)

// ErrNoPodResources means that the node has no usable pod resources API.
var ErrNoPodResources = errors.New("the kubelet's pod resources API is not available")

// ErrNoAnswer means that the kubelet has the API, but its assignments are unknown for now.
var ErrNoAnswer = errors.New("the kubelet did not answer")

// PodResources describes the kubelet's exclusive assignments.
type PodResources struct {
	// Owners contains the pods with exclusive CPUs or assigned memory nodes, as "namespace/name".
	Owners map[string]bool
	// Taken lists the exclusively assigned CPUs. Allocatable lists the CPUs that can be assigned, and is
	// empty unless the CPU manager policy is static.
	Taken, Allocatable []int64
}

// AskPodResources queries the kubelet whose root directory is dir, for up to two seconds. shared must report whether
// a CPU list is the shared pool, because older kubelets list that pool for containers without exclusive
// CPUs (kubernetes/kubernetes#100211).
func AskPodResources(ctx context.Context, dir string, shared func(cpus []int64) bool) (*PodResources, error) {
	path := filepath.Join(dir, socket)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoPodResources
	}

	conn, err := grpc.NewClient("unix:"+path,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxReplyBytes)),
		grpc.WithUnaryInterceptor(retryWhileBusy))
	if err != nil {
		return nil, fmt.Errorf("reach the kubelet: %w", err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c := api.NewPodResourcesListerClient(conn)
	pods, err := c.List(ctx, &api.ListPodResourcesRequest{})
	switch status.Code(err) {
	case codes.Unavailable: // a stale socket
		return nil, fmt.Errorf("%w: %w", ErrNoPodResources, err)
	case codes.Unimplemented: // before Kubernetes 1.20, only v1alpha1 exists, which lists only devices
		return nil, fmt.Errorf("%w: %w", ErrNoPodResources, err)
	}

	if err != nil {
		return nil, fmt.Errorf("list pod resources: %w: %w", ErrNoAnswer, err)
	}

	g := &PodResources{Owners: map[string]bool{}}
	for _, p := range pods.GetPodResources() {
		cpus := p.GetCpuIds()
		memory := len(p.GetMemory())
		for _, container := range p.GetContainers() {
			if ids := container.GetCpuIds(); !shared(ids) {
				cpus = append(cpus, ids...)
			}
			memory += len(container.GetMemory())
		}
		if len(cpus)+memory > 0 {
			g.Owners[p.GetNamespace()+"/"+p.GetName()] = true
			g.Taken = append(g.Taken, cpus...)
		}
	}

	all, err := c.GetAllocatableResources(ctx, &api.AllocatableResourcesRequest{})
	if err != nil && status.Code(err) != codes.Unimplemented && status.Code(err) != codes.Unknown {
		return nil, fmt.Errorf("get allocatable resources: %w: %w", ErrNoAnswer, err)
	}

	g.Allocatable = all.GetCpuIds() // empty for older kubelets
	return g, nil
}

// retryWhileBusy repeats a request that the kubelet's rate limit rejects. From Kubernetes 1.27, all clients together get
// 100 requests a second, with a burst of 10 (pkg/kubelet/apis/podresources/constants.go).
func retryWhileBusy(
	ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, send grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := send(ctx, method, request, reply, conn, options...)
		if status.Code(err) != codes.ResourceExhausted {
			return err
		}

		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause):
		}
	}
}
