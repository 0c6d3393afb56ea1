package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Options say what to bring up.
type Options struct {
	// Cache must stay open until Down.
	Cache *Cache
	// Dir is an empty folder for this run, on the cache folder's file system.
	Dir     string
	Build   Build
	Profile node.Profile
	// Memory is the guest's, such as "4G".
	Memory string
	// CPUs is how many processors it has, half of them on each of its two NUMA nodes.
	CPUs int
	// Limit ends the virtual machine.
	Limit time.Duration
	// Say is told of each step, and must be safe for concurrent use.
	Say func(format string, args ...any)
}

// Phase is one step of coming up.
type Phase struct {
	Name string
	// Took is the time the step took itself; Done is when it was over, since Up began.
	Took, Done time.Duration
}

// Cluster is a running Kubernetes.
type Cluster struct {
	Options
	Control *apiserver.Server
	// Node looks at the node from outside, past the API server.
	Node *node.Client
	// Machine is the vmtest of the first node, which ends with the guest.
	Machine *rig.Process
	// Config and Client speak to the API server as cluster-admin, Typed for what
	// is no object: logs, and the subresources of pods.
	Config *rest.Config
	Client client.Client
	Typed  kubernetes.Interface

	proxyConfig string
	clients     *overlay
	begun       time.Time
	mu          sync.Mutex
	phases      []Phase
	others      []*rig.Process
	cancel      context.CancelCauseFunc
	watching    sync.WaitGroup
	guests      []*guest
	halted      chan struct{}
}

// Up brings a cluster up, until the node is Ready. The context returned ends
// with ctx, and with a cause as soon as something of the cluster breaks. Down
// must be called even after an error.
func Up(ctx context.Context, o Options) (*Cluster, context.Context, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	c := &Cluster{
		Options: o, begun: time.Now(), cancel: cancel,
		Node: node.NewClient(node.Address), halted: make(chan struct{}),
	}
	if err := c.prepare(); err != nil {
		return c, ctx, err
	}

	err := together(ctx, cancel,
		func(ctx context.Context) error { return c.startControlPlane(ctx, c.track()) },
		func(ctx context.Context) error { return c.startNodes(ctx, c.track()) },
	)
	if err != nil {
		return c, ctx, err
	}
	return c, ctx, c.nodeReady(ctx)
}

// together runs the functions at the same time. The first error ends the
// others and is the one returned.
func together(ctx context.Context, cancel context.CancelCauseFunc, functions ...func(context.Context) error) error {
	var wait sync.WaitGroup
	for _, f := range functions {
		wait.Go(func() {
			if err := f(ctx); err != nil {
				cancel(err)
			}
		})
	}
	wait.Wait()
	return context.Cause(ctx)
}

// prepare makes the network, the keys and the clients: all that takes no time.
func (c *Cluster) prepare() error {
	note := c.track()
	if err := c.Cache.require(c.Profile); err != nil {
		return err
	}
	if err := makeNetwork(c.Profile.Members()); err != nil {
		return err
	}
	for _, d := range []string{"control", "build"} {
		if err := os.MkdirAll(filepath.Join(c.Dir, d), 0o755); err != nil {
			return fmt.Errorf("make folder of the run: %w", err)
		}
	}
	err := c.newControlPlane()
	if err != nil {
		return err
	}
	b := c.builder()

	c.clients, err = b.overlay("clients")
	if err != nil {
		return err
	}

	note("network and keys")
	return nil
}

// Kubeconfig is the file by which kubectl is cluster-admin, within the network
// namespace.
func (c *Cluster) Kubeconfig() string { return c.Control.Kubeconfig }

func (c *Cluster) builder() *builder {
	return &builder{
		cache: c.Cache, profile: c.Profile, build: c.Build,
		dir: filepath.Join(c.Dir, "build"), cli: CLIDir(c.Dir),
	}
}

// track returns a function that records phases, each from the end of the one before.
func (c *Cluster) track() func(string) {
	last := time.Now()
	return func(name string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		now := time.Now()
		c.phases = append(c.phases, Phase{name, now.Sub(last), now.Sub(c.begun)})
		c.Say("%s: %.1f s", name, now.Sub(last).Seconds())
		last = now
	}
}

// Phases are the steps so far, in the order in which they ended.
func (c *Cluster) Phases() []Phase {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]Phase(nil), c.phases...)
}

func (c *Cluster) copyProgram(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return fmt.Errorf("copy to the guest's folder: %w", err)
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o755)
	if err != nil {
		return fmt.Errorf("copy to the guest's folder: %w", err)
	}

	_, err = io.Copy(out, in)
	if err := errors.Join(err, out.Close()); err != nil {
		return fmt.Errorf("copy to the guest's folder: %w", err)
	}
	return nil
}

// silence is how long the node may give no answer before the run is over. vmtest
// is quicker to say that the whole guest hangs, for it can also say where.
const (
	silence = 3 * time.Minute
	hang    = 2 * time.Minute
)

// watch asks the node for a sign of life each second.
func (c *Cluster) watch(ctx context.Context) {
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.halted:
			return
		case <-time.After(time.Second):
		}

		one, stop := context.WithTimeout(ctx, attemptTimeout)
		_, err := c.Node.Status(one)
		stop()
		if err == nil {
			last = time.Now()
		} else if time.Since(last) > silence {
			c.cancel(fmt.Errorf("the node gave no sign of life for %v: %w", silence, err))
			return
		}
	}
}

// scheme is what the client can encode without being told more.
func scheme() (*runtime.Scheme, error) {
	s := runtime.NewScheme()
	err := clientscheme.AddToScheme(s)
	return s, err
}

// Down ends everything and returns what went wrong at the end: among it, what
// the guest's kernel complained of during the whole run.
func (c *Cluster) Down() error {
	var errs []error
	close(c.halted)
	for _, g := range c.guests {
		errs = append(errs, g.halt())
	}

	c.mu.Lock()
	others := c.others
	c.mu.Unlock()
	for _, p := range others {
		errs = append(errs, p.Kill())
	}
	if c.Control != nil {
		errs = append(errs, c.Control.Kill())
	}

	c.cancel(errors.New("the cluster is down"))
	c.watching.Wait()
	if c.clients != nil {
		errs = append(errs, c.clients.unmount())
	}
	return errors.Join(errs...)
}

// ResidentMemory is the memory in bytes of the virtual machine and of the
// control plane.
func (c *Cluster) ResidentMemory() (machine, control int64) {
	for _, p := range c.Control.Processes {
		control += p.Memory()
	}
	return c.Machine.Memory(), control
}
