package cri

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/adaptation"
	"github.com/containerd/nri/pkg/api"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"
)

const criService = "runtime.v1.RuntimeService"

var (
	orders = Container{"uid-1", "server"}
	place  = Place{CPUs: "0-3", Mems: "0"}
)

// begin runs a Runtime until the test ends.
func begin(t testing.TB, mode, root string) *Runtime {
	t.Helper()
	r := New(mode, "", root, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	t.Cleanup(func() { cancel(); require.NoError(t, <-done) })
	return r
}

func becomes(t testing.TB, r *Runtime, way string) {
	t.Helper()
	require.Eventually(t, func() bool { return r.Way() == way }, time.Minute, 5*time.Millisecond)
}

// host is the root of one, with a short path: those of sockets are bounded.
func host(t testing.TB, socket string) (root, path string) {
	t.Helper()
	root, err := os.MkdirTemp("", "cri")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(root)) })
	path = filepath.Join(root, socket)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	return root, path
}

// nri is the side of NRI that is in a container runtime.
type nri struct{ *adaptation.Adaptation }

func newNRI(t testing.TB, socket string) *nri {
	t.Helper()
	n := &nri{}
	a, err := adaptation.New("test", "1", func(ctx context.Context, do adaptation.SyncCB) error {
		_, err := do(ctx, nil, nil)
		return err
	}, func(_ context.Context, all []*api.ContainerUpdate) ([]*api.ContainerUpdate, error) {
		t.Errorf("the plug-in called UpdateContainers, which can deadlock the runtime: %v", all)
		return nil, nil
	}, adaptation.WithSocketPath(socket), adaptation.WithPluginPath(t.TempDir()), adaptation.WithPluginConfigPath(t.TempDir()))
	require.NoError(t, err)
	adaptation.SetPluginRequestTimeout(time.Minute) // the machine may be slow
	require.NoError(t, a.Start())
	n.Adaptation = a
	return n
}

// relay passes the one connection of a plug-in on, and ends it as the end of the runtime would,
// which keeps those of its plug-ins otherwise.
func relay(t *testing.T, from, to string) (end func()) {
	t.Helper()
	l, err := net.Listen("unix", from)
	require.NoError(t, err)
	ends := make(chan net.Conn, 2)
	go func() {
		in, err := l.Accept()
		if err != nil {
			return
		}

		out, err := net.Dial("unix", to)
		if err != nil {
			in.Close()
			return
		}

		ends <- in
		ends <- out
		go func() { _, _ = io.Copy(in, out) }() // until one is closed
		_, _ = io.Copy(out, in)
	}()
	return func() {
		l.Close()
		(<-ends).Close()
		(<-ends).Close()
	}
}

// create makes a container, and returns the CPUs and memory nodes that plug-ins give it.
func (n *nri) create(t testing.TB, c Container, r *api.LinuxResources) string {
	t.Helper()
	reply, err := n.CreateContainer(t.Context(), &api.CreateContainerRequest{
		Pod: &api.PodSandbox{Uid: c.PodUID}, Container: &api.Container{Id: "c1", Name: c.Name, Linux: &api.LinuxContainer{Resources: r}},
	})
	require.NoError(t, err)
	cpu := reply.GetAdjust().GetLinux().GetResources().GetCpu()
	return strings.TrimSpace(cpu.GetCpus() + " " + cpu.GetMems())
}

// asks waits until the plug-in is asked: its side of the connection knows a moment earlier that
// it is one.
func (n *nri) asks(t testing.TB, place string) {
	t.Helper()
	require.Eventually(t, func() bool { return n.create(t, orders, nil) == place }, time.Minute, time.Millisecond)
}

func TestContainerStartsPinned(t *testing.T) {
	root, socket := host(t, nriSocket)
	n := newNRI(t, socket+"1")
	end := relay(t, socket, socket+"1")
	o := serveCRI(t, root, criService)
	r := begin(t, Auto, root)
	becomes(t, r, NRI)
	now := time.Now()
	r.Keep(map[Container]Place{orders: place}, now)
	n.asks(t, "0-3 0")
	require.True(t, r.Born(orders))
	r.Noted(orders)
	require.False(t, r.Born(orders))
	require.Empty(t, n.create(t, Container{"uid-2", "server"}, nil), "nobody else is touched")
	require.Empty(t, n.create(t, Container{"uid-1", "sidecar"}, nil))
	require.Empty(t, n.create(t, orders, &api.LinuxResources{Cpu: &api.LinuxCPU{Cpus: "4-7"}}),
		"what the kubelet or another plug-in chose stays")

	t.Run("and stays there when its limits change", func(t *testing.T) {
		reply, err := n.UpdateContainer(t.Context(), &api.UpdateContainerRequest{
			Pod: &api.PodSandbox{Uid: orders.PodUID}, Container: &api.Container{Id: "c1", Name: orders.Name},
			LinuxResources: &api.LinuxResources{Memory: &api.LinuxMemory{Limit: api.Int64(1 << 30)}, Cpu: &api.LinuxCPU{}},
		})
		require.NoError(t, err)
		require.Len(t, reply.GetUpdate(), 1)
		got := reply.GetUpdate()[0].GetLinux().GetResources()
		require.Equal(t, "0-3 0", got.GetCpu().GetCpus()+" "+got.GetCpu().GetMems())
		require.EqualValues(t, 1<<30, got.GetMemory().GetLimit().GetValue())
	})
	t.Run("and where it is on its way when its memory moves", func(t *testing.T) {
		r.Keep(map[Container]Place{orders: {CPUs: "4-7", Mems: "0-1", Passing: true}}, now)
		defer r.Keep(map[Container]Place{orders: place}, now)
		reply, err := n.UpdateContainer(t.Context(), &api.UpdateContainerRequest{
			Pod:            &api.PodSandbox{Uid: orders.PodUID},
			Container:      &api.Container{Id: "c1", Name: orders.Name},
			LinuxResources: &api.LinuxResources{},
		})
		require.NoError(t, err)
		require.Len(t, reply.GetUpdate(), 1)
		got := reply.GetUpdate()[0].GetLinux().GetResources().GetCpu()
		require.Equal(t, "4-7 0-1", got.GetCpus()+" "+got.GetMems())
		require.Equal(t, "0-3 0", n.create(t, orders, nil), "one that is made anew has no memory yet")
	})
	t.Run("updates go through CRI and come back as events", func(t *testing.T) {
		events := make(chan *api.UpdateContainerResponse, 1)
		o.during = func(ctx context.Context) error {
			reply, err := n.UpdateContainer(ctx, &api.UpdateContainerRequest{
				Pod:            &api.PodSandbox{Uid: orders.PodUID},
				Container:      &api.Container{Id: "c1", Name: orders.Name},
				LinuxResources: &api.LinuxResources{},
			})
			events <- reply
			return err
		}
		require.NoError(t,
			r.Tell(t.Context(), "c1", Place{}, Limits{CPUQuotaMicros: 50_000, CPUPeriodMicros: 100_000, MemoryBytes: 1 << 30}))
		got := <-o.asked
		require.Equal(t, "c1", got.GetContainerId())
		require.EqualValues(t, 50_000, got.GetLinux().GetCpuQuota())
		require.EqualValues(t, 1<<30, got.GetLinux().GetMemoryLimitInBytes())
		require.Equal(t, "0-3", (<-events).GetUpdate()[0].GetLinux().GetResources().GetCpu().GetCpus())
	})
	t.Run("until it is given back, or gone for long", func(t *testing.T) {
		r.Keep(nil, now.Add(cpusetRetention))
		require.NotEmpty(t, n.create(t, orders, nil))
		r.Keep(nil, now.Add(cpusetRetention+1))
		require.Empty(t, n.create(t, orders, nil))
		r.Keep(map[Container]Place{orders: place}, now)
		r.Keep(map[Container]Place{orders: {}}, now)
		require.Empty(t, n.create(t, orders, nil))
	})
	t.Run("a runtime that is restarted is told again", func(t *testing.T) {
		end()
		becomes(t, r, CRI)
		o.server.Stop()
		require.ErrorIs(t, r.Tell(t.Context(), "c1", place, Limits{}), ErrAway)
		again := newNRI(t, socket+"2")
		defer relay(t, socket, socket+"2")()
		becomes(t, r, NRI)
		r.Keep(map[Container]Place{orders: place}, time.Now())
		again.asks(t, "0-3 0")
	})
}

// slowLog and slowRuntime have something done while somebody waits for them.
type (
	slowLog     func()
	slowRuntime func()
)

func (s slowLog) Write(b []byte) (int, error) {
	s()
	return len(b), nil
}

func (slowRuntime) spec(context.Context, string) (*Spec, error) { return nil, errNoSpec }

func (s slowRuntime) update(context.Context, string, Place, Limits) error {
	s()
	return nil
}

// TestTheRuntimeIsAnsweredWhileOthersAreWaitedFor asks the plug-in at each moment at which the agent
// waits for somebody else.
func TestTheRuntimeIsAnsweredWhileOthersAreWaitedFor(t *testing.T) {
	var r *Runtime
	asked := 0
	ask := func() {
		asked++
		if !r.mu.TryLock() {
			t.Fatal("whoever asks would wait, too")
		}
		r.mu.Unlock()
		a, _, err := (&plugin{Runtime: r}).CreateContainer(t.Context(), &api.PodSandbox{Uid: orders.PodUID},
			&api.Container{Name: orders.Name})
		require.NoError(t, err)
		require.Equal(t, place.CPUs, a.GetLinux().GetResources().GetCpu().GetCpus())
	}
	r = New(Off, "", t.TempDir(), slog.New(slog.NewTextHandler(slowLog(ask), nil)))
	r.Keep(map[Container]Place{orders: place}, time.Now())
	r.setConnection(slowRuntime(ask), "by hand")
	require.Equal(t, 1, asked, "for the log")
	require.NoError(t, r.Tell(t.Context(), "c1", place, Limits{}))
	require.Equal(t, 2, asked, "for the runtime")
}

// old is the CRI side of a runtime.
type old struct {
	runtime.UnimplementedRuntimeServiceServer
	asked  chan *runtime.UpdateContainerResourcesRequest
	err    error
	server *grpc.Server
	// during runs before an update is answered.
	during func(context.Context) error
}

func (o *old) Version(context.Context, *runtime.VersionRequest) (*runtime.VersionResponse, error) {
	return &runtime.VersionResponse{RuntimeName: "containerd", RuntimeVersion: "v1.3.0"}, nil
}

func (o *old) UpdateContainerResources(
	ctx context.Context, r *runtime.UpdateContainerResourcesRequest,
) (*runtime.UpdateContainerResourcesResponse, error) {
	o.asked <- r
	if o.during != nil {
		return &runtime.UpdateContainerResourcesResponse{}, o.during(ctx)
	}
	return &runtime.UpdateContainerResourcesResponse{}, o.err
}

func TestAnOlderRuntimeIsToldByCRI(t *testing.T) {
	for _, version := range []string{"v1", "v1alpha2"} {
		t.Run(version, func(t *testing.T) { olderIsTold(t, "runtime."+version+".RuntimeService") })
	}
}

// serveCRI serves CRI under a service name at containerd's socket below root.
func serveCRI(t testing.TB, root, service string) *old {
	t.Helper()
	socket := filepath.Join(root, containerdSocket)
	require.NoError(t, os.MkdirAll(filepath.Dir(socket), 0o755))
	l, err := net.Listen("unix", socket)
	require.NoError(t, err)
	o := &old{asked: make(chan *runtime.UpdateContainerResourcesRequest, 2), server: grpc.NewServer()}
	desc := runtime.RuntimeService_ServiceDesc
	desc.ServiceName = service
	o.server.RegisterService(&desc, o)
	go func() { _ = o.server.Serve(l) }() // until Stop
	t.Cleanup(o.server.Stop)
	return o
}

func TestNoModeSendsUpdatesThroughNRI(t *testing.T) {
	for mode, way := range map[string]string{Auto: NRI, NRI: NRI, CRI: CRI} {
		t.Run(mode, func(t *testing.T) {
			root, socket := host(t, nriSocket)
			newNRI(t, socket) // fails the test at an update
			o := serveCRI(t, root, criService)
			r := begin(t, mode, root)
			becomes(t, r, way)
			require.NoError(t, r.Tell(t.Context(), "c1", place, Limits{}))
			require.Len(t, o.asked, 1)
		})
	}
}

func TestThePluginAnswersEventsWithoutACRISocket(t *testing.T) {
	root, socket := host(t, nriSocket)
	n := newNRI(t, socket)
	r := begin(t, Auto, root)
	r.Keep(map[Container]Place{orders: place}, time.Now())
	n.asks(t, "0-3 0")
	require.Eventually(t, func() bool { how, _ := r.How(); return strings.Contains(how, "--runtime-socket") }, time.Minute,
		time.Millisecond)
	require.Equal(t, Off, r.Way())
	require.NoError(t, r.Tell(t.Context(), "c1", place, Limits{}))
}

func olderIsTold(t *testing.T, service string) {
	root, _ := host(t, containerdSocket)
	o := serveCRI(t, root, service)
	r := begin(t, Auto, root)
	becomes(t, r, CRI)
	how, _ := r.How()
	require.Contains(t, how, "containerd v1.3.0 receives updates through CRI; without the NRI plug-in")
	require.NoError(t, r.Tell(t.Context(), "c1", place, Limits{MemoryBytes: 5}))
	got := <-o.asked
	require.Equal(t, "c1 0-3 0", got.GetContainerId()+" "+got.GetLinux().GetCpusetCpus()+" "+got.GetLinux().GetCpusetMems())
	require.EqualValues(t, 5, got.GetLinux().GetMemoryLimitInBytes())
	require.NoError(t, New(Auto, "", root, slog.New(slog.DiscardHandler)).Once(t.Context(), "c2", place, Limits{}))
	require.Equal(t, "c2", (<-o.asked).GetContainerId())
	o.err = errors.New("no such container")
	require.ErrorContains(t, r.Tell(t.Context(), "c1", place, Limits{}), `update container c1 through CRI (CPUs "0-3", memory nodes "0")`)
}

func TestWithoutARuntimeNothingIsTold(t *testing.T) {
	root, _ := host(t, "none/none")
	for mode, says := range map[string]string{
		Auto: "no CRI socket found at /run/k3s/containerd/containerd.sock, ",
		NRI:  "no CRI socket found",
		Off:  "switched off",
	} {
		r := begin(t, mode, root)
		require.Eventually(t, func() bool { how, _ := r.How(); return how != notConnectedYet }, 10*time.Second, time.Millisecond)
		how, ok := r.How()
		require.False(t, ok)
		require.Equal(t, Off, r.Way())
		require.Contains(t, how, says)
		require.NoError(t, r.Tell(t.Context(), "c1", place, Limits{}))
		require.NoError(t, r.Once(t.Context(), "c1", place, Limits{}))
	}
}

func TestTheSocketOfTheRuntimeIsFound(t *testing.T) {
	const (
		k3s    = "run/k3s/containerd/containerd.sock"
		isulad = "run/isulad.sock"
		own    = "run/own/containerd.sock"
	)
	for name, c := range map[string]struct {
		there       []string
		asked, want string
	}{
		"of k3s, beside that of Docker":  {[]string{containerdSocket, k3s}, "", k3s},
		"of iSulad":                      {[]string{isulad}, "", isulad},
		"of one that is named":           {[]string{containerdSocket, own}, "/run/own/containerd.sock", own},
		"by way of a link of the host's": {[]string{own}, "/var/run/own/containerd.sock", own},
		"not another than that":          {[]string{containerdSocket}, "/run/own/containerd.sock", ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for _, s := range c.there {
				require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, s)), 0o755))
				require.NoError(t, os.WriteFile(filepath.Join(root, s), nil, 0o600))
			}

			got, err := New(CRI, c.asked, root, slog.New(slog.DiscardHandler)).socket(t.Context())
			if c.want == "" {
				require.ErrorIs(t, err, errNoRuntime)
				return
			}

			require.NoError(t, err)
			require.Equal(t, filepath.Join(root, c.want), got)
		})
	}
}
