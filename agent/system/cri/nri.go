package cri

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/nri/pkg/api"
	"github.com/containerd/nri/pkg/stub"
)

// registrationTimeout is the timeout for plug-in registration, during which the runtime sends the list of all
// containers.
const registrationTimeout = time.Minute

// errNoNRI means that the runtime does not offer the Node Resource Interface.
var errNoNRI = errors.New("NRI is disabled or unsupported in the container runtime")

// answerEvents keeps the plug-in registered until ctx ends.
func (r *Runtime) answerEvents(ctx context.Context) {
	var logged string
	reconnect(ctx, func() {
		err := r.plugIn(ctx, filepath.Join(r.root, nriSocket))
		if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			r.log.Info("the NRI plug-in is not registered", "reason", logged)
		}
	})
}

// plugIn registers the NRI plug-in and blocks until the runtime disconnects or ctx ends.
func (r *Runtime) plugIn(ctx context.Context, socket string) error {
	conn, err := (&net.Dialer{Timeout: requestTimeout}).DialContext(ctx, "unix", socket)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoNRI, err)
	}

	lost := make(chan struct{})
	// Index 99 makes this plug-in run last, so that it sees the other plug-ins' changes.
	p, err := stub.New(&plugin{r}, stub.WithPluginName("mooring"), stub.WithPluginIdx("99"), stub.WithConnection(conn),
		stub.WithOnClose(func() { close(lost) }), stub.WithLogger(nriLogger{r.log}))
	if err != nil {
		return errors.Join(fmt.Errorf("create the NRI plug-in: %w", err), conn.Close())
	}

	// Start ignores ctx after it has registered, so wait for it with a timeout.
	started := make(chan error, 1)
	go func() { started <- p.Start(context.WithoutCancel(ctx)) }()
	select {
	case err = <-started:
	case <-time.After(registrationTimeout):
		err = errors.New("timed out")
	case <-ctx.Done():
		err = ctx.Err()
	}

	if err != nil {
		return errors.Join(fmt.Errorf("register with the container runtime: %w", err), conn.Close())
	}

	r.setPluggedIn(true)
	defer r.setPluggedIn(false)
	r.log.Info("the NRI plug-in is registered")
	select {
	case <-lost:
		return errors.New("the container runtime closed the connection")
	case <-ctx.Done():
		p.Stop()
		return ctx.Err()
	}
}

func (r *Runtime) setPluggedIn(is bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pluggedIn = is
}

// plugin answers the runtime's events. It has no access to the stub on purpose: an unsolicited
// UpdateContainers can deadlock CRI-O, and containerd before 2.4.
type plugin struct{ *Runtime }

// CreateContainer applies the recorded cpuset to a new container, unless it already has one.
func (p *plugin) CreateContainer(
	_ context.Context, pod *api.PodSandbox, c *api.Container,
) (*api.ContainerAdjustment, []*api.ContainerUpdate, error) {
	name := Container{pod.GetUid(), c.GetName()}
	limits := c.GetLinux().GetResources()
	at := p.initialCpuset(name)
	if at.CPUs == "" || hasCpuset(limits) {
		return nil, nil, nil
	}

	restart := Restart{name, at, limits.GetMemory().GetLimit().GetValue(), allowsHugePages(limits)}
	if p.admit != nil && !p.admit(restart) {
		p.Keep(map[Container]Place{name: {}}, time.Now()) // or the next update would apply the cpuset
		return nil, nil, nil
	}

	a := &api.ContainerAdjustment{}
	a.SetLinuxCPUSetCPUs(at.CPUs)
	a.SetLinuxCPUSetMems(at.Mems)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pinnedAtCreation[name] = true
	return a, nil, nil
}

// UpdateContainer preserves a container's cpuset when another client changes its limits.
func (p *plugin) UpdateContainer(
	_ context.Context, pod *api.PodSandbox, c *api.Container, wanted *api.LinuxResources,
) ([]*api.ContainerUpdate, error) {
	at := p.Now(Container{pod.GetUid(), c.GetName()})
	if at.CPUs == "" || hasCpuset(wanted) {
		return nil, nil
	}
	u := &api.ContainerUpdate{}
	u.SetContainerId(c.GetId())
	u.SetLinuxCPUSetCPUs(at.CPUs)
	u.SetLinuxCPUSetMems(at.Mems)
	u.SetIgnoreFailure()
	return []*api.ContainerUpdate{u}, nil
}

func allowsHugePages(r *api.LinuxResources) bool {
	limits := r.GetHugepageLimits()
	return len(limits) == 0 || slices.ContainsFunc(limits, func(l *api.HugepageLimit) bool { return l.GetLimit() > 0 })
}

func hasCpuset(r *api.LinuxResources) bool {
	return r.GetCpu().GetCpus() != "" || r.GetCpu().GetMems() != ""
}

// nriLogger is an NRI logger that keeps only warnings and errors.
type nriLogger struct{ log *slog.Logger }

func (q nriLogger) Debugf(context.Context, string, ...any) {}
func (q nriLogger) Infof(context.Context, string, ...any)  {}
func (q nriLogger) Warnf(_ context.Context, format string, args ...any) {
	q.log.Warn("NRI plug-in error", "err", fmt.Sprintf(format, args...))
}
func (q nriLogger) Errorf(ctx context.Context, format string, args ...any) {
	q.Warnf(ctx, format, args...)
}
