package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/numa"
)

// With the systemd cgroup driver, a pod is a slice and a container is a scope. systemd rewrites their control files
// from its own record at every reload, so that record must never hold less than the kernel:
//
//   - A limit grows in systemd first, as part of the journaled write (growFirst).
//   - Everything else reaches systemd afterwards, as a copy of the kernel's values (RuntimeSync.syncUnits). That
//     also covers rollbacks and crash recovery. It waits for faults, whose limits systemd must never record.
//
// A scope on cgroup v1 is the exception, because an update resets its device rules. The runtime updates it right after
// the write. Only what still differs then is copied, under protectDevices. A reload in between cannot kill the
// database, because cgroup v1 rejects a memory limit below the usage.

// Systemd updates the record of units. service.Units implements it.
type Systemd interface {
	Booted() bool
	Version() (string, error)
	Update(unit string, desired func() (systemd.Resources, error)) error
}

// Units keeps systemd's record of pods in step with the kernel. It is safe for concurrent use.
type Units struct {
	systemd Systemd
	cgroups *cgroup.FS
	// duringFault is true while an instance that has a fault is being changed. The node lock guards it.
	duringFault bool

	mu sync.Mutex
	// stale holds the instances whose record can differ from the kernel, by ID.
	stale map[string]staleRecord
	// capabilities is the result of the last Probe, and probed is its time.
	capabilities []state.Capability
	probed       time.Time
}

type staleRecord struct {
	since, retry time.Time
	// err is why the last update failed.
	err string
}

// forgetStale is how long a stale instance can be absent, for example until discovery has found it.
const forgetStale = time.Hour

// runtimeHeadStart keeps RetryUnits from freezing a container whose scope the runtime is about to update.
const runtimeHeadStart = 5 * time.Second

// Units returns the writer's view of systemd.
func (wr *Writer) Units() *Units { return wr.units }

// isUnit reports whether a cgroup is a slice or scope of a pod.
func (u *Units) isUnit(cgroup string) bool {
	named := strings.HasSuffix(cgroup, ".slice") || strings.HasSuffix(cgroup, ".scope")
	return named && discovery.InPod(cgroup) && u.systemd.Booted()
}

// Manages reports whether an instance runs in a pod under the systemd cgroup driver.
func (u *Units) Manages(in *state.Instance) bool {
	return u.isUnit(cgroup.ContainerPath(in.Cgroup.Path))
}

// CheckGrowth fails if systemd does not answer. It can block for 15 seconds, so the node lock must not be held.
func (u *Units) CheckGrowth() error {
	if _, err := u.systemd.Version(); err != nil {
		return fmt.Errorf("systemd would restore the previous limits at its next reload, which can kill the database: "+
			"check systemd and D-Bus on the node: %w", err)
	}
	return nil
}

// Probe checks whether systemd answers, at most once per RetryInterval. It can block for 15 seconds.
func (u *Units) Probe() {
	u.mu.Lock()
	due := time.Since(u.probed) >= RetryInterval
	u.mu.Unlock()
	if !due || !u.systemd.Booted() {
		return
	}

	version, err := u.systemd.Version()
	c := state.Capability{Name: "systemd", OK: err == nil, Detail: "systemd " + version + " keeps the limits of resized pods"}
	if err != nil {
		c.Detail = "the agent rejects the growth of pods: " + units.OneLine(err)
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	u.probed = time.Now()
	u.capabilities = []state.Capability{c}
}

// Capabilities returns the result of the last Probe, if there is one.
func (u *Units) Capabilities() []state.Capability {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.capabilities
}

// Invalidate schedules a comparison of an instance's record with the kernel.
func (u *Units) Invalidate(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := staleRecord{since: time.Now(), err: u.stale[id].err}
	if u.cgroups.Version() == 1 {
		s.retry = s.since.Add(runtimeHeadStart)
	}
	u.stale[id] = s
}

// Stale reports whether an instance's record can differ from the kernel.
func (u *Units) Stale(id string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, ok := u.stale[id]
	return ok
}

// recordResult records the result of an update, and reports whether err is new.
func (u *Units) recordResult(id string, err error) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil {
		delete(u.stale, id)
		return false
	}

	previous := u.stale[id].err
	now := time.Now()
	wait := RetryInterval
	if errors.Is(err, errFreezeFailed) {
		wait = freezeRetry
	}

	u.stale[id] = staleRecord{since: now, retry: now.Add(wait), err: units.OneLine(err)}
	return u.stale[id].err != previous
}

// due returns the stale instances of a snapshot that can be updated now.
func (u *Units) due(snap *state.Snapshot, now time.Time) (due []*state.Instance) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range snap.Instances {
		in := &snap.Instances[i].Instance
		if s, ok := u.stale[in.ID]; ok {
			s.since = now
			u.stale[in.ID] = s
			if !now.Before(s.retry) {
				due = append(due, in)
			}
		}
	}

	maps.DeleteFunc(u.stale, func(_ string, s staleRecord) bool { return now.Sub(s.since) > forgetStale })
	return due
}

// notes describes the records that could not be updated.
func (u *Units) notes() (notes []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for id, s := range u.stale {
		if s.err != "" {
			notes = append(notes, fmt.Sprintf("a systemd reload can revert the last resize or pin of %q: %s", id, s.err))
		}
	}
	slices.Sort(notes)
	return notes
}

// resources reads the kernel's values of a unit, with the limits of override in place of its own.
func (u *Units) resources(unit string, override cgroup.Size) (systemd.Resources, error) {
	s, err := u.cgroups.Settings(unit)
	if err != nil {
		return systemd.Resources{}, err
	}

	cpus, errCPUs := numa.ParseCPUSet(s.CPUs)
	mems, errMems := numa.ParseCPUSet(s.Mems)
	return systemd.Resources{
		CgroupV1:        u.cgroups.Version() == 1,
		CPUMillicores:   cgroup.RoundCPU(*cmp.Or(override.CPUMillicores, &s.CPUMillicores)),
		MemoryBytes:     *cmp.Or(override.MemoryBytes, &s.MemoryBytes),
		MemoryHighBytes: s.MemoryHighBytes,
		CPUWeight:       s.CPUWeight, NoSwap: s.NoSwap, CPUs: cpus.List(), MemoryNodes: mems.List(),
	}, errors.Join(errCPUs, errMems)
}

// raise updates a unit without lowering a limit, because the kernel's value may be that of a fault.
func (u *Units) raise(unit string, override cgroup.Size) error {
	return u.systemd.Update(path.Base(unit), func() (systemd.Resources, error) {
		r, err := u.resources(unit, override)
		r.KeepHigher = true
		return r, err
	})
}

// growFirst raises a limit in systemd before it writes the control file.
type growFirst struct {
	cgroup.Files
	units *Units
}

func (h growFirst) Apply(c change.Change) error {
	growth, err := h.units.cgroups.GrowthOf(*c.File)
	switch {
	case err != nil || growth == nil || !h.units.isUnit(growth.Path):
	case !resetsDevices(h.units.cgroups, growth.Path):
		err = h.units.raise(growth.Path, growth.Size)
	case h.units.duringFault: // the runtime must wait for its end
		// This fails if the fault has frozen the container. RetryUnits then updates the scope afterwards.
		_ = h.units.raise(growth.Path, growth.Size)
	}

	if err != nil {
		return err
	}
	return h.Files.Apply(c)
}

// errFaultActive postpones an update until the instance has no fault.
var errFaultActive = errors.New("a fault is active")

// syncUnits copies the kernel's values of an instance's scope and pod slice to systemd. If that is not possible now,
// RetryUnits does it later.
func (rs *RuntimeSync) syncUnits(in *state.Instance) {
	units := rs.writer.units
	var err error
	if units.Manages(in) {
		defer rs.writer.Hold(in.ID)()
		err = rs.copyToSystemd(in.ID, cgroup.ContainerPath(in.Cgroup.Path))
		if err == nil || errors.Is(err, errFreezeFailed) {
			err = errors.Join(err, rs.copyToSystemd(in.ID, cgroup.PodPath(in.Cgroup.Path)))
		}
	}

	switch {
	case errors.Is(err, errFaultActive):
		units.Invalidate(in.ID)
	case units.recordResult(in.ID, err):
		rs.log.Warn("cannot update systemd; a reload might revert a resize or pin", "component", "agent", "instance", in.ID, "err", err)
	}
}

func (rs *RuntimeSync) copyToSystemd(id, unit string) error {
	if _, ok := rs.faults.ActiveOn(id); ok {
		return errFaultActive
	}

	err := rs.writer.units.systemd.Update(path.Base(unit), func() (systemd.Resources, error) {
		r, err := rs.writer.units.resources(unit, cgroup.Size{})
		if _, ok := rs.faults.ActiveOn(id); ok { // a fault has started meanwhile
			return r, errFaultActive
		}
		return r, err
	})
	if errors.Is(err, cgroup.ErrGone) {
		return nil
	}
	return err
}

// RetryUnits updates the stale records of the instances in a snapshot.
func (rs *RuntimeSync) RetryUnits(ctx context.Context, snap *state.Snapshot) {
	for _, in := range rs.writer.units.due(snap, time.Now()) {
		if ctx.Err() == nil {
			rs.syncUnits(in)
		}
	}
}
