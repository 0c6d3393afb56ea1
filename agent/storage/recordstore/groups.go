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
	"github.com/mooring-dev/mooring/agent/statements/record"
)

const (
	// These limit the groups of a search, and the bytes of their keys. Further keys share one group.
	maxGroups, maxKeyBytes = 2000, 1 << 20
	// These limit the distinct values that a search remembers, and their bytes.
	maxValues, maxValueBytes = maxGroups * agentpb.MaxDimensions, 2 << 20
)

// valueID numbers a value of a dimension from 1. A value beyond the limits has 0.
type valueID uint16

// groupKey has a value for each dimension. The group of the keys beyond the limits has the zero value.
type groupKey [agentpb.MaxDimensions]valueID

// groups sums up records. It never builds the combinations of a record's values, so its memory depends only on the limits.
type groups struct {
	by       []string
	byKey    map[groupKey]*group
	keyBytes int

	// values has the value of each valueID, one place earlier.
	values     []string
	ids        map[string]valueID
	valueBytes int

	// These cache the definitions of the current segment, by their numbers. The last place is for those that are lost.
	statements, sessions [maxNumber + 1]*coordinates
}

// coordinates are the values of a definition, in the dimensions that belong to its type.
type coordinates struct {
	values [agentpb.MaxDimensions][]valueID
	// lost is the reason if its tables are missing.
	lost string
}

// group has its times in microseconds.
type group struct {
	keys                        []string
	text                        string
	count, failed               uint64
	total, longest, first, last int64
}

// add counts a record in each of its groups. It has several if it has several tables or rules. It returns the reason
// if the record's tables are missing.
func (all *groups) add(h head, r *reader) (lost string) {
	s, who := r.definitionsOf(h)
	ofStatement := all.ofStatement(min(h.statement, maxNumber), s, r)
	ofSession := all.ofSession(min(h.session, maxNumber), who)

	values := ofStatement.values
	combinations := 1
	for i := range all.by {
		if values[i] == nil {
			values[i] = ofSession.values[i]
		}
		combinations *= len(values[i])
	}

	overflows := false
	for n := range combinations {
		var key groupKey
		for i := range all.by {
			key[i] = values[i][n%len(values[i])]
			n /= len(values[i])
		}

		g := all.find(key)
		if g == nil {
			overflows = true
			continue
		}
		g.add(h, s)
		if g.text == "" && slices.Contains(all.by, agentpb.ByDigest) {
			t, _ := r.textOf(s) // another record of the digest may have it
			g.text = t.statement
		}
	}

	if overflows {
		all.create(groupKey{}, nil).add(h, s)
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
	if slices.Contains(key[:len(all.by)], 0) {
		return nil
	}
	if g := all.byKey[key]; g != nil {
		return g
	}
	if len(all.byKey) >= maxGroups || all.keyBytes >= maxKeyBytes {
		return nil
	}

	keys := make([]string, len(all.by))
	for i := range keys {
		keys[i] = all.values[key[i]-1]
		all.keyBytes += len(keys[i])
	}
	return all.create(key, keys)
}

// create returns the group of a key, which may exist already.
func (all *groups) create(key groupKey, keys []string) *group {
	if all.byKey == nil {
		all.byKey = map[groupKey]*group{}
	}
	if all.byKey[key] == nil {
		all.byKey[key] = &group{keys: keys}
	}
	return all.byKey[key]
}

func (all *groups) idOf(value string) valueID {
	if id, ok := all.ids[value]; ok {
		return id
	}
	if len(all.values) >= maxValues || all.valueBytes >= maxValueBytes {
		return 0
	}

	if all.ids == nil {
		all.ids = map[string]valueID{}
	}
	value = strings.Clone(value) // it can be a small part of a list
	all.values = append(all.values, value)
	all.valueBytes += len(value)
	all.ids[value] = valueID(len(all.values))
	return all.ids[value]
}

func (all *groups) ofSession(number uint64, who *session) *coordinates {
	if c := all.sessions[number]; c != nil {
		return c
	}

	c := &coordinates{}
	for i, dimension := range all.by {
		if value, ok := who.valueOf(dimension); ok {
			c.values[i] = []valueID{all.idOf(value)}
		}
	}
	all.sessions[number] = c
	return c
}

func (all *groups) ofStatement(number uint64, s *statement, r *reader) *coordinates {
	if c := all.statements[number]; c != nil {
		return c
	}

	c := &coordinates{}
	var t text
	if slices.Contains(all.by, agentpb.ByTable) {
		t, c.lost = r.textOf(s)
	}
	for i, dimension := range all.by {
		for _, value := range valuesOf(dimension, s, t) {
			c.values[i] = append(c.values[i], all.idOf(value))
		}
		slices.Sort(c.values[i])
		c.values[i] = slices.Compact(c.values[i])
	}
	all.statements[number] = c
	return c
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

// valuesOf returns nil for a dimension of the session. Otherwise it returns at least one value, which can be empty.
func valuesOf(dimension string, s *statement, t text) (values []string) {
	switch dimension {
	case agentpb.ByUser, agentpb.ByClient, agentpb.ByDatabase, agentpb.ByApplication:
		return nil
	case agentpb.ByKind:
		return []string{s.kind}
	case agentpb.ByDigest:
		return []string{s.digest}
	case agentpb.ByError:
		return []string{s.code}
	case agentpb.ByRule:
		values = s.rules.List()
	case agentpb.ByTable:
		for u := range t.tables.All() {
			values = append(values, u.String())
		}
	default:
		return []string{s.tags.Get(strings.TrimPrefix(dimension, state.TagDimension))}
	}
	if len(values) == 0 {
		return []string{""}
	}
	return values
}

func (all *groups) endSegment() {
	clear(all.statements[:])
	clear(all.sessions[:])
}

func (all *groups) list() (out []*agentpb.RecordGroup) {
	duration := func(n int64) *durationpb.Duration { return durationpb.New(time.Duration(n) * time.Microsecond) }
	for _, g := range all.byKey {
		out = append(out, &agentpb.RecordGroup{
			Keys: g.keys, Text: g.text, Count: g.count, Failed: g.failed, Total: duration(g.total), Longest: duration(g.longest),
			First: timestamppb.New(time.UnixMicro(g.first)), Last: timestamppb.New(time.UnixMicro(g.last)),
		})
	}
	return out
}
