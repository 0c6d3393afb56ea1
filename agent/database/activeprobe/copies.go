package activeprobe

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxLagBytes, one segment of PostgreSQL's log, applies if a replica reports no lag in seconds.
const maxLagBytes = 16 << 20

// late reports whether a replica lags too far to take over.
func (r reading) late() bool {
	if r.lag != nil {
		return *r.lag > state.MaxCopyLag
	}
	return r.lagBytes != nil && *r.lagBytes > maxLagBytes
}

// copyOf returns state.Active.Copy for a reading. The caller must hold mu.
func (w *worker) copyOf(r reading) string {
	// After an idle period, PostgreSQL's lag is the length of that period until the next transaction is replayed.
	behind := r.late() && !w.wasOnTime
	w.wasOnTime = !r.late()
	delayed := func(h state.Holder) bool { return h.Kind == state.HolderDelay }
	switch {
	case r.copy != "":
		return r.copy
	case r.role == state.RolePrimary:
		return state.CopyCurrent
	case r.replicating != nil && !*r.replicating:
		return state.CopyStopped
	case r.lag == nil && r.lagBytes == nil:
		return ""
	case behind && slices.ContainsFunc(w.active.Holders, delayed):
		return state.CopyPassive
	case behind:
		return state.CopyBehind
	}
	return state.CopyCurrent
}
