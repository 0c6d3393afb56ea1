package recordstore

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

const (
	// These limit the groups of a search, and the bytes of their keys. Further keys share one group.
	maxGroups   = 2000
	maxKeyBytes = 1 << 20
	// These limit the distinct values that a search remembers, and their bytes.
	maxValues     = maxGroups * agentpb.MaxDimensions
	maxValueBytes = 2 << 20
)

// valueID numbers a value of a dimension from 1. A value beyond the limits has 0.
type valueID uint16

// groupKey has a valueID for each dimension, of valueBits each.
type groupKey uint64

const valueBits = 16

// A key has room for all dimensions.
const _ groupKey = 1<<(agentpb.MaxDimensions*valueBits) - 1

func keyPart(dimension int, id valueID) groupKey { return groupKey(id) << (dimension * valueBits) }

func (k groupKey) at(dimension int) valueID { return valueID(k >> (dimension * valueBits)) }

// groups sums up records. It never builds the combinations of a record's values, so its memory depends only on the limits.
type groups struct {
	by       []string
	byKey    map[groupKey]*group
	keyBytes int
	// other has the keys beyond the limits.
	other group

	// values has the value of each valueID, one place earlier.
	values     []string
	ids        map[string]valueID
	valueBytes int
	scratch    []string

	// These cache the definitions of the current segment, by their numbers. The last place is for those that are lost.
	statements, sessions []coordinates
	// lists has the memory of their lists.
	lists []valueID
}

// coordinates are the values of a definition, in the dimensions that belong to its type.
type coordinates struct {
	known bool
	// key has the dimensions with one value, and lists those with several.
	key          groupKey
	lists        [agentpb.MaxDimensions][]valueID
	combinations uint32
	// lost is the reason if its tables are missing.
	lost string
}

// combination returns one of the keys, counted from 0.
func (c *coordinates) combination(n uint32) groupKey {
	key := c.key
	for i := range c.lists {
		if length := uint32(len(c.lists[i])); length > 0 {
			key |= keyPart(i, c.lists[i][n%length])
			n /= length
		}
	}
	return key
}

// group has its times in microseconds.
type group struct {
	keys                        []string
	text                        string
	needsText                   bool
	count, failed               uint64
	total, longest, first, last int64
}

func newGroups(by []string) groups {
	if len(by) == 0 {
		return groups{}
	}

	return groups{
		by: by, byKey: map[groupKey]*group{}, ids: map[string]valueID{},
		statements: make([]coordinates, maxNumber+1), sessions: make([]coordinates, maxNumber+1),
	}
}

// add counts a record in each of its groups. It has several if it has several tables or rules. It returns the reason
// if the record's tables are missing.
func (all *groups) add(h head, r *reader) (lost string) {
	s, who := r.definitionsOf(h)
	ofStatement := all.ofStatement(min(h.statement, maxNumber), s, r)
	ofSession := all.ofSession(min(h.session, maxNumber), who)

	overflows := false
	for n := range ofStatement.combinations {
		g := all.find(ofSession.key | ofStatement.combination(n))
		if g == nil {
			overflows = true
			continue
		}

		g.add(h, s)
		if g.needsText {
			t, _ := r.textOf(s) // another record of the digest may have it
			g.text = t.statement
			g.needsText = g.text == ""
		}
	}

	if overflows {
		all.other.add(h, s)
	}
	return ofStatement.lost
}

func (g *group) add(h head, s *statement) {
	g.count++
	g.failed += flag(s.kind == record.KindFailed || s.kind == record.KindRefused)
	g.total += h.duration
	g.longest = max(g.longest, h.duration)
	g.first = min(cmp.Or(g.first, h.end), h.end)
	g.last = max(g.last, h.end)
}

// find returns nil for a key beyond the limits.
func (all *groups) find(key groupKey) *group {
	if g := all.byKey[key]; g != nil {
		return g
	}
	if len(all.byKey) >= maxGroups || all.keyBytes >= maxKeyBytes {
		return nil
	}
	for i := range all.by {
		if key.at(i) == 0 {
			return nil
		}
	}

	g := &group{keys: make([]string, len(all.by)), needsText: slices.Contains(all.by, agentpb.ByDigest)}
	for i := range g.keys {
		g.keys[i] = all.values[key.at(i)-1]
		all.keyBytes += len(g.keys[i])
	}
	all.byKey[key] = g
	return g
}

func (all *groups) idOf(value string) valueID {
	if id, ok := all.ids[value]; ok {
		return id
	}
	if len(all.values) >= maxValues || all.valueBytes >= maxValueBytes {
		return 0
	}

	value = strings.Clone(value) // it can be a small part of a list
	all.values = append(all.values, value)
	all.valueBytes += len(value)
	all.ids[value] = valueID(len(all.values))
	return all.ids[value]
}

func (all *groups) ofSession(number uint64, who *session) *coordinates {
	c := &all.sessions[number]
	if c.known {
		return c
	}

	*c = coordinates{known: true}
	for i, dimension := range all.by {
		if value, ok := who.valueOf(dimension); ok {
			c.key |= keyPart(i, all.idOf(value))
		}
	}
	return c
}

func (all *groups) ofStatement(number uint64, s *statement, r *reader) *coordinates {
	c := &all.statements[number]
	if c.known {
		return c
	}

	*c = coordinates{known: true, combinations: 1}
	var tables sqltext.TableUses
	if slices.Contains(all.by, agentpb.ByTable) {
		tables, c.lost = r.tablesOf(s)
	}

	for i, dimension := range all.by {
		all.scratch = appendValues(all.scratch[:0], dimension, s, tables)

		switch ids := all.distinctIDs(all.scratch); len(ids) {
		case 0:
		case 1:
			c.key |= keyPart(i, ids[0])
		default:
			c.lists[i] = ids
			c.combinations *= uint32(len(ids))
		}
	}
	return c
}

// distinctIDs returns a list that is valid until the segment ends.
func (all *groups) distinctIDs(values []string) []valueID {
	start := len(all.lists)
	for _, value := range values {
		all.lists = append(all.lists, all.idOf(value))
	}

	ids := all.lists[start:]
	slices.Sort(ids)
	return slices.Compact(ids)
}

// valueOf returns false for a dimension of the statement.
func (s *session) valueOf(dimension string) (string, bool) {
	switch dimension {
	case agentpb.ByUser:
		return s.user, true
	case agentpb.ByClient:
		return hostOf(s), true
	case agentpb.ByDatabase:
		return s.database, true
	case agentpb.ByApplication:
		return s.application, true
	}
	return "", false
}

// appendValues appends nothing for a dimension of the session. Otherwise it appends at least one value, which can be empty.
func appendValues(values []string, dimension string, s *statement, tables sqltext.TableUses) []string {
	before := len(values)

	switch dimension {
	case agentpb.ByUser, agentpb.ByClient, agentpb.ByDatabase, agentpb.ByApplication:
		return values
	case agentpb.ByKind:
		return append(values, s.kind)
	case agentpb.ByDigest:
		return append(values, s.digest)
	case agentpb.ByError:
		return append(values, s.code)
	case agentpb.ByRule:
		values = append(values, s.rules.List()...)
	case agentpb.ByTable:
		for u := range tables.All() {
			values = append(values, u.String())
		}
	default:
		return append(values, s.tags.Get(strings.TrimPrefix(dimension, state.TagDimension)))
	}

	if len(values) == before {
		return append(values, "")
	}
	return values
}

func (all *groups) endSegment() {
	for i := range all.statements {
		all.statements[i].known = false
		all.sessions[i].known = false
	}
	all.lists = all.lists[:0]
}

func (all *groups) list() (out []*agentpb.RecordGroup) {
	for _, g := range all.byKey {
		out = append(out, g.message())
	}
	if all.other.count > 0 {
		out = append(out, all.other.message())
	}
	return out
}

func (g *group) message() *agentpb.RecordGroup {
	duration := func(n int64) *durationpb.Duration { return durationpb.New(time.Duration(n) * time.Microsecond) }
	return &agentpb.RecordGroup{
		Keys: g.keys, Text: g.text, Count: g.count, Failed: g.failed, Total: duration(g.total), Longest: duration(g.longest),
		First: timestamppb.New(time.UnixMicro(g.first)), Last: timestamppb.New(time.UnixMicro(g.last)),
	}
}
