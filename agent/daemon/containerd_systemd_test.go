//go:build systemd

package daemon

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	criapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const (
	// databaseEnv makes the test binary act as the database.
	databaseEnv = "MOORING_TEST_DATABASE"
	sleepImage  = "mooring.test/sleep:1"
	podMemory   = 128 << 20
	filledBytes = 160 << 20
	slowMachine = 2 * time.Minute
)

const containerdConfig = `version = 2
root = "/run/containerd-data"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "` + sleepImage + `"
  disable_apparmor = true
  restrict_oom_score_adj = true
  containerd.snapshotter = "native"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = {SystemdCgroup = true}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.crun]
  runtime_type = "io.containerd.runc.v2"
  options = {SystemdCgroup = true, BinaryName = "crun"}
`

// actAsDatabase listens on a port, and allocates more than podMemory at SIGUSR1.
func actAsDatabase(t *testing.T) {
	fill := make(chan os.Signal, 1)
	signal.Notify(fill, syscall.SIGUSR1)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	go useDevice()
	<-fill
	_, err = syscall.Mmap(-1, 0, filledBytes, syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE|syscall.MAP_POPULATE)
	require.NoError(t, err)
	<-fill
}

// useDevice keeps opening a device while the file "watch" exists, and creates the file "denied" if that fails.
func useDevice() {
	for {
		if syscall.Access("watch", 0) != nil {
			time.Sleep(100 * time.Millisecond)
		} else if err := os.WriteFile(os.DevNull, nil, 0); err != nil {
			_ = os.WriteFile("denied", nil, 0o600)
		}
		time.Sleep(time.Millisecond)
	}
}

func mustRun(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(t, err, "%s %q: %s", program, args, out)
	return strings.TrimSpace(string(out))
}

// reloadSystemd returns after systemd has rewritten the cgroups, which it does before it answers the next request.
func reloadSystemd(t *testing.T) {
	mustRun(t, "systemctl", "daemon-reload")
	mustRun(t, "systemctl", "show", "--property=Version")
}

// startContainerd runs containerd as a service, with an image that only sleeps.
func startContainerd(t *testing.T) criapi.RuntimeServiceClient {
	fakenode.Write(t, "/run/containerd.toml", containerdConfig)
	mustRun(t, "systemd-run", "--unit=test-containerd", "--service-type=notify", "--property=Delegate=yes",
		"--property=KillMode=process", "containerd", "--config=/run/containerd.toml")
	conn, err := grpc.NewClient("unix:/run/containerd/containerd.sock", grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close()) })

	files := map[string][]byte{}
	for _, file := range append(strings.Fields(mustRun(t, "ldd", "/usr/bin/sleep")), "/usr/bin/sleep") {
		if filepath.IsAbs(file) {
			files[file[1:]], err = os.ReadFile(file)
			require.NoError(t, err)
		}
	}
	layer := tarOf(t, files)
	fakenode.Write(t, "/run/image.tar", string(tarOf(t, map[string][]byte{
		"layer.tar":     layer,
		"manifest.json": fmt.Appendf(nil, `[{"Config":"config.json","RepoTags":[%q],"Layers":["layer.tar"]}]`, sleepImage),
		"config.json": fmt.Appendf(nil, `{"architecture":%q,"os":"linux","config":{"Entrypoint":["/usr/bin/sleep","inf"]},`+
			`"rootfs":{"type":"layers","diff_ids":["sha256:%x"]}}`, runtime.GOARCH, sha256.Sum256(layer)),
	})))
	mustRun(t, "ctr", "--namespace=k8s.io", "images", "import", "--snapshotter=native", "/run/image.tar")
	require.Eventually(t, func() bool {
		request := &criapi.ImageStatusRequest{Image: &criapi.ImageSpec{Image: sleepImage}}
		status, err := criapi.NewImageServiceClient(conn).ImageStatus(t.Context(), request)
		return err == nil && status.GetImage() != nil
	}, slowMachine, 100*time.Millisecond)
	return criapi.NewRuntimeServiceClient(conn)
}

func tarOf(t *testing.T, files map[string][]byte) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(files[name]))}))
		_, err := w.Write(files[name])
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return b.Bytes()
}

// systemdPod is a Guaranteed pod with half a CPU and podMemory. It is also the API server's list of pods.
type systemdPod struct {
	uid, containerID string
	slice, scope     string
	v1               bool
}

// startPod creates the pod's slice and its containers as a kubelet does. handler is "runc" or "crun".
func startPod(t *testing.T, cri criapi.RuntimeServiceClient, handler, testName string) *systemdPod {
	_, err := os.Stat("/sys/fs/cgroup/memory")
	p := &systemdPod{uid: handler, slice: "kubepods-pod" + handler + ".slice", v1: err == nil}
	memory := "MemoryMax"
	weight := []string{"CPUWeight", "t", "20"}
	if p.v1 {
		memory = "MemoryLimit"
		weight = []string{"CPUShares", "t", "512"}
	}
	mustRun(t, "busctl", slices.Concat([]string{
		"call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager",
		"StartTransientUnit", "ssa(sv)a(sa(sv))", p.slice, "replace", "3",
		memory, "t", strconv.Itoa(podMemory), "CPUQuotaPerSecUSec", "t", "500000",
	}, weight, []string{"0"})...)

	namespaces := &criapi.NamespaceOption{Network: criapi.NamespaceMode_NODE, Pid: criapi.NamespaceMode_CONTAINER}
	config := &criapi.PodSandboxConfig{
		Metadata: &criapi.PodSandboxMetadata{Name: handler, Namespace: "test", Uid: p.uid},
		Linux: &criapi.LinuxPodSandboxConfig{
			CgroupParent:    "/kubepods.slice/" + p.slice,
			SecurityContext: &criapi.LinuxSandboxSecurityContext{NamespaceOptions: namespaces},
		},
	}
	sandbox, err := cri.RunPodSandbox(t.Context(), &criapi.RunPodSandboxRequest{Config: config, RuntimeHandler: handler})
	require.NoError(t, err)
	t.Cleanup(func() {
		request := &criapi.StopPodSandboxRequest{PodSandboxId: sandbox.GetPodSandboxId()}
		_, err := cri.StopPodSandbox(context.Background(), request, grpc.WaitForReady(true))
		require.NoError(t, err)
	})
	self, err := os.Executable()
	require.NoError(t, err)
	container, err := cri.CreateContainer(t.Context(), &criapi.CreateContainerRequest{
		PodSandboxId: sandbox.GetPodSandboxId(), SandboxConfig: config,
		Config: &criapi.ContainerConfig{
			Metadata: &criapi.ContainerMetadata{Name: "db"}, Image: &criapi.ImageSpec{Image: sleepImage},
			Command: []string{"/usr/bin/env", databaseEnv + "=1", "/postgres", "-test.run=^" + testName + "$"}, WorkingDir: "/data",
			Mounts: []*criapi.Mount{
				{HostPath: self, ContainerPath: "/postgres"}, {HostPath: "/usr/bin/env", ContainerPath: "/usr/bin/env"},
				{HostPath: t.TempDir(), ContainerPath: "/data"},
			},
			Linux: &criapi.LinuxContainerConfig{
				Resources: &criapi.LinuxContainerResources{
					MemoryLimitInBytes: podMemory,
					CpuQuota:           50_000,
					CpuPeriod:          100_000,
					CpuShares:          512,
				},
				SecurityContext: &criapi.LinuxContainerSecurityContext{NamespaceOptions: namespaces},
			},
		},
	})
	require.NoError(t, err)
	p.containerID = container.GetContainerId()
	p.scope = "cri-containerd-" + p.containerID + ".scope"
	_, err = cri.StartContainer(t.Context(), &criapi.StartContainerRequest{ContainerId: p.containerID})
	require.NoError(t, err)
	return p
}

// recordedMemory returns the limits that systemd has on record for the slice and, if it has one, the scope.
func (p *systemdPod) recordedMemory(t *testing.T) []string {
	values := strings.Fields(mustRun(t, "systemctl", "show", "--value", "--property=MemoryMax,MemoryLimit", p.slice, p.scope))
	return slices.DeleteFunc(values, func(v string) bool { return v == "infinity" })
}

func (p *systemdPod) List(context.Context, metav1.ListOptions) (*corev1.PodList, error) {
	return &corev1.PodList{Items: []corev1.Pod{{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "test", Name: "db", UID: types.UID(p.uid), Labels: map[string]string{"app.kubernetes.io/name": "postgresql"},
		},
		Spec: corev1.PodSpec{NodeName: "n1"},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{
			Name:        "db",
			ContainerID: "containerd://" + p.containerID,
			State:       corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
		}}},
	}}}, nil
}

func (*systemdPod) Watch(context.Context, metav1.ListOptions) (watch.Interface, error) {
	return watch.NewFake(), nil
}

func (*systemdPod) IsWatchListSemanticsUnSupported() bool { return true }
