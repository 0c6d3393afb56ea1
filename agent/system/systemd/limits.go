package systemd

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	value "github.com/godbus/dbus/v5"
)

// Limits contains the current limits of a unit's cgroup. 0 means unlimited.
type Limits struct {
	Unit, Group   string
	CPUMillicores int64
	MemoryBytes   int64
	// KeepCPU and KeepMemory select the limits to send to systemd.
	KeepCPU, KeepMemory bool
	// Pinned is true if the cgroup has a cpuset that was not set through systemd.
	Pinned bool
}

// UnitOf returns the service or scope that owns a cgroup path, or "". systemd names such a cgroup after
// its unit, and all its ancestors are slices.
func UnitOf(group string) string {
	parts := strings.Split(strings.TrimPrefix(group, "/"), "/")
	unit := parts[len(parts)-1]
	if slices.ContainsFunc(parts[:len(parts)-1], func(above string) bool { return !strings.HasSuffix(above, ".slice") }) ||
		typeOf(unit) == "" || typeOf(unit) == "Slice" {
		return ""
	}
	return unit
}

// typeOf returns the D-Bus name of a unit's type.
func typeOf(unit string) string {
	switch {
	case strings.HasSuffix(unit, ".service"):
		return "Service"
	case strings.HasSuffix(unit, ".scope"):
		return "Scope"
	case strings.HasSuffix(unit, ".slice"):
		return "Slice"
	}
	return ""
}

// limit is a cgroup limit expressed as a systemd property.
type limit struct {
	property string
	current  uint64
	keep     bool
	// tolerance is the smallest difference that is not due to rounding.
	tolerance uint64
}

// Keep sends limits to systemd, like `systemctl set-property --runtime`. systemd then rewrites all of
// the unit's control files (cgroup_context_apply in core/cgroup.c). Keep therefore fails if that would
// overwrite a value that was set outside systemd.
func (h *Handler) Keep(l Limits) error {
	limits := []limit{
		{"CPUQuotaPerSecUSec", uint64(l.CPUMillicores) * 1000, l.KeepCPU, 10_000},
		{"MemoryMax", uint64(l.MemoryBytes), l.KeepMemory, uint64(os.Getpagesize())},
	}
	return h.with(func(ctx context.Context, m manager) error {
		u, err := unitTypeProperties(ctx, m, l.Unit)
		if err != nil {
			return err
		}
		if err := u.mayKeep(l, limits); err != nil {
			return err
		}
		var set []dbus.Property
		for _, x := range limits {
			if x.keep {
				set = append(set, dbus.Property{Name: x.property, Value: value.MakeVariant(orInfinity(x.current))})
			}
		}
		if err := m.SetUnitPropertiesContext(ctx, l.Unit, true, set...); err != nil {
			return fmt.Errorf("set the limits of %s in systemd: %w", l.Unit, err)
		}

		u, err = unitTypeProperties(ctx, m, l.Unit)
		if err != nil {
			return err
		}

		for _, x := range limits {
			if !u.has(x) {
				return fmt.Errorf("systemd reports %s=%v for %s after it was set to %d", x.property, u[x.property], l.Unit, x.current)
			}
		}
		return nil
	})
}

// mayKeep rejects an update that would also change other limits or the cpuset.
func (u unit) mayKeep(l Limits, limits []limit) error {
	if at := u.text("ControlGroup"); at != l.Group {
		return fmt.Errorf("%s is in cgroup %q instead of %q, where the instance was found", l.Unit, at, l.Group)
	}

	for _, x := range limits {
		if !x.keep && !u.has(x) {
			return fmt.Errorf("systemd's %s for %s differs from the cgroup's and would overwrite it: another program has changed the cgroup", x.property, l.Unit)
		}
	}

	cpus, _ := u["AllowedCPUs"].([]byte)
	nodes, _ := u["AllowedMemoryNodes"].([]byte)
	if l.Pinned && (len(cpus)+len(nodes) > 0 || slices.Contains(u.list("DelegateControllers"), "cpuset")) {
		return fmt.Errorf("systemd would also write the cpuset of %s and undo its NUMA placement", l.Unit)
	}
	return nil
}

// has reports whether systemd's value of a limit matches the cgroup's.
func (u unit) has(l limit) bool {
	has, ok := u[l.property].(uint64)
	want := orInfinity(l.current)
	return ok && max(has, want)-min(has, want) < l.tolerance
}

// orInfinity converts 0 (unlimited) to systemd's value for infinity.
func orInfinity(limit uint64) uint64 {
	if limit == 0 {
		return math.MaxUint64
	}
	return limit
}

// unitTypeProperties returns the type-specific properties of a unit, which include its limits.
func unitTypeProperties(ctx context.Context, m manager, name string) (unit, error) {
	u, err := m.GetUnitTypePropertiesContext(ctx, name, typeOf(name))
	if err != nil {
		return nil, fmt.Errorf("get the limits of %s from systemd: %w", name, err)
	}
	return u, nil
}
