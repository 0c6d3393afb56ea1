package recordstore

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash/maphash"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

const (
	// An instance uses at most one of minShares parts of the size limit, which bounds the time of a search.
	minShares = 16
	// A segment ends at about one of segmentsPerShare parts of that, after segmentSpan, or with maxDefinitions.
	segmentsPerShare = 128
	minSegmentBytes  = 32 << 10
	maxSegmentBytes  = 1 << 20
	segmentSpan      = 24 * time.Hour
	maxDefinitions   = 1024
	// lateness is how long before its segment's start a record can have ended.
	lateness = time.Minute
	// These limit the bytes that wait for the disk: of one category of an instance, and in all. Categories that can
	// flood get half of the latter.
	maxPending       = 256 << 10
	maxPendingOfNode = 8 << 20
)

// Store is safe for concurrent use, except that only one goroutine may call Flush.
type Store struct {
	root     string
	maxBytes int64
	seed     maphash.Seed
	opened   time.Time
	// files is the state of Flush.
	files
	spans spanCache
	// urgent has a value while a rare record waits for Flush.
	urgent chan struct{}

	mu sync.Mutex
	// instances has those with a segment or a gap in memory, by directory.
	instances map[string]*instance
	dirs      map[string]string
	// routines has those of the instances with a recent change, by directory.
	routines map[string]*routine
	pending  int
	// stalled is true if the last Flush has left records in memory.
	stalled bool
	scratch []byte
}

type instance struct {
	// segments are open, or have pending entries. The last of each category can be open.
	segments  []*segment
	pending   map[category]int
	lastStart int64
	// missed are the gaps that have no record yet.
	missed map[gapCause]*Gap
}

// segment is the state of a segment that is being written.
type segment struct {
	name
	// numbers has those of the definitions and texts that a new record can refer to, by hash.
	numbers map[uint64]uint64
	// closed is true once the segment takes no further record.
	closed bool
	counts [textEntry + 1]uint64
	// longest is the highest duration among the pending records.
	longest        float64
	records, texts part
}

// part is a file of a segment, and the entries of its next frames. Those only grow until they are written.
type part struct {
	// finished is true for a file that the writer has forgotten, so that only its size tells what is written.
	finished bool
	written  int64
	pending  []byte
	// room is what the last frame may still take, in bytes.
	room int
}

// New returns a Store in a directory, without touching the disk.
func New(root string, maxBytes int64) *Store {
	return &Store{
		root: root, maxBytes: maxBytes, seed: maphash.MakeSeed(), instances: map[string]*instance{}, dirs: map[string]string{},
		files:  files{used: map[string]usage{}, textless: map[string]bool{}},
		urgent: make(chan struct{}, 1), routines: map[string]*routine{}, opened: time.Now(),
	}
}

// Urgent receives a value when a rare record, such as that of a DROP, waits for Flush.
func (s *Store) Urgent() <-chan struct{} { return s.urgent }

// Exists reports whether any Store has used the directory.
func (s *Store) Exists() bool {
	_, err := os.Stat(s.root)
	return err == nil
}

// Has reports whether an instance may have records on disk.
func (s *Store) Has(key string) bool {
	_, err := os.Stat(s.dirOf(key))
	return !errors.Is(err, fs.ErrNotExist)
}

func (s *Store) dirOf(key string) string {
	const nameBytes = 8
	sum := sha256.Sum256([]byte(key))
	return filepath.Join(s.root, hex.EncodeToString(sum[:nameBytes]))
}

func (s *Store) maxShare() int64 { return s.maxBytes / minShares }

// instanceAt creates the instance if necessary. The caller holds mu.
func (s *Store) instanceAt(dir string) *instance {
	if s.instances[dir] == nil {
		s.instances[dir] = &instance{pending: map[category]int{}, missed: map[gapCause]*Gap{}}
	}
	return s.instances[dir]
}

// Keep implements record.Keeper.
func (s *Store) Keep(key string, r record.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dirs[key] == "" {
		s.dirs[key] = s.dirOf(key)
	}
	dir := s.dirs[key]
	in := s.instanceAt(dir)
	if r.Kind == record.KindGap {
		in.miss(Gap{Kind: r.Class, Reason: r.Reason, Count: r.Rows, Since: r.Since, Until: r.Time})
		return
	}

	c := categoryOf(&r)
	if c.isRare() {
		c = s.routineAt(dir).classify(s.seed, c, &r)
	}
	if c.isRare() {
		select {
		case s.urgent <- struct{}{}:
		default:
		}
	}

	if s.hasRoom(in, c, &r) {
		s.add(in, c, &r, r.Time)
		return
	}
	reason := agentpb.GapRate
	if s.stalled {
		reason = agentpb.GapDisk
	}
	in.miss(Gap{Kind: string(c), Reason: reason, Count: 1, Since: r.Time, Until: r.Time})
}

// routineAt creates it if necessary. The caller holds mu.
func (s *Store) routineAt(dir string) *routine {
	if s.routines[dir] == nil {
		s.routines[dir] = &routine{}
	}
	return s.routines[dir]
}

// hasRoom reports whether a record may wait for the disk. The slowest ones of a flood still may.
func (s *Store) hasRoom(in *instance, c category, r *record.Record) bool {
	own := maxPending
	all := maxPendingOfNode
	if open := in.open(c); open != nil && r.DurationSeconds > 2*open.longest {
		own *= 2
	} else if !c.isRare() {
		all /= 2
	}
	// An instance with few records does not suffer from the floods of others.
	const reserved = 4 << 10
	return in.pending[c] < reserved || in.pending[c] < own && s.pending < all
}

func (in *instance) open(c category) *segment {
	for _, x := range in.segments {
		if x.category == c && !x.closed {
			return x
		}
	}
	return nil
}

// add encodes a record. now selects its segment.
func (s *Store) add(in *instance, c category, r *record.Record, now time.Time) {
	x := in.open(c)
	if x != nil && (!x.covers(now) || x.definitions() >= maxDefinitions) {
		x.close()
		x = nil
	}
	if x == nil {
		// Records can have the same time, but segments cannot.
		start := now.UnixMicro()
		if start <= in.lastStart && start > in.lastStart-lateness.Microseconds() {
			start = in.lastStart + 1
		}
		x = &segment{name: name{start, c}, numbers: map[uint64]uint64{}}
		in.lastStart = start
		in.segments = append(in.segments, x)
	}

	before := x.pendingBytes()
	x.startFrame(&x.records)
	var text uint64
	if r.Statement != "" {
		s.scratch = appendStrings(s.scratch[:0], r.Statement, string(r.Tables))
		text = 1 + s.define(x, &x.texts, textEntry)
	}

	s.scratch = appendStatement(s.scratch[:0], r, text)
	statement := s.define(x, &x.records, statementEntry)
	s.scratch = appendSession(s.scratch[:0], r)
	session := s.define(x, &x.records, sessionEntry)
	s.scratch = appendRecord(s.scratch[:0], r, x.start, statement, session)
	x.records.append(recordEntry, s.scratch)
	x.longest = max(x.longest, r.DurationSeconds)
	s.account(in, c, x.pendingBytes()-before)
}

// define returns the number of the definition in scratch, and adds it to the segment if it is new.
func (s *Store) define(x *segment, p *part, kind byte) uint64 {
	hash := maphash.Bytes(s.seed, s.scratch) + uint64(kind)
	number, ok := x.numbers[hash]
	if ok {
		return number
	}

	if kind == textEntry {
		x.startFrame(p)
	}
	number = x.counts[kind]
	x.numbers[hash] = number
	x.counts[kind]++
	p.append(kind, s.scratch)
	return number
}

// startFrame starts a frame of a part if its last one is full or written. A rare record then repeats its definitions,
// so that it depends on no other frame.
func (x *segment) startFrame(p *part) {
	if p.room > 0 {
		return
	}

	p.room = frameBytes
	p.pending = appendPosition(p.pending, position{
		statements: uint16(x.counts[statementEntry]),
		sessions:   uint16(x.counts[sessionEntry]),
		texts:      uint16(x.counts[textEntry]),
	})
	if p == &x.records && (x.category.isRare() || x.category == gap) {
		clear(x.numbers)
	}
}

func (p *part) append(kind byte, content []byte) {
	before := len(p.pending)
	p.pending = appendEntry(p.pending, kind, content)
	p.room -= len(p.pending) - before
}

func (x *segment) definitions() uint64 {
	return x.counts[statementEntry] + x.counts[sessionEntry] + x.counts[textEntry]
}

func (s *Store) account(in *instance, c category, bytes int) {
	in.pending[c] += bytes
	s.pending += bytes
}

func (x *segment) close() {
	x.closed = true
	x.numbers = nil
}

func (x *segment) pendingBytes() int { return len(x.records.pending) + len(x.texts.pending) }
