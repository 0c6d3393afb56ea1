package resize

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// startPoll is how often a pod is checked for a new container while its server is down.
const startPoll = 50 * time.Millisecond

// startWithin is how long a limit that the kubelet was asked for awaits its container. It allows for an image pull.
const startWithin = 5 * time.Minute

// StartSize is a request to grow a container in which no server runs.
type StartSize struct {
	// From has the limits in the pod's spec, To the new ones, and Pod those of all containers together.
	From, To, Pod cgroup.Size
	// PodCPURequest is in millicores, or 0 to keep the weight of the pod.
	PodCPURequest int64
}

// startSizer raises limits without a discovered server, which may need them to start at all.
type startSizer struct {
	host      *host.Host
	snapshots *snapshot.Store
	kubelet   *kubelet.Monitor
	writer    *writer.Writer
	capacity  *admission.Ledger
	sizes     *sizeStore
	log       *slog.Logger
	pods      func() []discovery.Running
	// requested has the memory limits that the kubelet has yet to give to starting containers. The node lock guards it.
	requested []savedSize
}

// SetStartSize prepares the container with an instance ID for larger limits. If the agent writes the limits, it saves
// them. Otherwise it raises the pod's cgroup: the kubelet starts the next container with the new limits, but resizes
// the pod's cgroup only together with a running one (computePodResizeAction in pkg/kubelet/kuberuntime).
func (st *startSizer) SetStartSize(ctx context.Context, id string, want StartSize, o Options) (*writer.Outcome, error) {
	out, err := st.prepare(ctx, id, want, o)
	if err == nil && !o.DryRun {
		st.raiseStarted(ctx, st.snapshots.Latest()) // the server may already be loading its data
	}
	return out, err
}

func (st *startSizer) prepare(ctx context.Context, id string, want StartSize, o Options) (*writer.Outcome, error) {
	snap := st.snapshots.Latest()
	limitsWriter := st.kubelet.LimitsWriter()
	switch {
	case st.pods == nil || o.PodUID == "" || strings.Count(id, "/") != 2:
		return nil, reject.Invalid(fmt.Errorf("resize %q: only a container of a pod can be resized without a server", id))
	case snap == nil || limitsWriter == "":
		return nil, reject.Later(fmt.Errorf("resize %q: the agent is still starting", id))
	}

	tx := st.writer.LockInstance(id)
	defer tx.Unlock()
	if tx.Closed() {
		return nil, reject.ErrClosing
	}

	ctx, err := reject.IfCanceled(ctx)
	if err = cmp.Or(err, snapshot.Require("resize", snap)); err != nil {
		return nil, err
	}

	in := state.InstanceStatus{
		Instance:  state.Instance{ID: id, Source: "kubernetes", PodUID: o.PodUID, Container: path.Base(id)},
		Resources: state.Resources{CPUMillicores: value(want.From.CPUMillicores), MemoryLimitBytes: value(want.From.MemoryBytes)},
	}
	out := &writer.Outcome{Instance: id}
	if s := st.sizes.of(&in.Instance); s != nil {
		out.Resources = state.Resources{CPUMillicores: value(s.CPUMillicores), MemoryLimitBytes: value(s.MemoryBytes)}
	}

	growth := admission.GrowthOptions{AboveRed: o.AboveRed, GivesBack: o.GivesBack}
	if err := st.capacity.CheckStart(snap, in, want.To, growth); err != nil || o.DryRun {
		return out, err
	}
	if limitsWriter == kubelet.WriterAgent || o.BypassKubelet {
		if err := st.sizes.record(&in.Instance, cgroup.Stat{}, want.To, o); err != nil {
			return nil, err
		}
		if s := st.sizes.of(&in.Instance); s != nil {
			s.WasCPU = in.Resources.CPUMillicores
			s.WasMemory = in.Resources.MemoryLimitBytes
			s.raised = 0
		}
		return out, st.sizes.save()
	}

	if want.To.MemoryBytes != nil {
		st.requested = slices.DeleteFunc(st.requested, func(s savedSize) bool { return s.is(&in.Instance) })
		if !o.GivesBack {
			st.requested = append(st.requested,
				savedSize{PodUID: o.PodUID, Container: in.Container, MemoryBytes: want.To.MemoryBytes, Seen: time.Now()})
		}
	}

	pod, at := st.findPod(o.PodUID)
	if at == nil || pod.Namespace+"/"+pod.Name != path.Dir(id) {
		return nil, reject.Later(fmt.Errorf("resize %q: the pod has no cgroup yet", id))
	}

	err = st.raise(ctx, tx, id, at, want.Pod)
	if err == nil && want.PodCPURequest > 0 {
		err = st.apply(ctx, tx, id, at, func(cgroup.Stat) ([]change.FileChange, error) {
			return at.PlanPodWeight(want.PodCPURequest)
		})
	}
	if limit := value(want.To.MemoryBytes); err == nil && o.GivesBack && limit == in.Resources.MemoryLimitBytes {
		err = st.withdraw(ctx, tx, id, st.findContainer(pod, at, in.Container), limit)
	}
	return out, err
}

// withdraw returns a container, which may be nil, to the memory limit of its spec. The kubelet does not know of a
// limit that it never granted. Memory that is in use stays until the container ends.
func (st *startSizer) withdraw(ctx context.Context, tx *writer.Tx, id string, g *cgroup.Group, limit int64) error {
	if g == nil {
		return nil
	}
	return st.apply(ctx, tx, id, g, func(has cgroup.Stat) ([]change.FileChange, error) {
		if has.MemoryLimitBytes <= limit || has.MemoryUsageBytes >= limit {
			return nil, nil
		}
		return g.PlanResize(has, cgroup.Size{MemoryBytes: &limit})
	})
}

// open returns the cgroup at a path, or nil. The kubelet uses the same path in all hierarchies.
func (st *startSizer) open(path string) *cgroup.Group {
	g, _ := st.host.Cgroups().Open(pathsOf(path))
	return g
}

func pathsOf(path string) map[string]string {
	return map[string]string{"": path, "cpu": path, "memory": path}
}

// findPod returns a pod and its cgroup, which is nil if it does not exist.
func (st *startSizer) findPod(uid string) (discovery.Running, *cgroup.Group) {
	for _, pod := range st.pods() {
		if pod.UID != uid {
			continue
		}
		for _, path := range pod.Cgroups() {
			if g := st.open(path); g != nil {
				return pod, g
			}
		}
	}
	return discovery.Running{}, nil
}

// raise sets those limits of a cgroup that are lower than wanted.
func (st *startSizer) raise(ctx context.Context, tx *writer.Tx, id string, g *cgroup.Group, want cgroup.Size) error {
	return st.apply(ctx, tx, id, g, func(has cgroup.Stat) ([]change.FileChange, error) {
		if has.CPUMillicores == 0 || value(want.CPUMillicores) <= has.CPUMillicores {
			want.CPUMillicores = nil
		}
		if has.MemoryLimitBytes == 0 || value(want.MemoryBytes) < has.MemoryLimitBytes+pageSize {
			want.MemoryBytes = nil
		}
		return g.PlanResize(has, want)
	})
}

func (st *startSizer) apply(
	ctx context.Context, tx *writer.Tx, id string, g *cgroup.Group, plan func(cgroup.Stat) ([]change.FileChange, error),
) error {
	has, err := g.Stat()
	if err != nil {
		return reject.Unopened(err)
	}

	files, err := plan(has)
	if err != nil {
		return reject.Refused(err)
	}
	if len(files) > 0 {
		at := state.Cgroup{Version: st.host.Cgroups().Version(), ID: g.ID(), Path: g.Path(), Paths: pathsOf(g.Path())}
		_, err = tx.Apply(ctx, "resize", &state.InstanceStatus{Instance: state.Instance{ID: id, Cgroup: at}}, files, false)
	}
	return err
}

// awaitStarts gives new containers their memory limit, until the next snapshot. A server that has outgrown its
// pod's spec would be killed before discovery finds it, or before the kubelet's next sync of the pod.
func (st *startSizer) awaitStarts(ctx context.Context, snap *state.Snapshot) {
	for st.pods != nil && st.snapshots.Latest() == snap && st.raiseStarted(ctx, snap) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(startPoll):
		}
	}
}

// awaited returns the sizes for starting containers. The caller holds the node lock.
func (st *startSizer) awaited() (all []*savedSize) {
	for i := range st.sizes.all {
		if s := &st.sizes.all[i]; st.sizes.enforces(s) {
			all = append(all, s)
		}
	}

	// The kubelet starts each later container with the limit that it has granted.
	st.requested = slices.DeleteFunc(st.requested, func(s savedSize) bool {
		return s.raised != 0 || time.Since(s.Seen) > startWithin
	})
	for i := range st.requested {
		all = append(all, &st.requested[i])
	}
	return all
}

// raiseStarted checks the grown containers without a server once, and reports whether there are any.
func (st *startSizer) raiseStarted(ctx context.Context, snap *state.Snapshot) (waiting bool) {
	tx := st.writer.Lock()
	var all []savedSize
	for _, s := range st.awaited() {
		all = append(all, *s)
	}

	tx.Unlock()
	for _, s := range all {
		in := s.find(snap)
		enforced := in != nil && in.Err == "" && s.CgroupID != 0
		if s.PodUID == "" || value(s.MemoryBytes) <= s.WasMemory || enforced {
			continue
		}

		pod, at := st.findPod(s.PodUID)
		if at == nil {
			continue
		}

		waiting = true
		if g := st.findContainer(pod, at, s.Container); g != nil && g.ID() != s.raised && g.ID() != s.CgroupID {
			in := &state.Instance{ID: path.Join(pod.Namespace, pod.Name, s.Container), PodUID: pod.UID, Container: s.Container}
			if err := st.raiseContainer(context.WithoutCancel(ctx), in, g); err != nil {
				st.log.Warn("cannot raise the memory limit of a starting container", "component", "agent", "instance",
					in.ID, "err", err)
			}
		}
	}
	return waiting
}

// findContainer returns the cgroup of a pod's running container, or nil.
func (st *startSizer) findContainer(pod discovery.Running, at *cgroup.Group, name string) *cgroup.Group {
	entries, _ := os.ReadDir(st.host.Cgroups().Dir("memory", at.Path())) // the pod may just have ended
	for _, e := range slices.DeleteFunc(entries, func(e os.DirEntry) bool { return !e.IsDir() }) {
		scope := path.Join(at.Path(), e.Name())
		if g := cmp.Or(st.open(scope+"/container"), st.open(scope)); g != nil { // crun uses a subgroup
			if pids, _ := g.Procs(); len(pids) > 0 && pod.Container(scope, pids[0]) == name {
				return g
			}
		}
	}
	return nil
}

func (st *startSizer) raiseContainer(ctx context.Context, in *state.Instance, g *cgroup.Group) error {
	tx := st.writer.LockInstance(in.ID)
	defer tx.Unlock()
	all := st.awaited()
	i := slices.IndexFunc(all, func(s *savedSize) bool { return s.is(in) })
	if i < 0 || tx.Closed() {
		return nil
	}
	s := all[i]
	s.raised = g.ID()
	s.Seen = time.Now()
	return st.raise(ctx, tx, in.ID, g, cgroup.Size{MemoryBytes: s.MemoryBytes, Parents: true})
}
