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

	"github.com/mooring-dev/mooring/agent/cgroup"
	"github.com/mooring-dev/mooring/agent/internal/capacity"
	"github.com/mooring-dev/mooring/agent/internal/host"
	"github.com/mooring-dev/mooring/agent/internal/kubelet"
	"github.com/mooring-dev/mooring/agent/internal/reject"
	"github.com/mooring-dev/mooring/agent/internal/snapshot"
	"github.com/mooring-dev/mooring/agent/internal/writer"
	"github.com/mooring-dev/mooring/agent/pods"
	"github.com/mooring-dev/mooring/agent/state"
)

// startPoll is how often a pod is checked for a new container while its server is down.
const startPoll = 50 * time.Millisecond

// StartSize is a request to grow a container in which no server runs.
type StartSize struct {
	// From has the limits in the pod's spec, To the new ones, and Pod those of all containers together.
	From, To, Pod cgroup.Size
}

// startSizer raises limits without a discovered server, which may need them to start at all.
type startSizer struct {
	host      *host.Host
	snapshots *snapshot.Store
	kubelet   *kubelet.Monitor
	writer    *writer.Writer
	capacity  *capacity.Ledger
	sizes     *sizeStore
	log       *slog.Logger
	pods      func() []pods.Running
}

// SetStartSize prepares the container with an instance ID for larger limits. If the agent writes the limits, it saves
// them. Otherwise it raises the pod's cgroup: the kubelet starts the next container with the new limits, but resizes
// the pod's cgroup only together with a running one (computePodResizeAction in pkg/kubelet/kuberuntime).
func (st *startSizer) SetStartSize(ctx context.Context, id string, want StartSize, o Options) (*writer.Outcome, error) {
	snap, limitsWriter := st.snapshots.Latest(), st.kubelet.LimitsWriter()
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
	growth := capacity.GrowthOptions{AboveRed: o.AboveRed, GivesBack: o.GivesBack}
	if err := st.capacity.CheckStart(snap, in, want.To, growth); err != nil || o.DryRun {
		return out, err
	}
	if limitsWriter == kubelet.WriterAgent {
		if err := st.sizes.record(&in.Instance, cgroup.Stat{}, want.To, o.AboveRed); err != nil {
			return nil, err
		}
		if s := st.sizes.of(&in.Instance); s != nil {
			s.WasCPU, s.WasMemory, s.raised = in.Resources.CPUMillicores, in.Resources.MemoryLimitBytes, 0
		}
		return out, st.sizes.save()
	}
	pod, at := st.findPod(o.PodUID)
	if at == nil || pod.Namespace+"/"+pod.Name != path.Dir(id) {
		return nil, reject.Later(fmt.Errorf("resize %q: the pod has no cgroup yet", id))
	}
	return out, st.raise(ctx, tx, id, at, want.Pod)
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
func (st *startSizer) findPod(uid string) (pods.Running, *cgroup.Group) {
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
	return pods.Running{}, nil
}

// raise sets those limits of a cgroup that are lower than wanted.
func (st *startSizer) raise(ctx context.Context, tx *writer.Tx, id string, g *cgroup.Group, want cgroup.Size) error {
	has, err := g.Stat()
	if err != nil {
		return reject.Unopened(err)
	}
	if has.CPUMillicores == 0 || value(want.CPUMillicores) <= has.CPUMillicores {
		want.CPUMillicores = nil
	}
	if has.MemoryLimitBytes == 0 || value(want.MemoryBytes) < has.MemoryLimitBytes+pageSize {
		want.MemoryBytes = nil
	}
	files, err := g.PlanResize(has, want)
	if err != nil {
		return reject.Refused(err)
	}
	if len(files) > 0 {
		at := state.Cgroup{Version: st.host.Cgroups().Version(), ID: g.ID(), Path: g.Path(), Paths: pathsOf(g.Path())}
		_, err = tx.Apply(ctx, "resize", &state.InstanceStatus{Instance: state.Instance{ID: id, Cgroup: at}}, files, false)
	}
	return err
}

// awaitStarts gives new containers their saved memory limit, until the next snapshot. A server that has outgrown its
// pod's spec would be killed before discovery finds it.
func (st *startSizer) awaitStarts(ctx context.Context, snap *state.Snapshot) {
	for st.kubelet.LimitsWriter() == kubelet.WriterAgent && st.pods != nil && st.snapshots.Latest() == snap &&
		st.raiseStarted(ctx, snap) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(startPoll):
		}
	}
}

// raiseStarted checks the grown containers without a server once, and reports whether there are any.
func (st *startSizer) raiseStarted(ctx context.Context, snap *state.Snapshot) (waiting bool) {
	tx := st.writer.Lock()
	all := slices.Clone(st.sizes.all)
	tx.Unlock()
	for _, s := range all {
		if in := s.find(snap); s.PodUID == "" || value(s.MemoryBytes) <= s.WasMemory || in != nil && in.Err == "" {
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
func (st *startSizer) findContainer(pod pods.Running, at *cgroup.Group, name string) *cgroup.Group {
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
	s := st.sizes.of(in)
	if s == nil || tx.Closed() {
		return nil
	}
	s.raised, s.Seen = g.ID(), time.Now()
	return st.raise(ctx, tx, in.ID, g, cgroup.Size{MemoryBytes: s.MemoryBytes, Parents: true})
}
