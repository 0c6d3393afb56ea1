package trend

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// supplyBits is the precision of a supply's use. Finer digits are noise, which does not compress.
	supplyBits = 10
	// conntrackLevels is coarser, because every connection on the node changes that table.
	conntrackLevels = 100
)

// suppliesOf lists everything that is measured against a limit, other than the cgroup's CPU and memory.
func suppliesOf(s *state.Snapshot, in *state.InstanceStatus) (all []state.Supply) {
	add := func(kind state.SupplyKind, name string, used, limit int64) {
		all = append(all, state.Supply{Kind: kind, Name: name, Used: used, Limit: limit})
	}
	u := cmp.Or(in.Usage, &state.Usage{})
	survey := cmp.Or(u.Survey, &state.Survey{})
	for i, d := range survey.Directories {
		if d.SizeBytes <= 0 || slices.ContainsFunc(survey.Directories[:i], sameVolume(d)) {
			continue
		}
		// As in df, the blocks that are reserved for root do not count.
		add(state.SupplySpace, d.Name, d.UsedBytes, d.UsedBytes+d.AvailableBytes)
		if d.FreeInodes < 0 { // CephFS has no limit, and reports its objects as the total
			d.Inodes = 0
			d.FreeInodes = 0
		}
		add(state.SupplyInodes, d.Name, max(0, d.Inodes-d.FreeInodes), d.Inodes)
	}

	if survey.Fullest.Open > 0 {
		add(state.SupplyDescriptors, "", int64(survey.Fullest.Open), survey.Fullest.Limit)
	}
	if u.Group != nil && u.Tasks.Threads > 0 {
		add(state.SupplyThreads, "", int64(u.Tasks.Threads), u.Group.TaskLimit)
	}
	if s.Machine != nil && s.Machine.Conntrack != nil {
		c := s.Machine.Conntrack
		add(state.SupplyConntrack, "", c.Entries-c.Entries%max(1, c.Limit/conntrackLevels), c.Limit)
	}

	if u.Network != nil {
		all = append(all, state.Supply{Kind: state.SupplyListenQueue, Overflows: uint64(u.Network.ListenOverflows)})
	}
	if in.Active != nil {
		all = append(all, in.Active.Supplies...)
	}
	return all
}

// sameVolume allows for writes between the readings of two directories.
func sameVolume(a state.Directory) func(state.Directory) bool {
	return func(b state.Directory) bool {
		least := min(a.AvailableBytes, b.AvailableBytes)
		most := max(a.AvailableBytes, b.AvailableBytes)
		return a.SizeBytes == b.SizeBytes && a.FreeInodes == b.FreeInodes && most-least <= least>>supplyBits
	}
}

// roundedUse keeps the leading bits of the use or of the remainder, whichever is smaller.
func roundedUse(s state.Supply) int64 {
	leading := func(n int64) int64 {
		dropped := max(0, bits.Len64(uint64(n))-supplyBits)
		return n >> dropped << dropped
	}
	if free := s.Limit - s.Used; s.Limit > 0 && free < s.Used {
		return max(s.Used, s.Limit-leading(max(0, free)))
	}
	return leading(s.Used)
}

func findSupply(all []state.Supply, kind state.SupplyKind, name string) (state.Supply, bool) {
	for _, s := range all {
		if s.Kind == kind && s.Name == name {
			return s, true
		}
	}
	return state.Supply{}, false
}

// Supply returns one of Supplies, or false if it was not measured.
func (s *Summary) Supply(kind state.SupplyKind, name string) (state.Supply, bool) {
	return findSupply(s.Supplies, kind, name)
}

func suppliesBetween(old, now []state.Supply) []state.Supply {
	out := slices.Clone(now)
	for i, s := range now {
		out[i].Used = roundedUse(s)
		out[i].Overflows = 0
		if before, ok := findSupply(old, s.Kind, s.Name); ok {
			out[i].Overflows = Increase(s.Overflows, before.Overflows)
		}
	}
	return out
}

// joinSupplies keeps the last reading of each supply, and adds up the overflows. It modifies neither list.
func joinSupplies(earlier, next []state.Supply) []state.Supply {
	out := slices.Clip(next)
	for _, s := range earlier {
		i := slices.IndexFunc(out, func(x state.Supply) bool { return x.Kind == s.Kind && x.Name == s.Name })
		switch {
		case i < 0:
			out = append(out, s)
		case s.Overflows > 0:
			out = slices.Clone(out)
			out[i].Overflows += s.Overflows
		}
	}
	return out
}

// HoldersOf completes the server's holders with the digests of their sessions.
func HoldersOf(in *state.InstanceStatus) []state.Holder {
	if in.Active == nil {
		return nil
	}

	sessions := cmp.Or(in.Sessions, &state.Sessions{NoText: true})
	all := slices.Clone(in.Active.Holders)
	for i := range all {
		x := &all[i].Session
		for _, own := range sessions.List {
			if x.ID != 0 && own.ID == x.ID && own.Digest != "" {
				x.Digest = own.Digest
				x.Text = own.Text
			}
		}
		if sessions.NoText {
			x.Text = ""
		}
	}
	return all
}

// Appliers returns the threads that apply changes on a lagging replica. They have no client, so only the server lists them.
func Appliers(in *state.InstanceStatus) (all []state.Session) {
	for _, h := range HoldersOf(in) {
		if h.Of == state.HeldApplier {
			all = append(all, h.Session)
		}
	}
	return all
}

// Holder returns the latest holder of something, or nil. The result is read-only.
func (s SessionSummary) Holder(of state.Held) *state.Holder {
	for i := range s.Holders {
		if s.Holders[i].Of == of {
			return &s.Holders[i]
		}
	}
	return nil
}

func (s SessionSummary) joinHolders(next SessionSummary) []state.Holder {
	all := slices.Clip(next.Holders)
	for _, h := range s.Holders {
		if next.Holder(h.Of) == nil {
			all = append(all, h)
		}
	}
	return all
}
