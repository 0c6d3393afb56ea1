//go:build containerd

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
)

const (
	// isolatedEnv is set in the test process that runs in its own namespaces. It names the cgroup parent.
	isolatedEnv = "MOORING_TEST_CGROUP"
	testImage   = "mooring.test/pause:1"
	// hangAfter is how long a CRI call may take before the runtime counts as deadlocked.
	hangAfter = 2 * time.Minute
)

const containerdConfig = `version = 2
root = "/run/data"
state = "/run/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "` + testImage + `"
  disable_apparmor = true
  disable_hugetlb_controller = true
  restrict_oom_score_adj = true
  cni = {bin_dir = "/run/cni", conf_dir = "/run/cni/net.d"}
  containerd = {snapshotter = "native"}
[plugins."io.containerd.nri.v1.nri"]
  disable = false
  plugin_path = "/run/nri/plugins"
  plugin_config_path = "/run/nri/conf.d"
  plugin_registration_timeout = "1m"
  plugin_request_timeout = "1m"
`

// TestPinningOnContainerd17 pins a container continuously while others start and stop. With updates
// through NRI, this containerd deadlocks. "make runtime-test" puts it, runc and pause in PATH.
func TestPinningOnContainerd17(t *testing.T) {
	if os.Getenv(isolatedEnv) == "" {
		runIsolated(t)
		return
	}
	node := startContainerd(t)
	agent := cri.New(cri.Auto, "", "/", slog.New(slog.DiscardHandler))
	go func() { _ = agent.Run(t.Context()) }() // it returns no error
	require.Eventually(t, func() bool { return agent.Way() == cri.NRI }, hangAfter, 10*time.Millisecond)
	how, _ := agent.How()
	require.Regexp(t, `^containerd v?1\.7\.`, how)

	// The list of all CPUs differs from its first element, unless the machine has only one.
	all := node.cpus(t, node.start(t, "unpinned"))
	first := cri.Place{CPUs: strings.FieldsFunc(all, func(r rune) bool { return r == '-' || r == ',' })[0], Mems: "0"}
	database := node.start(t, "database")
	agent.Keep(map[cri.Container]cri.Place{{PodUID: "pod", Name: "database"}: first, {PodUID: "pod", Name: "restarting"}: first},
		time.Now())

	pinning, stop := context.WithCancel(t.Context())
	defer stop()
	pins := make(chan int, 1)
	go func() {
		n := 0
		for ; pinning.Err() == nil; n++ {
			place := cri.Place{CPUs: []string{first.CPUs, all}[n%2], Mems: "0"}
			// An update that only exceeds the agent's timeout is a slow machine. A deadlock also stops the loop below.
			began := time.Now()
			if err := agent.Tell(t.Context(), database, place, cri.Limits{}); err != nil && time.Since(began) < 9*time.Second {
				assert.NoError(t, err)
				break
			}
		}
		pins <- n
	}()
	const restarts = 30
	for range restarts {
		id := node.start(t, "restarting")
		require.Equal(t, first.CPUs, node.cpus(t, id), "the plug-in pins a container before it starts")
		node.remove(t, id)
	}
	stop()
	n := <-pins
	t.Logf("%d pins during %d restarts", n, restarts)
	require.Greater(t, n, 1)

	require.NoError(t, agent.Tell(t.Context(), database, cri.Place{CPUs: all, Mems: "0"}, cri.Limits{}))
	require.Equal(t, all, node.cpus(t, database))
	// An update without CPUs comes back as an NRI event, and the plug-in adds the pin to it.
	require.NoError(t, agent.Tell(t.Context(), database, cri.Place{}, cri.Limits{MemoryBytes: 128 << 20}))
	require.Equal(t, first.CPUs, node.cpus(t, database))
	require.Equal(t, "134217728", node.control(t, database, "memory", "memory.limit_in_bytes", "memory.max"))
}

// runIsolated runs the test again in new mount, network and PID namespaces. When it exits, the kernel
// kills containerd and every container, even after a deadlock.
func runIsolated(t *testing.T) {
	parent := fmt.Sprintf("mooring-runtime-test-%d", os.Getpid())
	t.Cleanup(func() {
		for _, pattern := range []string{"/sys/fs/cgroup/*/" + parent, "/sys/fs/cgroup/" + parent} {
			for _, below := range []string{"/*", ""} {
				dirs, _ := filepath.Glob(pattern + below) // the pattern is valid
				for _, dir := range dirs {
					if info, err := os.Stat(dir); err == nil && info.IsDir() {
						assert.Eventually(t, func() bool { return os.Remove(dir) == nil }, time.Minute, 10*time.Millisecond, dir)
					}
				}
			}
		}
	})
	cmd := exec.Command("unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
		"sh", "-c", `mount -t tmpfs run /run && "$@"; exit`, "sh", os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), isolatedEnv+"="+parent)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	require.NoError(t, err)
}

// criNode is a containerd with one pod.
type criNode struct {
	runtime.RuntimeServiceClient
	pod    string
	config *runtime.PodSandboxConfig
}

func startContainerd(t *testing.T) *criNode {
	require.NoError(t, os.WriteFile("/run/containerd.toml", []byte(containerdConfig), 0o600))
	log, err := os.Create("/run/containerd.log")
	require.NoError(t, err)
	daemon := exec.Command("containerd", "--config", "/run/containerd.toml", "--log-level", "warn")
	daemon.Stdout = log
	daemon.Stderr = log
	require.NoError(t, daemon.Start())
	t.Cleanup(func() {
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("containerd's log:\n%s", bytes.TrimSpace(text[max(0, len(text)-4000):]))
		}
	})
	conn, err := grpc.NewClient("unix:/run/containerd/containerd.sock", grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	n := &criNode{RuntimeServiceClient: runtime.NewRuntimeServiceClient(conn), config: &runtime.PodSandboxConfig{
		Metadata: &runtime.PodSandboxMetadata{Name: "pod", Namespace: "test", Uid: "pod"},
		Linux: &runtime.LinuxPodSandboxConfig{
			CgroupParent: "/" + os.Getenv(isolatedEnv),
			SecurityContext: &runtime.LinuxSandboxSecurityContext{
				NamespaceOptions: &runtime.NamespaceOption{Network: runtime.NamespaceMode_NODE},
			},
		},
	}}
	require.Eventually(t, func() bool {
		_, err := n.Version(t.Context(), &runtime.VersionRequest{})
		return err == nil
	}, hangAfter, 50*time.Millisecond)
	importPause(t)
	require.Eventually(t, func() bool {
		status, err := runtime.NewImageServiceClient(conn).ImageStatus(t.Context(),
			&runtime.ImageStatusRequest{Image: &runtime.ImageSpec{Image: testImage}})
		return err == nil && status.GetImage() != nil
	}, hangAfter, 50*time.Millisecond)
	n.pod = call(t, n.RunPodSandbox, &runtime.RunPodSandboxRequest{Config: n.config}).GetPodSandboxId()
	return n
}

func importPause(t *testing.T) {
	pause, err := exec.LookPath("pause")
	require.NoError(t, err)
	layer, err := oci.UncompressedLayer([]oci.Entry{{Name: "pause", Mode: 0o755, Source: pause}})
	require.NoError(t, err)
	image, err := oci.Image(goruntime.GOARCH, v1.Config{Entrypoint: []string{"/pause"}}, layer)
	require.NoError(t, err)
	index, err := oci.Index(image)
	require.NoError(t, err)
	require.NoError(t, oci.WriteArchive("/run/pause.tar", map[string]v1.ImageIndex{testImage: index}))
	out, err := exec.Command("ctr", "--namespace", "k8s.io", "images", "import", "--snapshotter", "native",
		"/run/pause.tar").CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// call makes a CRI call that must succeed within hangAfter.
func call[Request, Response any](
	t *testing.T, method func(context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
) Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	response, err := method(ctx, request)
	require.NoError(t, err, "%T", request)
	return response
}

func (n *criNode) start(t *testing.T, name string) (id string) {
	id = call(t, n.CreateContainer,
		&runtime.CreateContainerRequest{PodSandboxId: n.pod, SandboxConfig: n.config, Config: &runtime.ContainerConfig{
			Metadata: &runtime.ContainerMetadata{Name: name}, Image: &runtime.ImageSpec{Image: testImage},
			Linux: &runtime.LinuxContainerConfig{
				Resources: &runtime.LinuxContainerResources{MemoryLimitInBytes: 64 << 20},
				SecurityContext: &runtime.LinuxContainerSecurityContext{
					NamespaceOptions: n.config.GetLinux().GetSecurityContext().GetNamespaceOptions(),
				},
			},
		}}).GetContainerId()
	call(t, n.StartContainer, &runtime.StartContainerRequest{ContainerId: id})
	return id
}

func (n *criNode) remove(t *testing.T, id string) {
	call(t, n.StopContainer, &runtime.StopContainerRequest{ContainerId: id})
	call(t, n.RemoveContainer, &runtime.RemoveContainerRequest{ContainerId: id})
}

func (n *criNode) cpus(t *testing.T, id string) string {
	return n.control(t, id, "cpuset", "cpuset.cpus", "cpuset.cpus.effective")
}

// control reads a container's control file, which has one name in cgroup v1 and another in v2.
func (n *criNode) control(t *testing.T, id, controller, v1Name, v2Name string) string {
	dir := filepath.Join(n.config.GetLinux().GetCgroupParent(), id)
	text, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", controller, dir, v1Name))
	if os.IsNotExist(err) {
		text, err = os.ReadFile(filepath.Join("/sys/fs/cgroup", dir, v2Name))
	}
	require.NoError(t, err)
	return strings.TrimSpace(string(text))
}
