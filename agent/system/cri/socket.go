package cri

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// Socket paths on the host. They avoid /var/run, an absolute symlink that would resolve outside the
// mounted host root.
const (
	nriSocket        = "/run/nri/nri.sock"
	containerdSocket = "/run/containerd/containerd.sock"
	dockershimSocket = "/run/dockershim.sock"
	criDockerdSocket = "/run/cri-dockerd.sock"
	dockerSocket     = "/run/docker.sock"
)

// sockets lists the CRI sockets in order of preference. K3s, RKE2, k0s and MicroK8s bundle their own containerd.
// On their nodes, the default socket may belong to another program, such as Docker. cri-dockerd is last, because
// systemd starts it at the first connection.
var sockets = []string{
	"/run/k3s/containerd/containerd.sock", "/run/k0s/containerd.sock", "/var/snap/microk8s/common/run/containerd.sock",
	containerdSocket, "/run/crio/crio.sock", "/run/isulad.sock", dockershimSocket, criDockerdSocket,
}

var errNoRuntime = errors.New("no CRI socket found")

// socket returns the first CRI socket that exists. If Docker has one too, it returns the first that runs pods: Docker's
// own containerd can serve CRI, and the socket of a shim can be left over from a migration.
func (r *Runtime) socket(ctx context.Context) (string, error) {
	var found []string
	for _, s := range r.sockets {
		if _, err := os.Stat(filepath.Join(r.root, s)); err == nil {
			found = append(found, s)
		} else if !errors.Is(err, fs.ErrNotExist) && len(found) == 0 {
			return "", fmt.Errorf("find the container runtime: %w", err)
		}
	}
	if len(found) == 0 {
		return "", fmt.Errorf("%w at %s: specify its path with --runtime-socket", errNoRuntime, strings.Join(r.sockets, ", "))
	}

	ambiguous := len(found) > 1 && (slices.Contains(found, dockershimSocket) || slices.Contains(found, criDockerdSocket))
	for _, s := range found {
		if path := filepath.Join(r.root, s); !ambiguous || runsPods(ctx, path) {
			return path, nil
		}
	}

	return "", fmt.Errorf("none of %s reports a running pod: specify the kubelet's CRI socket with --runtime-socket",
		strings.Join(found, ", "))
}

func runsPods(ctx context.Context, socket string) bool {
	c, conn, err := dial(socket)
	if err != nil {
		return false
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ready := &runtime.PodSandboxFilter{State: &runtime.PodSandboxStateValue{State: runtime.PodSandboxState_SANDBOX_READY}}
	reply, err := c.ListPodSandbox(ctx, &runtime.ListPodSandboxRequest{Filter: ready})
	return err == nil && len(reply.GetItems()) > 0
}

// identify returns the backend for the runtime at a socket, and a description of the connection.
func (r *Runtime) identify(ctx context.Context, c client, socket string) (backend, string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	v, err := c.Version(ctx, &runtime.VersionRequest{})
	if err != nil {
		return nil, "", fmt.Errorf("query the runtime version: %w", err)
	}

	how := v.GetRuntimeName() + " " + v.GetRuntimeVersion() + " receives updates through "
	if v.GetRuntimeName() != "docker" {
		return c, how + "CRI", nil
	}

	d := dockerClient{c, filepath.Base(socket) == filepath.Base(dockershimSocket), filepath.Join(r.root, dockerSocket)}
	// Without the Engine API, an update could lack the memory limit, and Docker would restore the previous one.
	err = d.call(ctx, "GET", "/version", nil, &struct{}{})
	if d.dockershim {
		return d, how + "its Engine API", err
	}
	return d, how + "cri-dockerd", err
}
