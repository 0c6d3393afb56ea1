package activeprobe

import (
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// oldSnapshotSeconds is the age from which a transaction is reported as a holder.
	oldSnapshotSeconds = 5
	// amountBits keeps arithmetic on a server's answer from overflowing.
	amountBits = 50
)

// A suppliesReader adds what the server can run out of, and who holds it. What it has added before an error is valid.
type suppliesReader interface{ readSupplies(*inventory) error }

// inventory has the fields of state.Active that a suppliesReader sets.
type inventory struct {
	// replicaLags is an input.
	replicaLags bool

	supplies    []state.Supply
	holders     []state.Holder
	tasks       []state.Task
	synchronous *bool
	cache       *state.ServerCache
}

// amountOf parses a size or count, or returns 0.
func amountOf(text string) int64 {
	n, err := strconv.ParseUint(text, 10, amountBits)
	if err != nil {
		return 0
	}
	return int64(n)
}

// add skips a supply whose use the server has not reported.
func (v *inventory) add(kind state.SupplyKind, used string, limit int64) {
	v.addWithOverflows(kind, used, limit, "")
}

func (v *inventory) addWithOverflows(kind state.SupplyKind, used string, limit int64, overflows string) {
	if used != "" {
		s := state.Supply{Kind: kind, Used: amountOf(used), Limit: limit, Overflows: countOf(overflows)}
		v.supplies = append(v.supplies, s)
	}
}

// hold keeps one holder of each thing: the first with the largest amount.
func (v *inventory) hold(h state.Holder) {
	h.Name = state.Truncate(h.Name, maxName, "")
	h.Session = bounded(h.Session)
	for i, other := range v.holders {
		if other.Of != h.Of {
			continue
		}
		if h.Amount > other.Amount {
			v.holders[i] = h
		}
		return
	}
	v.holders = append(v.holders, h)
}

// holdConnections takes the largest group of sessions.
func (v *inventory) holdConnections(rows []map[string]string) {
	for _, r := range rows {
		who := state.Session{User: r["name"], Application: r["application"]}
		v.hold(state.Holder{Of: state.HeldConnections, Kind: state.HolderClients, Session: who, Amount: amountOf(r["n"])})
	}
}

// halfUsed reports whether it is worth a query to find the consumer of a supply.
func (v *inventory) halfUsed(kind state.SupplyKind) bool {
	for _, s := range v.supplies {
		if s.Kind == kind {
			return s.Limit > 0 && 2*s.Used >= s.Limit
		}
	}
	return false
}

func (v *inventory) copyTo(a *state.Active) {
	a.Supplies = v.supplies
	a.Holders = v.holders
	a.Tasks = v.tasks
	a.Synchronous = v.synchronous
	a.Cache = v.cache
}

func (w *worker) updateSupplies(s suppliesReader) error {
	before := w.result()
	v := &inventory{replicaLags: before.Lag != nil && *before.Lag >= time.Second}
	err := s.readSupplies(v)
	pause := countersPeriod
	if err != nil && asFailure(err).Reason == ReasonDenied {
		v = &inventory{}
		pause = deniedPause
	}
	if before.Replication != nil && before.Replication.Group != "" {
		v.synchronous = new(true) // the members of a group commit by majority
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.inspection.suppliesDue = time.Now().Add(pause)
	v.copyTo(&w.active)
	return err
}
