package supply

import (
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// readingGap is longer than the time between two readings, so a shortage that lasts longer was seen twice.
	readingGap = 25 * time.Second
	// refusalRate is the errors or overflows per second that are more than an accident.
	refusalRate = 0.05
	// plausible is the share of a limit from which it explains an error that can have other causes.
	plausible = 0.9
	// Retained log is the consumer of a volume from this share of its use, or of its free space.
	largeShare = 0.2
)

// Level is how short a supply is.
type Level int

// The levels.
const (
	// Tight is at a limit that only slows the server down. It matters if statements suffer.
	Tight Level = iota + 1
	// Low will run out soon, and has no effects yet.
	Low
	Exhausted
)

// Row is the state of one supply.
type Row struct {
	state.Supply
	// Holder is the main consumer, or nil if it is unknown.
	Holder *state.Holder
	// Growth is per second. It is 0 unless the use rises steadily.
	Growth float64
}

// Shortage is a supply that has run out, or soon will. Its Limit is 0 if only errors show that.
type Shortage struct {
	Row
	Level Level
	// From and To are the indexes of its first and last point.
	From, To int
	// Left is the time until a Low supply runs out, or 0 if that is unknown.
	Left time.Duration
	// Codes lists the errors of the period that it explains.
	Codes   []string
	Effects Effects
	// Misses and UsualMisses are shares of a cache's requests.
	Misses, UsualMisses float64
}

// Subject distinguishes the shortages of an instance.
func (s Shortage) Subject() string {
	return strings.TrimSuffix(entryOf(s.Kind).subject+"/"+s.Name, "/")
}

// Report has each supply of an engine either in Rows or in Missing.
type Report struct {
	Rows      []Row
	Shortages []Shortage
	Missing   []state.SupplyKind
}

// Check examines the points from the index first. The earlier ones show what is usual.
func Check(t state.AlertThresholds, engine state.Engine, points []trend.Summary, first int) (r Report) {
	family := Family(engine)
	for i := range table {
		e := &table[i]
		if e.kind == state.SupplyConnections && t.Connections > 0 {
			e = new(*e)
			e.low = t.Connections
			e.forecast = max(e.forecast, t.Connections)
		}
		if e.of != nil && !slices.Contains(e.of, family) {
			continue
		}

		names := namesOf(e.kind, points[first:])
		for _, name := range names {
			s := series{e, name, points, first}
			r.Rows = append(r.Rows, s.row(len(points)-1))
			r.add(s)
		}
		if names == nil {
			r.Missing = append(r.Missing, e.kind)
			r.add(series{e, "", points, first})
		}
	}

	// The memory of Redis is of one kind or the other.
	evicts := slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Kind == state.SupplyKeyCache })
	r.Missing = slices.DeleteFunc(r.Missing, func(kind state.SupplyKind) bool {
		onDisk := kind == state.SupplySpace || kind == state.SupplyInodes
		return kind == state.SupplyKeyCache || kind == state.SupplyMemory && evicts || onDisk && engine.Gateway()
	})
	return r
}

// add skips a warning whose holder an earlier shortage already names.
func (r *Report) add(s series) {
	found, ok := s.shortage()
	repeats := func(x Shortage) bool { return x.Holder != nil && x.Holder == found.Holder }
	if ok && (found.Level != Low || !slices.ContainsFunc(r.Shortages, repeats)) {
		r.Shortages = append(r.Shortages, found)
	}
}

func namesOf(kind state.SupplyKind, points []trend.Summary) (names []string) {
	for i := range points {
		for _, s := range points[i].Supplies {
			if s.Kind == kind && !slices.Contains(names, s.Name) {
				names = append(names, s.Name)
			}
		}
	}
	return names
}

// series is the history of one supply.
type series struct {
	*entry
	name   string
	points []trend.Summary
	first  int
}

func (s series) at(i int) (state.Supply, bool) { return s.points[i].Supply(s.kind, s.name) }

// shortage is the rule. What is short now takes precedence over what was.
func (s series) shortage() (Shortage, bool) {
	if s.misses > 0 {
		return s.outgrown()
	}

	least := readingGap
	if s.fatal {
		least = 0
	}

	out, wasOut := s.latest(s.isOut, least)
	low, wasLow := s.latest(s.isLow, readingGap)
	if soon, ok := s.runsOut(); ok && (!wasLow || !s.isCurrent(low)) {
		low = soon
		wasLow = true
	}

	switch {
	case wasOut && (s.isCurrent(out) || !wasLow || !s.isCurrent(low)):
		return s.atLimit(out), true
	case wasLow:
		found := Shortage{Row: s.row(low.to), Level: Low, From: low.from, To: low.to}
		found.Left = timeLeft(found.Supply, found.Growth)
		return found, true
	}
	return Shortage{}, false
}

func (s series) isOut(i int) bool {
	p := &s.points[i]
	now, _ := s.at(i)
	if s.fullWithin > 0 && p.Rate(p.Activity.LogBytes)*s.fullWithin.Seconds() < float64(now.Limit-now.Used) {
		return false
	}

	refused := now.Overflows
	for _, c := range p.Codes {
		if slices.Contains(s.proofs, c.Code) || reaches(now, plausible, s.lowBelow) && slices.Contains(s.codes, c.Code) {
			refused += c.Count
		}
	}
	return reaches(now, s.full, s.fullBelow) || p.Rate(refused) >= refusalRate
}

func (s series) isLow(i int) bool {
	now, _ := s.at(i)
	if reaches(now, s.low, s.lowBelow) {
		return true
	}
	h := s.holder(i)
	if s.stalled == 0 || h == nil || !h.Stalled {
		return false
	}
	volume, known := logVolume(&s.points[i])
	return now.Used >= s.stalled || known && float64(now.Used) >= largeShare*float64(volume.Limit-volume.Used)
}

func (s series) atLimit(r run) Shortage {
	found := Shortage{Row: s.row(r.to), Level: Exhausted, From: r.from, To: r.to, Effects: s.effects}
	if s.slows {
		found.Level = Tight
	}
	if s.isCurrent(r) {
		found.To = len(s.points) - 1
	}

	found.Overflows = 0
	for i := r.from; i <= r.to; i++ {
		now, _ := s.at(i)
		found.Overflows += now.Overflows
		for _, c := range s.points[i].Codes {
			explained := slices.Contains(s.proofs, c.Code) || slices.Contains(s.codes, c.Code)
			if explained && !slices.Contains(found.Codes, c.Code) {
				found.Codes = append(found.Codes, c.Code)
			}
		}
	}
	return found
}

// row has the last reading up to a point.
func (s series) row(to int) Row {
	for i := to; i >= s.first; i-- {
		if now, ok := s.at(i); ok {
			return Row{Supply: now, Holder: s.holder(i), Growth: s.growth(i)}
		}
	}
	return Row{Supply: state.Supply{Kind: s.kind}}
}

// holder returns the main consumer at a point. A shortage can silence the server, so it uses the last answer.
func (s series) holder(i int) *state.Holder {
	now, _ := s.at(i)
	for i > 0 && s.points[i].Replication.ProbeFailing && s.points[i].Sessions.Holders == nil {
		i--
	}

	h := s.points[i].Sessions.Holder(s.held)
	if h == nil || float64(h.Amount) < largeShare*float64(now.Used) {
		return nil
	}

	volume, _ := logVolume(&s.points[i])
	switch {
	case s.kind == state.SupplySpace && s.name != volume.Name,
		s.kind == state.SupplySlotLog && h.Kind != state.HolderSlot,
		s.kind == state.SupplyUnarchivedLog && h.Kind != state.HolderArchiver:
		return nil
	}
	return h
}

func logVolume(p *trend.Summary) (state.Supply, bool) {
	if own, ok := p.Supply(state.SupplySpace, "log"); ok {
		return own, true
	}
	return p.Supply(state.SupplySpace, "data")
}

// run is an inclusive range of points.
type run struct{ from, to int }

// isCurrent is also true while the next reading is not due.
func (s series) isCurrent(r run) bool {
	return s.points[len(s.points)-1].End().Sub(s.points[r.to].End()) < readingGap
}

// latest returns the newest run that ends in the window, and in which a condition recurs for some time.
func (s series) latest(met func(int) bool, least time.Duration) (run, bool) {
	for to := len(s.points) - 1; to >= s.first; to-- {
		if !met(to) {
			continue
		}

		from := to
		for i := to - 1; i >= 0 && s.points[from].Start.Sub(s.points[i].End()) < readingGap; i-- {
			if met(i) {
				from = i
			}
		}
		if s.points[to].End().Sub(s.points[from].Start) >= least {
			return run{from, to}, true
		}
		to = from
	}
	return run{}, false
}
