package systemd

import (
	"bytes"
	"math"
	"os"

	"github.com/coreos/go-systemd/v22/dbus"
	value "github.com/godbus/dbus/v5"
)

// Resources are the resource controls of a slice or scope. See systemd.resource-control(5).
type Resources struct {
	CgroupV1 bool
	// CPUMillicores must be a multiple of 10. It and MemoryBytes are 0 without a limit.
	CPUMillicores, MemoryBytes int64
	// MemoryHighBytes replaces a MemoryHigh that systemd already has. 0 leaves it unchanged.
	MemoryHighBytes int64
	// KeepHigher keeps systemd's current limit if that is higher.
	KeepHigher bool
	// CPUWeight is in shares on cgroup v1. 0 leaves systemd's value unchanged.
	CPUWeight int64
	// NoSwap sets the swap limit to 0. runc before 1.2 writes that to the cgroup only.
	NoSwap bool
	// CPUs and MemoryNodes are empty to inherit the parent's. They do not apply to cgroup v1.
	CPUs, MemoryNodes []int
}

// changedIn returns the properties whose values in record differ. It omits those that this systemd does not have.
func (r Resources) changedIn(record unit) []dbus.Property {
	var changed []dbus.Property
	set := func(name string, v any) {
		changed = append(changed, dbus.Property{Name: name, Value: value.MakeVariant(v)})
	}

	memory := "MemoryMax"
	weight := "CPUWeight"
	defaultWeight := int64(100)
	if r.CgroupV1 {
		weight = "CPUShares"
		defaultWeight = 1024
		// MemoryMax overrides MemoryLimit on both versions (cgroup_context_apply in core/cgroup.c).
		if !record.isSet("MemoryMax") {
			memory = "MemoryLimit"
		}
	}
	page := uint64(os.Getpagesize())
	limits := []limit{
		{property: "CPUQuotaPerSecUSec", current: uint64(r.CPUMillicores) * 1000, tolerance: 1000},
		{property: memory, current: uint64(r.MemoryBytes), tolerance: page},
	}
	if r.MemoryHighBytes > 0 && record.isSet("MemoryHigh") {
		limits = append(limits, limit{property: "MemoryHigh", current: uint64(r.MemoryHighBytes), tolerance: page})
	}
	for _, l := range limits {
		has, known := record[l.property].(uint64)
		if want := orInfinity(l.current); known && !record.has(l) && (want > has || !r.KeepHigher) {
			set(l.property, want)
		}
	}
	if has, known := record[weight].(uint64); known && r.CPUWeight != 0 && has != uint64(r.CPUWeight) {
		if record.isSet(weight) || r.CPUWeight != defaultWeight {
			set(weight, uint64(r.CPUWeight))
		}
	}
	if r.CgroupV1 {
		return changed
	}
	if has, _ := record["MemorySwapMax"].(uint64); r.NoSwap && has != 0 {
		set("MemorySwapMax", uint64(0))
	}
	setMask := func(name string, members []int) {
		want := bitmask(members)
		if has, known := record[name].([]byte); known && !bytes.Equal(bytes.TrimRight(has, "\x00"), want) {
			set(name, want)
		}
	}
	setMask("AllowedCPUs", r.CPUs)
	setMask("AllowedMemoryNodes", r.MemoryNodes)
	return changed
}

// isSet reports whether a numeric property has a value other than infinity, which also stands for "not set".
func (u unit) isSet(property string) bool {
	has, known := u[property].(uint64)
	return known && has != math.MaxUint64
}

// bitmask encodes a set as systemd does on its bus: member 0 is the lowest bit of the first byte.
func bitmask(members []int) []byte {
	mask := []byte{}
	for _, n := range members {
		for len(mask) <= n/8 {
			mask = append(mask, 0)
		}
		mask[n/8] |= 1 << (n % 8)
	}
	return mask
}
