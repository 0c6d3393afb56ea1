package cri

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// Modes of a Runtime.
const (
	// Auto sends updates through CRI, and also answers events as a plug-in if the runtime has NRI.
	Auto = "auto"
	// NRI is the same as Auto. Updates never go through the Node Resource Interface.
	NRI = "nri"
	// CRI sends updates through the Container Runtime Interface, and registers no plug-in.
	CRI = "cri"
	// Off disables updates to the runtime.
	Off = "off"
)

// Modes returns the modes that New accepts.
func Modes() []string { return []string{Auto, NRI, CRI, Off} }

const (
	// requestTimeout is the timeout of one request to the runtime.
	requestTimeout = 10 * time.Second
	// cpusetRetention is how long the cpuset of a stopped container is kept. The kubelet's restart backoff is
	// up to five minutes.
	cpusetRetention = 15 * time.Minute
)

// Container identifies a container in a pod, across restarts.
type Container struct{ PodUID, Name string }

// Place is a container's cpuset, in the kernel's list format. Empty lists leave the cpuset unchanged.
type Place struct {
	CPUs, Mems string
	// Passing marks a temporary cpuset, for example during memory migration. It is kept across updates
	// but is not used for a restarted container.
	Passing bool
}

// Limits contains a container's current limits. They are sent with each cpuset update, because the
// runtime rewrites them too. 0 keeps the runtime's recorded value. Unlimited is -1 for the quota and
// math.MaxInt64 for memory.
type Limits struct {
	CPUQuotaMicros, CPUPeriodMicros, CPUShares, MemoryBytes int64
	// MemorySwapBytes limits memory and swap together, and is -1 for any amount of swap. With 0, a runtime that
	// gets MemoryBytes allows no swap.
	MemorySwapBytes int64
	// MemoryHighBytes is memory.high on cgroup v2.
	MemoryHighBytes int64
}

// Runtime is the container runtime of a node. Use New, then Run. Its methods are safe for
// concurrent use.
type Runtime struct {
	mode, root string
	sockets    []string // paths on the host
	log        *slog.Logger
	admit      func(Restart) bool

	mu      sync.Mutex
	cpusets map[Container]cpusetRecord
	// pinnedAtCreation contains the containers that the NRI plug-in pinned at creation, until Noted is called.
	pinnedAtCreation map[Container]bool
	updater          backend
	// wasConnected is true if the runtime has ever been connected.
	wasConnected bool
	// description describes the connection, or why there is none.
	description string
	// pluggedIn is true while the NRI plug-in is registered.
	pluggedIn bool
}

// cpusetRecord contains a container's cpuset for restarts, its current cpuset, and when it was last seen.
type cpusetRecord struct {
	initial, now Place
	seen         time.Time
}

// backend changes and reads the runtime's record of containers.
type backend interface {
	update(ctx context.Context, id string, p Place, l Limits) error
	spec(ctx context.Context, id string) (*Spec, error)
}

// New returns a Runtime for the host file system mounted at root, without connecting. socket is the host
// path of the CRI socket. If it is empty, the known paths are searched.
func New(mode, socket, root string, log *slog.Logger) *Runtime {
	all := sockets
	if socket != "" {
		if below, ok := strings.CutPrefix(socket, "/var/run/"); ok {
			socket = "/run/" + below
		}
		all = []string{socket}
	}

	return &Runtime{
		mode:             mode,
		root:             root,
		sockets:          all,
		log:              log.With("component", "cri"),
		cpusets:          map[Container]cpusetRecord{},
		pinnedAtCreation: map[Container]bool{},
		description:      notConnectedYet,
	}
}

// Keep records the cpusets of the running containers, for use on updates and restarts. An entry expires
// after 15 minutes without a refresh. A Place without CPUs removes the entry immediately.
func (r *Runtime) Keep(all map[Container]Place, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, p := range all {
		if p.CPUs == "" {
			delete(r.cpusets, c)
			delete(r.pinnedAtCreation, c)
			continue
		}
		begins := p
		if p.Passing {
			begins = r.cpusets[c].initial
		}
		r.cpusets[c] = cpusetRecord{begins, p, now}
	}

	for c, p := range r.cpusets {
		if now.Sub(p.seen) > cpusetRetention {
			delete(r.cpusets, c)
			delete(r.pinnedAtCreation, c)
		}
	}
}

// Now returns the cpuset that Keep last recorded for a container, or the zero Place.
func (r *Runtime) Now(c Container) Place {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cpusets[c].now
}

// Restart describes a container that is about to be created with the cpuset of its predecessor.
type Restart struct {
	Container Container
	Place     Place
	// MemoryBytes is the memory limit, or 0.
	MemoryBytes int64
	// HugePages is false only if the container's limits forbid huge pages.
	HugePages bool
}

// AdmitRestarts makes the NRI plug-in pin a new container only if admit returns true. admit must not block. Call
// AdmitRestarts before Run.
func (r *Runtime) AdmitRestarts(admit func(Restart) bool) { r.admit = admit }

func (r *Runtime) initialCpuset(c Container) Place {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cpusets[c].initial
}

// Born reports whether the NRI plug-in pinned the container at creation and Noted has not been called
// since.
func (r *Runtime) Born(c Container) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pinnedAtCreation[c]
}

// Noted clears the Born flag. Call it after recording the pin.
func (r *Runtime) Noted(c Container) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pinnedAtCreation, c)
}

// How describes the connection to the runtime, and reports whether updates can be sent.
func (r *Runtime) How() (string, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.pinsAtCreation():
		return r.description + "; the NRI plug-in pins restarted containers before they start", r.updater != nil
	case r.updater != nil:
		return r.description + "; without the NRI plug-in, restarted containers are pinned shortly after they start", true
	}
	return r.description, false
}

// Way returns Off if no updates can be sent, NRI if the agent is also a plug-in, and CRI otherwise.
func (r *Runtime) Way() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.updater == nil:
		return Off
	case r.pinsAtCreation():
		return NRI
	}
	return CRI
}

// pinsAtCreation reports whether the NRI plug-in sees the pods, which it does not with Docker. The caller holds mu.
func (r *Runtime) pinsAtCreation() bool {
	_, docker := r.updater.(dockerClient)
	return r.pluggedIn && !docker
}

func (r *Runtime) setConnection(t backend, how string) {
	r.mu.Lock()
	changed := r.description != how
	r.updater = t
	r.description = how
	r.wasConnected = r.wasConnected || t != nil
	r.mu.Unlock()
	if changed { // log outside the lock, so that a slow log cannot block NRI events
		r.log.Info("container runtime", "how", how)
	}
}

// Tell sends a container's applied cpuset and limits to the runtime, so that later runtime updates
// preserve them. It blocks for up to ten seconds. It does nothing if updates are off or no runtime was
// ever reachable, and returns ErrAway if the runtime is temporarily disconnected.
func (r *Runtime) Tell(ctx context.Context, id string, p Place, l Limits) error {
	r.mu.Lock()
	t := r.updater
	away := r.mode != Off && (r.wasConnected || r.description == notConnectedYet)
	r.mu.Unlock()
	if t == nil && away {
		return ErrAway
	}
	if t == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// The runtime reports this update to the plug-in before it answers, so mu must not be held here.
	switch err := t.update(ctx, id, p, l); {
	case status.Code(err) == codes.Unavailable:
		return fmt.Errorf("%w: %w", ErrAway, err)
	case err != nil:
		return fmt.Errorf("update container %s through CRI (CPUs %q, memory nodes %q): %w", id[:min(12, len(id))], p.CPUs, p.Mems, err)
	}
	return nil
}

// Once is like Tell, but opens its own CRI connection, for processes that do not call Run. It does
// nothing if there is no runtime or the mode is Off.
func (r *Runtime) Once(ctx context.Context, id string, p Place, l Limits) error {
	if r.mode == Off {
		return nil
	}

	socket, err := r.socket(ctx)
	if errors.Is(err, errNoRuntime) {
		return nil
	}
	if err != nil {
		return err
	}

	c, conn, err := dial(socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	b, _, err := r.identify(ctx, c, socket)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return b.update(ctx, id, p, l)
}

// Run stays connected until ctx ends. The CRI client and the NRI plug-in reconnect independently.
func (r *Runtime) Run(ctx context.Context) error {
	if r.mode == Off {
		r.setConnection(nil, "switched off by --runtime=off")
		<-ctx.Done()
		return nil
	}

	var plugin sync.WaitGroup
	if r.mode != CRI {
		plugin.Go(func() { r.answerEvents(ctx) })
	}

	reconnect(ctx, func() { r.setConnection(nil, "cannot send updates to the container runtime: "+r.client(ctx).Error()) })
	plugin.Wait()
	return nil
}

// reconnect calls connect, which blocks while it is connected, with backoff until ctx ends.
func reconnect(ctx context.Context, connect func()) {
	const (
		first = time.Second
		last  = time.Minute
	)
	for wait := first; ctx.Err() == nil; wait = min(2*wait, last) {
		begun := time.Now()
		connect()
		if time.Since(begun) > last {
			wait = first // reset the backoff after a stable connection
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// ErrAway means that the runtime is disconnected, or that the first connection attempt has not finished.
var ErrAway = errors.New("the container runtime is not connected")

const notConnectedYet = "not connected yet"

func dial(socket string) (client, *grpc.ClientConn, error) {
	conn, err := grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUnaryInterceptor(retryV1alpha2))
	if err != nil {
		return client{}, nil, fmt.Errorf("connect to the container runtime: %w", err)
	}
	return client{runtime.NewRuntimeServiceClient(conn)}, conn, nil
}

// retryV1alpha2 retries an unimplemented call with CRI v1alpha2, for containerd up to 1.5 and CRI-O up to
// 1.19. The messages used here are identical in both versions.
func retryV1alpha2(
	ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, o ...grpc.CallOption,
) error {
	err := invoke(ctx, method, req, reply, conn, o...)
	if status.Code(err) != codes.Unimplemented {
		return err
	}
	older := invoke(ctx, strings.Replace(method, "/runtime.v1.", "/runtime.v1alpha2.", 1), req, reply, conn, o...)
	if status.Code(older) == codes.Unimplemented {
		return err
	}
	return older
}

// client connects through CRI and blocks until a health check fails or ctx ends.
func (r *Runtime) client(ctx context.Context) error {
	socket, err := r.socket(ctx)
	if err != nil {
		return err
	}

	c, conn, err := dial(socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	for {
		b, how, err := r.identify(ctx, c, socket)
		if err != nil {
			return err
		}

		r.setConnection(b, how)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Minute):
		}
		// The socket of a shim is missing while it restarts.
		if better, err := r.socket(ctx); err == nil && better != socket {
			return errors.New("the pods belong to another runtime")
		}
	}
}

type client struct{ runtime.RuntimeServiceClient }

func (c client) update(ctx context.Context, id string, p Place, l Limits) error {
	var unified map[string]string
	if l.MemoryHighBytes > 0 {
		unified = map[string]string{"memory.high": strconv.FormatInt(l.MemoryHighBytes, 10)}
	}

	_, err := c.UpdateContainerResources(ctx,
		&runtime.UpdateContainerResourcesRequest{ContainerId: id, Linux: &runtime.LinuxContainerResources{
			CpusetCpus:             p.CPUs,
			CpusetMems:             p.Mems,
			CpuQuota:               l.CPUQuotaMicros,
			CpuPeriod:              l.CPUPeriodMicros,
			CpuShares:              l.CPUShares,
			MemoryLimitInBytes:     l.MemoryBytes,
			MemorySwapLimitInBytes: l.MemorySwapBytes,
			Unified:                unified,
		}})
	return err
}
