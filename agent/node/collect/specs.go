package collect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cri"
)

const (
	// specInterval is how often a spec is read while the kernel's values stay the same.
	specInterval = time.Minute
	// confirmDrift is how long a difference must last. A resize reaches the kernel and the runtime at different times.
	confirmDrift = 5 * time.Second
	// specRetry is the delay after the runtime has failed to answer.
	specRetry = 15 * time.Second
	// forgetSpec is how long the spec of a container is kept after its last use.
	forgetSpec = 5 * time.Minute
)

// SpecSource reads OCI specs. cri.Runtime implements it.
type SpecSource interface {
	Spec(ctx context.Context, containerID string) (*cri.Spec, error)
}

// Faults reports the active faults. fault.Manager implements it.
type Faults interface {
	ActiveOn(instance string) (uid string, ok bool)
}

// Specs caches the OCI specs of database containers and compares them with the kernel. Only Refresh blocks, so a
// runtime that hangs delays neither discovery nor the tick. It is safe for concurrent use.
type Specs struct {
	host    *host.Host
	runtime SpecSource
	faults  Faults

	mu sync.Mutex
	// containers is indexed by container ID.
	containers map[string]containerSpec
}

type containerSpec struct {
	// spec is the last one that was read, and status the last confirmed comparison. Both are nil if unknown.
	spec   *cri.Spec
	status *state.RuntimeSpec
	// kernel holds the limits that were compared last, and suspected the differences found then.
	kernel    kernelLimits
	suspected []state.Drift
	used, due time.Time
}

// NewSpecs returns an empty cache.
func NewSpecs(h *host.Host, runtime SpecSource, faults Faults) *Specs {
	return &Specs{host: h, runtime: runtime, faults: faults, containers: map[string]containerSpec{}}
}

// Lookup implements pods.SpecLookup. The next Refresh reads a spec that is missing.
func (sp *Specs) Lookup(containerID string) (found discovery.Spec) {
	if spec := sp.use(containerID, time.Now()).spec; spec != nil {
		found.CgroupPath = spec.CgroupPath
		for _, m := range spec.Mounts {
			found.MountSources = append(found.MountSources, m.Source)
		}
	}
	return found
}

func (sp *Specs) use(id string, now time.Time) containerSpec {
	return sp.update(id, func(c *containerSpec) { c.used = now })
}

func (sp *Specs) update(id string, change func(*containerSpec)) containerSpec {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	c := sp.containers[id]
	change(&c)
	sp.containers[id] = c
	return c
}

// comparableContainer returns the ID of an instance's container, or "" if it cannot be compared with a spec.
func comparableContainer(in *state.InstanceStatus) string {
	if in.Cgroup.Shared != "" || in.Err != "" || !discovery.InPod(in.Cgroup.Path) {
		return ""
	}
	return discovery.ContainerID(in.Cgroup.Path)
}

// Refresh reads the specs that are due and compares those of a snapshot's instances with the kernel.
func (sp *Specs) Refresh(ctx context.Context, snap *state.Snapshot, now time.Time) {
	compared := map[string]bool{}
	for i := range snap.Instances {
		in := &snap.Instances[i]
		id := comparableContainer(in)
		if id == "" {
			continue
		}

		compared[id] = true
		c := sp.use(id, now)
		changed := c.spec != nil && c.kernel != limitsOf(in.Resources)
		// A fault lowers limits on purpose.
		if _, faulted := sp.faults.ActiveOn(in.ID); !faulted && (changed || !now.Before(c.due)) {
			sp.compare(ctx, id, in, now)
		}
	}

	for _, id := range sp.missing(now) {
		if !compared[id] {
			sp.read(ctx, id, now)
		}
	}
}

// missing drops unused entries, and returns the containers whose spec should be read for discovery.
func (sp *Specs) missing(now time.Time) (ids []string) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	maps.DeleteFunc(sp.containers, func(_ string, c containerSpec) bool { return now.Sub(c.used) > forgetSpec })
	for id, c := range sp.containers {
		if c.spec == nil && !now.Before(c.due) {
			ids = append(ids, id)
		}
	}
	return ids
}

// read returns nil if the runtime does not answer. Discovery then keeps the previous spec, whose paths never change.
func (sp *Specs) read(ctx context.Context, id string, now time.Time) *cri.Spec {
	spec, err := sp.runtime.Spec(ctx, id)
	sp.update(id, func(c *containerSpec) {
		if err == nil {
			c.spec = spec
			return
		}
		c.status = nil
		c.suspected = nil
		if !errors.Is(err, cri.ErrAway) {
			c.due = now.Add(specRetry)
		}
	})
	return spec
}

func (sp *Specs) compare(ctx context.Context, id string, in *state.InstanceStatus, now time.Time) {
	kernel := limitsOf(in.Resources)
	sp.update(id, func(c *containerSpec) { c.kernel = kernel })
	spec := sp.read(ctx, id, now)
	if spec == nil {
		return
	}

	status := compareSpec(spec, in, sp.host.ProcRoot())
	found := status.Drift
	sp.update(id, func(c *containerSpec) {
		status.Drift = slices.DeleteFunc(slices.Clone(found), func(d state.Drift) bool { return !slices.Contains(c.suspected, d) })
		c.suspected = found
		c.due = now.Add(specInterval)
		if len(found) > 0 {
			c.due = now.Add(confirmDrift)
		}
		if len(status.Drift) == len(found) { // otherwise the previous result stays until this one is confirmed
			c.status = status
		}
	})
}

// Report adds the comparisons to a snapshot, and a capability that sums them up if any is known.
func (sp *Specs) Report(next *state.Snapshot) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	known := false
	var drift []string
	for i := range next.Instances {
		in := &next.Instances[i]

		in.RuntimeSpec = sp.containers[comparableContainer(in)].status
		if in.RuntimeSpec == nil {
			continue
		}

		known = true
		for _, d := range in.RuntimeSpec.Drift {
			drift = append(drift, fmt.Sprintf("%s: %s", in.ID, d))
		}
	}
	if !known {
		return
	}
	c := state.Capability{Name: "runtime-spec", OK: len(drift) == 0, Detail: "the kernel matches the OCI specs that the runtime reports"}
	if !c.OK {
		c.Detail = strings.Join(drift, "; ") + " (the runtime restores its limits when it next updates the container)"
	}
	next.Capabilities = append(next.Capabilities, c)
}
