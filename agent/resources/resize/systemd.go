package resize

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/systemd"
)

// unitSync stores the sizes of services in systemd.
type unitSync struct {
	host    *host.Host
	writer  *writer.Writer
	faults  Faults
	sizes   *sizeStore
	log     *slog.Logger
	systemd Systemd
}

// unitLimits are the limits that the agent stored in a systemd unit. They last until the node reboots.
type unitLimits struct {
	BootID        string `json:"bootId"`
	CPUMillicores int64  `json:"cpuMillicores"`
	MemoryBytes   int64  `json:"memoryBytes"`
}

// syncUnits stores the sizes of services in systemd. Otherwise a reload would restore the original
// limits, and a server that uses more memory by then would be OOM-killed.
func (us *unitSync) syncUnits(ctx context.Context, snap *state.Snapshot) {
	for _, s := range us.unsynced(snap, time.Now()) {
		if ctx.Err() != nil {
			return
		}
		in := s.find(snap)
		limits, err := us.syncUnit(in, &s)
		us.recordSync(in, &s, limits, err)
	}
}

// unsynced lists the services whose unit does not have their saved size.
func (us *unitSync) unsynced(snap *state.Snapshot, now time.Time) (all []savedSize) {
	if !snap.Capability("service-stop").OK {
		return nil // systemd is not reachable
	}

	tx := us.writer.Lock()
	defer tx.Unlock()
	for i := range us.sizes.all {
		s := &us.sizes.all[i]
		in := s.find(snap)
		// On cgroup version 1 systemd would write the limits of other services, too.
		if in == nil || s.Service == "" || in.Cgroup.ID != s.CgroupID || in.Cgroup.Version != 2 || systemd.UnitOf(in.Cgroup.Path) == "" ||
			now.Before(s.nextUnitSync) {
			continue
		}

		cpu, memory := s.configuredLimits(us.host.BootID())
		if !s.matches(cpu, memory) && s.matches(in.Resources.CPUMillicores, in.Resources.MemoryLimitBytes) {
			s.nextUnitSync = now.Add(writer.RetryInterval)
			all = append(all, *s)
		}
	}
	return all
}

// syncUnit stores one size in systemd, and returns the unit's resulting limits.
func (us *unitSync) syncUnit(in *state.InstanceStatus, s *savedSize) (*unitLimits, error) {
	// Block other changes to this instance meanwhile.
	defer us.writer.Hold(in.ID)()
	before, err := us.host.Stat(&in.Instance)
	if err != nil {
		return nil, err
	}
	if uid, ok := us.faults.ActiveOn(in.ID); ok { // systemd would overwrite the fault's limits
		return nil, fmt.Errorf("waiting for fault %q to end", uid)
	}
	if !s.matches(before.CPUMillicores, before.MemoryLimitBytes) {
		return nil, errors.New("another process changed its limits")
	}

	err = us.systemd.Keep(systemd.Limits{
		Unit:          systemd.UnitOf(in.Cgroup.Path),
		Group:         in.Cgroup.Path,
		Pinned:        len(in.Placement.Nodes()) > 0,
		CPUMillicores: before.CPUMillicores,
		KeepCPU:       s.CPUMillicores != nil,
		MemoryBytes:   before.MemoryLimitBytes,
		KeepMemory:    s.MemoryBytes != nil,
	})
	if err != nil {
		return nil, err
	}

	now, err := us.host.Stat(&in.Instance)
	if err == nil &&
		!(host.SameCPU(now.CPUMillicores, before.CPUMillicores) && host.SameMemory(now.MemoryLimitBytes, before.MemoryLimitBytes)) {
		err = fmt.Errorf("systemd changed its limits to %s and %s", units.CPU(now.CPUMillicores), units.Memory(now.MemoryLimitBytes))
	}
	return &unitLimits{BootID: us.host.BootID(), CPUMillicores: now.CPUMillicores, MemoryBytes: now.MemoryLimitBytes}, err
}

// recordSync saves the result of syncUnit, unless the instance was resized meanwhile.
func (us *unitSync) recordSync(in *state.InstanceStatus, was *savedSize, limits *unitLimits, err error) {
	tx := us.writer.Lock()
	defer tx.Unlock()
	s := us.sizes.of(&in.Instance)
	if s == nil || !s.nextUnitSync.Equal(was.nextUnitSync) {
		return
	}

	unit := systemd.UnitOf(in.Cgroup.Path)
	if err != nil {
		if s.unitSyncErr != err.Error() { // log each error once
			s.unitSyncErr = err.Error()
			us.log.Warn("cannot update the systemd unit; `systemctl daemon-reload` will restore the previous limits until the agent reapplies them", "component", "agent", "instance", in.ID, "unit", unit, "err", err)
		}
		return
	}

	s.Unit = limits
	s.unitSyncErr = ""
	us.log.Info("systemd keeps the service's new limits until the node restarts", "component", "agent", "instance", in.ID, "unit", unit)
	if err := us.sizes.save(); err != nil {
		us.log.Warn("cannot save the unit's limits; the agent sends them to systemd again after a restart", "component", "agent",
			"instance", in.ID, "err", err)
	}
}
