package activeprobe

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

const (
	// Statistics are read for up to maxWatched statements, until they have not been requested for watchTimeout.
	maxWatched   = 8
	watchTimeout = time.Minute
	// After a slow answer, the pause is statisticsFactor times its duration.
	statisticsPause  = 10 * time.Second
	statisticsFactor = 50
	// statisticsTime is the estimate of the server's time for a reading.
	statisticsTime = 50 * time.Millisecond
	// recentReadings is how many increases are summed.
	recentReadings = 12
)

// amounts maps the columns in measures to values.
type amounts map[string]float64

// measures has the columns of the statistics queries, in the order of the evidence.
var measures = []struct{ column, label string }{
	{"blocks", "logical reads (blocks)"}, {"examined", "rows examined"}, {"documents", "documents examined"},
	{"keys", "index keys examined"}, {"returned", "rows returned or changed"}, {"scans", "scans without an index"},
	{"scanned", "rows in those scans"}, {"index_scans", "index scans"}, {"temp_tables", "temporary tables on disk"},
	{"merges", "sort passes through temporary files"}, {"spills", "sorts in temporary files"},
	{"temp_bytes", "of temporary files"},
}

func (a amounts) describe(per float64) string {
	var parts []string
	for _, m := range measures {
		if n, ok := a[m.column]; ok && m.column == "temp_bytes" {
			parts = append(parts, units.FormatBytes(n/per, rounded)+" "+m.label)
		} else if ok {
			parts = append(parts, rounded(n/per)+" "+m.label)
		}
	}
	return strings.Join(parts, ", ")
}

// times converts averages to the totals of a number of calls.
func (a amounts) times(calls float64) amounts {
	totals := amounts{}
	for column, average := range a {
		totals[column] = average * calls
	}
	totals["calls"] = calls
	return totals
}

func rounded(n float64) string {
	if n >= 10 {
		return fmt.Sprintf("%.0f", n)
	}
	return fmt.Sprintf("%.2g", n)
}

// scope is what a row of statistics counts.
type scope int

const (
	ofStatement scope = iota
	ofTable
	ofServer
	scopes
)

// counted is a row of cumulative statistics. name is a table, or a statement without literals.
type counted struct {
	scope   scope
	name    string
	amounts amounts
}

// statistics is one reading.
type statistics struct {
	time    time.Time
	entries map[string]counted
	// truncated is true if a statement without an entry may still have been counted.
	truncated bool
	// sampled is true if a statement has an entry only once a session was seen with it.
	sampled bool
	// known has the names of the statements in earlier readings, by the keys of entries. It is an input.
	known map[string]string
	// paused is the time between the requests of the reading.
	paused time.Duration
	// averages is true if the amounts other than calls are rounded averages per call, which cannot be subtracted.
	averages bool
	// unavailable says why there are no entries for statements, and how to enable them.
	unavailable string
}

// add takes the column "id", which identifies a row across readings, and the counters.
func (s *statistics) add(of scope, name string, row map[string]string) {
	a := amounts{}
	for column, text := range row {
		if n, err := strconv.ParseUint(text, 10, 64); err == nil {
			a[column] = float64(n)
		}
	}
	s.entries[entryKey(of, row["id"])] = counted{of, name, a}
}

func entryKey(of scope, id string) string { return fmt.Sprint(of, "/", id) }

type statisticsReader interface {
	readStatistics(into *statistics, texts []string) error
}

// increase is the difference between two readings.
type increase struct {
	length time.Duration
	of     [scopes]amounts
}

func (x *increase) add(of scope, now, before amounts) {
	for column, n := range now {
		if x.of[of] == nil {
			x.of[of] = amounts{}
		}
		x.of[of][column] += n - before[column]
	}
}

// watched has the recent statistics of one statement.
type watched struct {
	requested time.Time
	last      statistics
	recent    []increase
}

// observe takes a reading that has only the statement's entries.
func (w *watched) observe(now statistics) {
	x := increase{length: now.time.Sub(w.last.time)}
	for id, e := range now.entries {
		before, known := w.last.entries[id]
		known = known || e.scope == ofStatement && !w.last.truncated && !w.last.sampled && w.last.unavailable == ""
		if now.averages {
			e.amounts, before.amounts = e.amounts.times(e.amounts["calls"]), e.amounts.times(before.amounts["calls"])
		}
		for column, n := range e.amounts {
			known = known && n >= before.amounts[column] // otherwise it was reset or evicted
		}
		if known && !maps.Equal(e.amounts, before.amounts) {
			x.add(e.scope, e.amounts, before.amounts)
		}
	}

	if !w.last.time.IsZero() {
		w.recent = append(w.recent[max(0, len(w.recent)+1-recentReadings):], x)
	}
	w.last = now
}

func (w *watched) evidence() (lines []string, measured bool) {
	if len(w.recent) == 0 {
		return []string{"unknown: " + cmp.Or(w.last.unavailable, "they need two readings, which take about 20 seconds")}, false
	}

	var sum increase
	for _, x := range w.recent {
		sum.length += x.length
		for of := range scopes {
			sum.add(of, x.of[of], nil)
		}
	}

	length := sum.length.Round(time.Second)
	calls := sum.of[ofStatement]["calls"]
	if calls > 0 {
		lines = append(lines, fmt.Sprintf("per call, for %.0f calls in %v: %s", calls, length, sum.of[ofStatement].describe(calls)))
	} else if w.last.sampled && len(w.last.statements()) == 0 && w.last.unavailable == "" {
		lines = append(lines, "unknown for this statement: no session was seen with its complete text and a query_id "+
			"(see track_activity_query_size and compute_query_id)")
	} else if w.last.truncated && w.last.unavailable == "" {
		lines = append(lines, fmt.Sprintf("unknown for this statement: only %d of the server's similar statements are read", maxEntries))
	} else {
		lines = append(lines, "unknown for this statement: "+
			cmp.Or(w.last.unavailable,
				fmt.Sprintf("the server counted no finished call with this text in %v (see docs/diagnosis.md)", length)))
	}

	if a := sum.of[ofTable]; a != nil {
		lines = append(lines, fmt.Sprintf("all statements on its tables in the probe's database, in %v: %s", length, a.describe(1)))
	}
	if a := sum.of[ofServer]; a != nil && calls == 0 {
		lines = append(lines, fmt.Sprintf("all statements of the server, in %v: %s", length, a.describe(1)))
	}
	return lines, calls > 0
}

// Statistics describes what an instance's server has counted recently for a normalized statement, without blocking.
// The first call starts the readings. measured is true if there are figures for the statement itself. The lines
// contain no part of any statement, and there are none for an engine without such statistics.
func (p *Prober) Statistics(id string, e state.Engine, text string) (lines []string, measured bool) {
	w := p.workerOf(id)
	switch {
	case !e.Description().Inspected || e.Wire() == state.WireRedis:
		return nil, false
	case w == nil:
		return []string{"unknown: they need a login (spec.probe of the policy)"}, false
	case text == "":
		return []string{"unknown: they need the statement's text, which is unread or hidden by spec.statements"}, false
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	x := &w.inspection
	x.forgetStatements()
	if x.watched[text] == nil {
		if len(x.watched) == maxWatched {
			return []string{fmt.Sprintf("unknown: they are read for only %d statements at a time", maxWatched)}, false
		}
		x.watched[text] = &watched{}
	}

	x.watched[text].requested = time.Now()
	w.inspectSoon()
	if last := x.watched[text].last.time; w.active.ReadOnly == nil && time.Since(last) > watchTimeout {
		return []string{"unknown: the probe gets no answer (see the policy's Probed condition)"}, false
	}
	return x.watched[text].evidence()
}

func (x *inspection) forgetStatements() {
	if x.watched == nil {
		x.watched = map[string]*watched{}
	}
	maps.DeleteFunc(x.watched, func(_ string, w *watched) bool { return time.Since(w.requested) > watchTimeout })
}

func (w *worker) knownStatements() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := map[string]string{}
	for _, x := range w.inspection.watched {
		maps.Copy(known, x.last.statements())
	}
	return known
}

// statements returns the names of the statements, by the keys of their entries.
func (s statistics) statements() map[string]string {
	names := map[string]string{}
	for key, e := range s.entries {
		if e.scope == ofStatement {
			names[key] = e.name
		}
	}
	return names
}

func (w *worker) updateStatistics(s statisticsReader, texts []string) error {
	now := statistics{time: time.Now(), entries: map[string]counted{}, known: w.knownStatements()}
	var err error
	allowance := w.prober.Budgets.Of(w.target.ID)
	if declined := allowance.Afford(statisticsTime); declined != nil {
		now.unavailable = declined.Error()
	} else {
		err = s.readStatistics(&now, texts)
		allowance.Spend(time.Since(now.time) - now.paused)
	}

	pause := min(max(statisticsPause, statisticsFactor*time.Since(now.time)), 2*watchTimeout)
	if err != nil {
		now.unavailable = "they cannot be read: " + asFailure(err).Error()
		pause = max(pause, watchTimeout)
	}
	selected := map[string]statistics{}
	for _, text := range texts {
		selected[text] = now.selectFor(text)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	// The next request comes one step of the diagnosis later, and must not be just too early.
	w.inspection.statisticsDue = now.time.Add(pause - time.Second)
	for text, own := range selected {
		if x := w.inspection.watched[text]; x != nil {
			x.observe(own)
		}
	}
	return err
}
