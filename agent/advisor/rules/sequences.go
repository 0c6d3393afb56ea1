package rules

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// A sequence fails from maxUsedShare of its range, or if it ends within minSequenceLife.
	maxUsedShare    = 0.75
	minSequenceLife = 90 * 24 * time.Hour
	// minRatePeriod keeps one bulk load from failing a sequence that has much of its range left.
	minRatePeriod = 20 * time.Hour
)

// SequenceReading is the Left of a sequence at an earlier inspection.
type SequenceReading struct {
	Left float64   `json:"left"`
	At   time.Time `json:"at"`
}

// SequenceName identifies a sequence on a server.
func SequenceName(q catalog.Sequence) string { return dotted(q.Database, q.Schema, q.Table) }

func sequences(in *Input, r *result) {
	r.describe("widen the columns to bigint after checking that clients accept it; at the end of the range, every insert fails",
		"checked %s", units.Counted(len(in.Risks.Sequences), "sequence"))

	tables := in.tablesByName()
	for _, q := range in.Risks.Sequences {
		used := 1 - q.Left/q.Range
		end, observed := in.endOf(q)
		endsSoon := !end.IsZero() && observed >= minRatePeriod && end.Sub(in.Now) < minSequenceLife
		if used < maxUsedShare && !endsSoon {
			continue
		}

		outlook := "a later inspection will estimate when it ends"
		switch {
		case q.Left == 0:
			outlook = "inserts fail"
		case !end.IsZero():
			outlook = fmt.Sprintf("at the rate of the last %s, it ends on %s", period(observed), end.UTC().Format(time.DateOnly))
		case observed >= minRatePeriod:
			outlook = fmt.Sprintf("at the rate of the last %s, it lasts for more than %s", period(observed), period(forecast.Horizon))
		}

		limit := "the range of " + q.Type
		if q.Capped {
			limit = "its range"
		}
		r.add(SequenceName(q), in.widen(q, tables), "has used %s of %s, and %.0f are left; %s", units.Percent(used), limit, q.Left, outlook)
	}
}

// endOf returns when a sequence ends, if that is foreseeable, and the period for which its rate is known.
func (in *Input) endOf(q catalog.Sequence) (end time.Time, observed time.Duration) {
	earlier, known := in.EarlierSequences[SequenceName(q)]
	if !known || !in.Now.After(earlier.At) {
		return time.Time{}, 0
	}

	observed = in.Now.Sub(earlier.At)
	growth := forecast.Steady((earlier.Left - q.Left) / observed.Seconds())
	return growth.Reaches(in.Now, 0, q.Left).Expected, observed
}

func (in *Input) widen(q catalog.Sequence, tables tablesByName) string {
	switch {
	case q.Capped:
		return "if the application accepts other values, move the sequence's MAXVALUE or MINVALUE"
	case strings.HasPrefix(q.Type, "bigint"):
		return "no integer type is wider: continue in a range of values that is still free"
	}

	var statements, names []string
	var rewritten []*catalog.Table
	entangled := false
	for _, column := range q.Columns {
		table := in.identifier(column.Schema, column.Table)
		change := "ALTER COLUMN " + in.identifier(column.Column) + " TYPE bigint"
		if in.Engine != state.PostgreSQL {
			_, sign, _ := strings.Cut(column.Type, " ")
			change = "MODIFY " + in.identifier(column.Column) + strings.TrimRight(" bigint "+sign, " ") + " NOT NULL AUTO_INCREMENT"
		}

		statements = append(statements, "ALTER TABLE "+table+" "+change+";")
		names = append(names, dotted(column.Schema, column.Table, column.Column))
		rewritten = append(rewritten, tables.find(q.Database, column.Name))
		entangled = entangled || column.Entangled
	}

	if entangled {
		return "in a maintenance window, change " + some(names) + " to bigint, together with the sequence, views, partitions and " +
			"foreign keys that depend on the type, and keep the rest of the definition"
	}
	if in.Engine == state.PostgreSQL {
		statements = append(statements, "ALTER SEQUENCE "+in.identifier(q.Schema, q.Table)+" AS bigint;")
	}
	return in.rewrite(q.Database, rewritten, statements)
}
