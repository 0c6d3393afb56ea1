package policy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Isolation returns the isolation settings, which are never nil, and the declared pods. Both are read-only.
func (st *Store) Isolation() (*state.IsolationRules, []state.Declared) {
	switch p := st.active.Load(); {
	case p == nil:
		return &state.IsolationRules{}, nil
	case p.Isolation == nil:
		return &state.IsolationRules{}, p.Declared
	default:
		return p.Isolation, p.Declared
	}
}

// checkLimits rejects limits that would stop a database.
func checkLimits(limits state.IOLimits) error {
	for _, l := range limits.List() {
		lowest := int64(1_000_000)
		if l.Name == state.ReadIOPS || l.Name == state.WriteIOPS {
			lowest = 10
		}
		if l.PerSecond < lowest {
			return fmt.Errorf("limits.%s %d must be at least %d", l.Name, l.PerSecond, lowest)
		}
	}
	return nil
}

func checkIsolation(r *state.IsolationRules) error {
	if r == nil {
		return nil
	}

	known := []string{state.ProtectCPU, state.ProtectMemory, state.ProtectDisk}
	for _, p := range r.Protect {
		if !slices.Contains(known, p) {
			return fmt.Errorf("protect %q must be one of %q", p, known)
		}
	}
	if slices.Contains(r.Protect, state.ProtectDisk) && (r.DiskIOPS < 100 || r.DiskBandwidth < 1_000_000) {
		return errors.New("disk protection requires a disk capacity of at least 100 IOPS and 1M")
	}

	for _, g := range r.Grades {
		if g.Rank() < 0 {
			return fmt.Errorf("grade %q is unknown: upgrade the agent", g)
		}
	}
	return nil
}
