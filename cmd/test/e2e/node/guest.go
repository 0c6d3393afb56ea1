package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Ready is the line Run prints once the kubelet serves.
const Ready = "node: kubelet serves"

// Names of the node's services.
const (
	Containerd = "containerd"
	Docker     = "docker"
	Kubelet    = "kubelet"
)

// guest is the node while it lives.
type guest struct {
	profile     Profile
	member      Member
	credentials string
	mu          sync.Mutex
	steps       []Step
	services    map[string]*service
	ended       chan error
	halt        chan struct{}
}

// Run makes this machine a node and returns when the host says so, which is no
// error, or when one of the node's services ends by itself. credentials is the
// folder with ca.crt and the kubeconfig files. It must run as root in a guest.
func Run(ctx context.Context, profile Profile, member Member, credentials string) error {
	if os.Getenv("VMTEST") != "1" {
		return errors.New("this turns a machine into a node: it runs in the guest that e2e starts and nowhere else")
	}
	if err := os.Setenv("PATH", filepath.Join(StateDir, "bin")+":"+os.Getenv("PATH")); err != nil {
		return fmt.Errorf("set PATH: %w", err)
	}

	g := &guest{
		profile: profile, member: member, credentials: credentials,
		ended: make(chan error, 4), halt: make(chan struct{}, 1),
	}
	g.services = map[string]*service{
		Containerd: newService(Containerd, g.ended, listens("unix", "/run/containerd/containerd.sock")),
		Docker:     newService(Docker, g.ended, listens("unix", "/run/docker.sock")),
		Kubelet:    newService(Kubelet, g.ended, healthy("http://127.0.0.1:10248/healthz")),
	}
	defer g.stopServices()
	for _, step := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"kernel settings", func(context.Context) error { return writeAll(profile.KernelSettings) }},
		{"network", g.network},
		{"server", g.serve},
		{"mounts", g.mounts},
		{"volumes", g.volumes},
		{"configuration", g.configure},
		{"kube-proxy", g.startProxy},
		{profile.RuntimeService(), g.startRuntime},
		{Kubelet, g.startKubelet},
	} {
		if err := step.do(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		g.done(step.name)
	}

	fmt.Println(Ready)
	select {
	case err := <-g.ended:
		return err
	case <-g.halt:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// done notes that a step is over.
func (g *guest) done(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.steps = append(g.steps, Step{name, boottime()})
	fmt.Printf("node: %6.1fs %s\n", boottime().Seconds(), name)
}

// boottime reads the clock that goes on in a suspended machine.
func boottime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

func (g *guest) startRuntime(context.Context) error {
	if err := g.services[Containerd].start(); err != nil || !g.profile.Docker {
		return err
	}
	return g.services[Docker].start()
}

func (g *guest) startKubelet(context.Context) error { return g.services[Kubelet].start() }

// listens says whether somebody accepts connections.
func listens(network, address string) func() bool {
	return func() bool {
		c, err := net.DialTimeout(network, address, time.Second)
		if err != nil {
			return false
		}
		c.Close()
		return true
	}
}

// healthy says whether a page answers with 200.
func healthy(address string) func() bool {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Second}
	return func() bool {
		r, err := client.Get(address)
		if err != nil {
			return false
		}
		r.Body.Close()
		return r.StatusCode == http.StatusOK
	}
}

func (g *guest) stopServices() {
	for _, name := range []string{Kubelet, Docker, Containerd} {
		if err := g.services[name].stop(); err != nil {
			fmt.Println("node:", err)
		}
	}
}
