// Package sample keeps the text of one call of each digest, for the instances whose statements may be planned.
//
// A sample has literals. It stays in memory, and may be sent only to the server that it came from.
package sample

import (
	"bytes"
	"encoding/binary"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// maxBytes limits the samples of an instance, and entryBytes is the cost of one without its text.
	maxBytes   = 1 << 20
	entryBytes = 256
)

// Sample is one call of a statement.
type Sample struct {
	// Text is empty if it was incomplete, or if a plan does not depend on it.
	Text string
	// Types has the OIDs that a PostgreSQL client has declared for the parameters.
	Types []uint32
	// Database and User are "" if they are unknown.
	Database, User string
	// Own is true for a statement of the agent.
	Own bool
	// Prepared is true if the client can run the statement again without sending its text.
	Prepared bool
	Time     time.Time
	// read is the time of the last Get.
	read time.Time
}

// Store is safe for concurrent use. The zero value keeps nothing.
type Store struct {
	mu        sync.Mutex
	instances map[string]*samples
}

type samples struct {
	byDigest map[string]Sample
	bytes    int
}

// Watch sets the instances that have samples, and forgets those of all others.
func (s *Store) Watch(ids []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[string]*samples{}
	for _, id := range ids {
		next[id] = s.instances[id]
		if next[id] == nil {
			next[id] = &samples{byDigest: map[string]Sample{}}
		}
	}
	s.instances = next
}

// Enabled reports whether an instance's statements may be planned.
func (s *Store) Enabled(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.instances[id] != nil
}

// Add calls read unless the digest has a sample with a text. Keeping the first one keeps values from changing the plan.
// read parses a client's text, so it runs without the lock, which the tick needs. Add returns the digests whose
// samples have made room.
func (s *Store) Add(id, digest string, now time.Time, read func() Sample) (evicted []string) {
	all := s.reserve(id, digest, now)
	if all == nil {
		return nil
	}
	x := read()
	x.Time = now

	s.mu.Lock()
	defer s.mu.Unlock()
	all.put(digest, x)
	return all.trim(now)
}

// reserve returns nil unless a sample is wanted. It stores an empty one, so that a text on which the parser fails is not
// read again at once.
func (s *Store) reserve(id, digest string, now time.Time) *samples {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.instances[id]
	if all == nil {
		return nil
	}

	old, known := all.byDigest[digest]
	if known && (old.Text != "" || now.Sub(old.Time) < time.Minute) {
		return nil
	}

	old.Time = now
	all.put(digest, old)
	return all
}

func (all *samples) put(digest string, x Sample) {
	if old, known := all.byDigest[digest]; known {
		all.bytes -= old.size()
		x.read = old.read
	}
	all.byDigest[digest] = x
	all.bytes += x.size()
}

func (x Sample) size() int { return entryBytes + len(x.Text) }

// Get returns the zero Sample if there is none. A sample that is read is evicted last.
func (s *Store) Get(id, digest string, now time.Time) (x Sample) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if all := s.instances[id]; all != nil {
		x = all.byDigest[digest]
		if !x.Time.IsZero() {
			x.read = now
			all.byDigest[digest] = x
		}
	}
	return x
}

// Of reads the text of a request. That of PostgreSQL can continue with the rest of a Parse message.
func Of(d sqltext.Dialect, text []byte, truncated bool) (x Sample) {
	if d.Engine() == sqltext.PostgreSQL {
		var rest []byte
		text, rest, _ = bytes.Cut(text, []byte{0})
		const (
			countBytes = 2
			oidBytes   = 4
		)
		for rest = rest[min(len(rest), countBytes):]; len(rest) >= oidBytes; rest = rest[oidBytes:] {
			x.Types = append(x.Types, binary.BigEndian.Uint32(rest))
		}
	}

	x.Own = bytes.HasPrefix(bytes.TrimPrefix(text, []byte("SHOW ")), []byte("/* mooring */"))
	if x.Own || truncated || !utf8.Valid(text) {
		return x
	}
	// Passwords are in statements without a plan, and the values of an INSERT do not affect one.
	if parsed, err := sqlshape.Parse(d, string(text)); err == nil && len(parsed.Query.List) > 0 && !sqltext.Sensitive(d, text) {
		x.Text = string(text)
	}
	return x
}
