package recordstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const textsSuffix = ".texts"

// name identifies a segment in its directory. start is in Unix microseconds.
type name struct {
	start    int64
	category category
}

func (n name) path(dir string) string {
	return filepath.Join(dir, strconv.FormatInt(n.start, 10)+"."+string(n.category))
}

// covers reports whether a record of this time belongs in the segment.
func (n name) covers(t time.Time) bool {
	age := t.Sub(time.UnixMicro(n.start))
	return age > -lateness && age < segmentSpan
}

// listSegments returns those with either file, oldest first.
func listSegments(dir string) (all []name, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		digits, c, _ := strings.Cut(strings.TrimSuffix(e.Name(), textsSuffix), ".")
		if start, err := strconv.ParseInt(digits, 10, 64); err == nil {
			all = append(all, name{start, category(c)})
		}
	}
	slices.SortFunc(all, compareNames)
	return slices.Compact(all), ignoreMissing(err)
}

func compareNames(a, b name) int {
	return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.category, b.category))
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Round tells Flush what the history knows.
type Round struct {
	Now time.Time
	// Full means that nothing may be written, and Low that the files must not grow.
	Full, Low bool
	// Records before Expired are removed. It is zero while the clock is not trusted.
	Expired time.Time
	// NoText has the keys of the instances whose texts are hidden.
	NoText []string
}

// Flush writes what is pending, and removes what is hidden, expired or over the limit. What fails stays in memory.
func (s *Store) Flush(r Round) error {
	err := cmp.Or(s.scan(r), s.hideTexts(r.NoText))
	var writeErr error
	if !r.Full {
		_ = os.MkdirAll(s.root, 0o700) // for Exists; a write reports the error
		writeErr = s.writeAll(r.Now)
	}
	s.mu.Lock()
	s.stalled = r.Full || writeErr != nil
	s.mu.Unlock()
	return cmp.Or(writeErr, s.shrink(r.Low), err)
}

func (s *Store) writeAll(now time.Time) (err error) {
	for dir, segments := range s.takeStock(now) {
		for _, x := range segments {
			err = cmp.Or(err, s.write(dir, x, now))
		}
	}
	return err
}

// takeStock turns gaps into records, forgets what is complete, and returns the segments with pending entries.
func (s *Store) takeStock(now time.Time) map[string][]*segment {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.routines, func(_ string, x *routine) bool { return now.Sub(x.used).Abs() >= repeatPeriod })

	due := map[string][]*segment{}
	for dir, in := range s.instances {
		if len(in.missed) > 0 && in.pending[gap] == 0 {
			for _, g := range in.missed {
				s.add(in, gap, g.record(), now)
			}
			clear(in.missed)
		}
		in.segments = slices.DeleteFunc(in.segments, func(x *segment) bool {
			size := x.records.written + x.texts.written + int64(x.pendingBytes())
			if size >= min(max(minSegmentBytes, s.maxShare()/segmentsPerShare), maxSegmentBytes) || !x.covers(now) {
				x.numbers = nil
			}
			if x.pendingBytes() > 0 {
				due[dir] = append(due[dir], x)
			}
			return x.numbers == nil && x.pendingBytes() == 0
		})
		if len(in.segments)+len(in.missed) == 0 {
			delete(s.instances, dir)
			clear(s.dirs)
		}
	}
	return due
}

// write appends frames to each file of a segment. Texts come first, so that a kill leaves no record without its text.
func (s *Store) write(dir string, x *segment, now time.Time) error {
	s.mu.Lock()
	x.texts.room = 0
	x.records.room = 0
	texts, records := x.texts, x.records
	s.mu.Unlock()
	err := s.writePart(dir, x, &x.texts, texts, textsSuffix)
	if err == nil {
		err = s.writePart(dir, x, &x.records, records, "")
	}
	if !errors.Is(err, errTruncated) {
		return err
	}
	// The pending records need definitions that are gone.
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.instances[dir]
	s.account(in, x.category, -x.pendingBytes())
	x.numbers, x.records.pending, x.texts.pending = nil, nil, nil
	in.miss(Gap{Kind: string(x.category), Reason: agentpb.GapDamaged, Since: time.UnixMicro(x.start), Until: now})
	return nil
}

// writePart writes an earlier copy of p, and removes that much from p.
func (s *Store) writePart(dir string, x *segment, p *part, due part, suffix string) error {
	if len(due.pending) == 0 {
		return nil
	}

	w := appendix{path: x.path(dir) + suffix, at: due.written, hasExtent: suffix == "", durable: x.category.isRare()}
	size, err := w.write(due.pending)
	if err != nil {
		return fmt.Errorf("store records: %w", err)
	}
	s.use(dir, x.category, blocks(size)-blocks(due.written))

	s.mu.Lock()
	defer s.mu.Unlock()
	p.written = size
	p.pending, x.longest = append([]byte(nil), p.pending[len(due.pending):]...), 0
	s.account(s.instances[dir], x.category, -len(due.pending))
	return nil
}

// hideTexts removes the texts of the given instances, once each.
func (s *Store) hideTexts(keys []string) (err error) {
	done := make(map[string]bool, len(keys))
	for _, key := range keys {
		var own error
		if !s.textless[key] {
			own = s.removeTexts(s.dirOf(key))
		}
		done[key], err = own == nil, cmp.Or(err, own)
	}
	s.textless = done
	return err
}

func (s *Store) removeTexts(dir string) error {
	s.mu.Lock()
	if in := s.instances[dir]; in != nil {
		for _, x := range in.segments {
			s.account(in, x.category, -len(x.texts.pending))
			x.numbers, x.texts = nil, part{}
		}
	}
	s.mu.Unlock()
	all, err := listSegments(dir)
	for _, n := range all {
		err = cmp.Or(err, s.remove(dir, n, textsSuffix))
	}
	return err
}
