package period

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// The kinds of changes that follow from the statements of a step. They are not stored.
const (
	ChangeWrite     state.ChangeKind = "write"
	ChangeStatement state.ChangeKind = "statement"
)

const (
	// routine is how often something can happen before it is part of the usual work.
	routine = 3
	// maxArrivals limits the statements that are listed as changes.
	maxArrivals = 6
)

// ChangeText returns the text of a change's statement, or else its detail.
func (v *View) ChangeText(e state.Change) string {
	text := v.History.Texts[e.Digest]
	if text != "" && (e.Kind == ChangeWrite || e.Kind == ChangeStatement) {
		return e.Detail + ": " + text
	}
	return cmp.Or(text, e.Detail)
}

// Arrivals returns the statements that were new or wrote unusually many rows around a time, the writes first.
func (v *View) Arrivals(at time.Time) []state.Change {
	var writes, added []state.Change
	seen := map[string]bool{}
	bulkSteps := map[string]int{}
	for i := range v.Steps {
		s := &v.Steps[i]
		if s.Start.Sub(at) > trend.Step {
			break
		}

		near := at.Sub(s.End()) < threshold.EventAge.Time()
		for j := range s.Digests {
			d := &s.Digests[j]
			bulk := IsWrite(d) && float64(d.Rows) >= threshold.BulkRows.Value() && d.Rows > d.Calls
			if bulk {
				bulkSteps[d.ID]++
			}

			e := state.Change{Time: s.End(), Digest: d.ID}
			switch {
			case !near || state.IsSpecialDigest(d.ID) || d.Operation == "ddl":
			case bulk && bulkSteps[d.ID] == 1 && i > 0:
				e.Kind = ChangeWrite
				e.Detail = fmt.Sprintf("%d rows by digest %s", d.Rows, d.ID)
				writes = append(writes, e)
			case !seen[d.ID] && v.History.IsNew(d.ID, s.Start):
				e.Kind = ChangeStatement
				e.Detail = "first call of digest " + d.ID
				added = append(added, e)
			}
			seen[d.ID] = true
		}
	}

	all := append(writes, added...)
	return all[:min(len(all), maxArrivals)]
}

// Touches reports whether DDL or a write changes a table of a digest. So does DDL on an existing object whose table is
// unknown. It is false if a text is missing, because the rest would be a guess.
func (v *View) Touches(e state.Change, digest string) bool {
	text := cmp.Or(v.History.Texts[e.Digest], e.Detail)
	changes := sqltext.Writes
	if e.Kind == state.ChangeDDL {
		changes = sqltext.Defines
	}

	changed := slices.DeleteFunc(v.usesOf(text), func(u sqltext.TableUse) bool { return u.Does&changes == 0 })
	if len(changed) == 0 {
		return e.Kind == state.ChangeDDL && v.isSQL() && changesExisting.MatchString(text)
	}

	for _, u := range v.usesOf(v.History.Texts[digest]) {
		// Either name can be folded.
		if slices.ContainsFunc(changed, func(c sqltext.TableUse) bool { return u.Matches(c.Name) || c.Matches(u.Name) }) {
			return true
		}
	}
	return false
}

// DroppedIndex reports whether an index that a digest may have used was dropped or disabled shortly before the run.
func (c *Comparison) DroppedIndex(digest string) bool {
	return slices.ContainsFunc(c.Events(), func(e state.Change) bool {
		if e.Kind != state.ChangeDDL || !dropsIndex.MatchString(c.View.ChangeText(e)) {
			return false
		}
		return c.View.Touches(e, digest)
	})
}

// dropsIndex also matches constraints, which have an index, and the commands of MongoDB.
var dropsIndex = regexp.MustCompile(`(?i)\bdrop (index|key|primary key|constraint)\b|\bdropindexes\b|\bindex \S+ (invisible|ignored)\b`)

// changesExisting matches DDL that can affect statements which have run before. Most new objects cannot.
var changesExisting = regexp.MustCompile(`(?i)^(alter|drop|rename|reindex|create (or replace|publication|rule|event|statistics)) `)

func (v *View) isSQL() bool {
	return v.Engine.Wire() == state.WirePostgreSQL || v.Engine.Wire() == state.WireMySQL
}

func (v *View) usesOf(text string) []sqltext.TableUse {
	switch {
	case v.isSQL():
		return slices.Collect(sqltext.UsesOf(sqlshape.DialectOf(v.Engine), strings.ToLower(text)).All())
	case v.Engine.Wire() == state.WireMongoDB:
		return slices.Collect(sqltext.UsesOf(sqltext.MongoDB, text).All())
	}
	return nil
}
