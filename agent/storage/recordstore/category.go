package recordstore

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// category is a kind of record that competes only with itself. It is the extension of its files.
type category string

const (
	slow      category = record.KindSlow
	failed    category = record.KindFailed
	refused   category = record.KindRefused
	ddl       category = record.KindDDL
	privilege category = record.KindPrivilege
	drop      category = record.KindDrop
	rule      category = agentpb.CategoryRule
	gap       category = record.KindGap
	// temporary has the DDL of temporary tables, and repeated any other change that has become routine.
	temporary category = agentpb.CategoryTemporary
	repeated  category = agentpb.CategoryRepeated
	// large has the writes of many rows.
	large category = "large"
	// These have the ordinary statements of an audit, and the name of their class.
	reads      category = record.KindRead
	writes     category = record.KindWrite
	statements category = record.KindStatement
)

// mayMatch reports whether a filter can select a record of the category. Ordinary statements would bury the others, so a
// filter must name their class.
func (c category) mayMatch(f *agentpb.RecordFilter) bool {
	switch c {
	case reads, writes, statements:
		return f.GetRule() == "" && slices.Contains(f.GetKinds(), string(c))
	case large:
		return f.GetRule() == "" && (len(f.GetKinds()) == 0 || slices.Contains(f.GetKinds(), record.KindWrite))
	}
	return f.MayMatch(string(c))
}

// isOptional reports whether the gaps of the category are only of interest to the searches that it can match.
func (c category) isOptional() bool {
	return c == large || c == reads || c == writes || c == statements
}

// isRare reports whether the records of a category are worth a prompt flush and frames that stand alone.
func (c category) isRare() bool { return c == drop || c == privilege || c == ddl }

// kind returns the most likely kind of a record.
func (c category) kind() string {
	switch c {
	case drop, temporary, repeated:
		return record.KindDDL
	case rule:
		return record.KindStatement
	case large:
		return record.KindWrite
	}
	return string(c)
}

// categoryOf keeps failed attempts apart from changes that took effect, because any client can make many.
func categoryOf(r *record.Record) category {
	switch {
	case r.Kind == record.KindRefused:
		return refused
	case r.Kind != record.KindFailed && r.Class == record.KindPrivilege:
		return privilege
	case r.Kind != record.KindFailed && r.Drops:
		return drop
	case r.Kind != record.KindFailed && r.Class == record.KindDDL:
		return ddl
	case r.Rules != "":
		return rule
	case r.Kind == record.KindFailed:
		return failed
	case r.Ordinary:
		return category(r.Class)
	case r.Kind == record.KindWrite:
		return large
	}
	return slow
}

const (
	// A change is routine once its user has run it maxRepeats times within repeatPeriod.
	maxRepeats   = 100
	repeatPeriod = 24 * time.Hour
	// maxRemembered limits the changes and the temporary tables that are remembered of an instance, in each of two generations.
	maxRemembered = 512
)

// routine recognizes the changes that an application makes all day, so that they do not push out the rare ones.
type routine struct {
	// repeats counts the changes since a time.
	repeats recent[int]
	since   time.Time
	// tables has the temporary tables that sessions have created.
	tables recent[bool]
	// used is the time of the latest change.
	used time.Time
}

// recent is a map by hash that forgets what has not been used for long.
type recent[V any] struct{ young, old map[uint64]V }

func (m *recent[V]) get(key uint64) V {
	if v, ok := m.young[key]; ok {
		return v
	}
	return m.old[key]
}

func (m *recent[V]) put(key uint64, v V) {
	if m.young == nil || len(m.young) >= maxRemembered {
		m.old = m.young
		m.young = map[uint64]V{}
	}
	m.young[key] = v
}

// classify returns the category of a change, which is c unless it is routine. It clears Drops if the text alone shows
// that the tables are temporary. What an earlier statement suggests is not certain, because of rollbacks.
func (x *routine) classify(seed maphash.Seed, c category, r *record.Record) category {
	x.used = r.Time
	if r.Time.Sub(x.since).Abs() >= repeatPeriod {
		x.repeats = recent[int]{}
		x.since = r.Time
	}

	if c != privilege && r.Rules == "" {
		switch r.Temporary.Apply(sessionTables{x, seed, r}) {
		case sqltext.CertainlyTemporary:
			r.Drops = false
			return temporary
		case sqltext.ProbablyTemporary:
			return temporary
		}
	}

	key := maphash.Comparable(seed, [...]string{r.Digest, r.Statement, r.User, r.Database})
	count := min(x.repeats.get(key), maxRepeats) + 1
	x.repeats.put(key, count)
	if count > maxRepeats {
		return repeated
	}
	return c
}

// sessionTables implements sqltext.TemporaryTables for the session of a record.
type sessionTables struct {
	*routine
	seed   maphash.Seed
	record *record.Record
}

func (s sessionTables) key(name string) uint64 {
	return maphash.Comparable(s.seed, [...]string{s.record.Client, s.record.User, name})
}

func (s sessionTables) Has(name string) bool { return s.tables.get(s.key(name)) }

func (s sessionTables) Set(name string, exists bool) { s.tables.put(s.key(name), exists) }
