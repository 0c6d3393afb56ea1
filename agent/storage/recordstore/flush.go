package recordstore

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Round tells Flush what the history knows.
type Round struct {
	Now time.Time
	// Full means that nothing may be written.
	Full bool
	// Low means that the files must not grow.
	Low bool
	// Records before Expired are removed. It is zero while the clock is not trusted.
	Expired time.Time
	// NoText has the keys of the instances whose texts are hidden.
	NoText []string
}

// Flush writes what is pending, and removes what is hidden, expired or over the limit. What fails stays in memory.
// Each step runs even if an earlier one has failed.
func (s *Store) Flush(r Round) error {
	scanErr := s.scan(r)
	hideErr := s.hideTexts(r.NoText)

	var writeErr error
	if !r.Full {
		writeErr = s.writeAll(r.Now)
	}

	s.mu.Lock()
	s.stalled = r.Full || writeErr != nil
	s.mu.Unlock()

	shrinkErr := s.shrink(r.Low)
	return errors.Join(writeErr, shrinkErr, scanErr, hideErr)
}

// writeAll returns only the first error, because a failing disk causes one for each segment.
func (s *Store) writeAll(now time.Time) error {
	_ = os.MkdirAll(s.root, 0o700) // for Exists; a write reports the error

	var first error
	for dir, segments := range s.pendingSegments(now) {
		for _, x := range segments {
			err := s.write(dir, x, now)
			if first == nil {
				first = err
			}
		}
	}

	return first
}

// pendingSegments turns gaps into records, forgets what is complete, and returns the segments with pending entries.
func (s *Store) pendingSegments(now time.Time) map[string][]*segment {
	s.mu.Lock()
	defer s.mu.Unlock()

	maps.DeleteFunc(s.routines, func(_ string, x *routine) bool { return now.Sub(x.used).Abs() >= repeatPeriod })

	pending := map[string][]*segment{}
	for dir, in := range s.instances {
		s.recordGaps(in, now)

		for _, x := range in.segments {
			if s.isFull(x) || !x.covers(now) {
				x.close()
			}
			if x.pendingBytes() > 0 {
				pending[dir] = append(pending[dir], x)
			}
		}

		in.segments = slices.DeleteFunc(in.segments, func(x *segment) bool { return x.closed && x.pendingBytes() == 0 })
		if len(in.segments)+len(in.missed) == 0 {
			delete(s.instances, dir)
			clear(s.dirs)
		}
	}

	return pending
}

// recordGaps waits until the earlier records of gaps are written, so that they cannot pile up. The caller holds mu.
func (s *Store) recordGaps(in *instance, now time.Time) {
	if in.pending[gap] > 0 {
		return
	}

	for _, g := range in.missed {
		s.add(in, gap, g.record(), now)
	}
	clear(in.missed)
}

func (s *Store) isFull(x *segment) bool {
	size := x.records.written + x.texts.written + int64(x.pendingBytes())
	limit := min(max(minSegmentBytes, s.maxShare()/segmentsPerShare), maxSegmentBytes)

	return size >= limit
}

// write appends frames to each file of a segment. Texts come first, so that a kill leaves no record without its text.
func (s *Store) write(dir string, x *segment, now time.Time) error {
	s.mu.Lock()
	x.texts.room = 0
	x.records.room = 0
	texts := x.texts
	records := x.records
	s.mu.Unlock()

	err := s.writePart(dir, x, &x.texts, texts, textsSuffix)
	if err == nil {
		err = s.writePart(dir, x, &x.records, records, "")
	}

	if errors.Is(err, errTruncated) {
		s.abandon(dir, x, now)
		return nil
	}

	return err
}

// abandon drops the pending entries of a segment whose file was truncated, because they need definitions that are gone.
func (s *Store) abandon(dir string, x *segment, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	in := s.instances[dir]
	s.account(in, x.category, -x.pendingBytes())

	x.close()
	x.records.pending = nil
	x.texts.pending = nil

	in.miss(Gap{Kind: string(x.category), Reason: agentpb.GapDamaged, Since: time.UnixMicro(x.start), Until: now})
}

// writePart writes an earlier copy of p, and removes that much from p.
func (s *Store) writePart(dir string, x *segment, p *part, due part, suffix string) error {
	if len(due.pending) == 0 {
		return nil
	}

	file := appendix{path: x.path(dir) + suffix, at: due.written, hasExtent: suffix == "", durable: x.category.isRare()}
	size, err := file.write(due.pending)
	if err != nil {
		return fmt.Errorf("store records: %w", err)
	}

	s.use(dir, x.category, blocks(size)-blocks(due.written))

	s.mu.Lock()
	defer s.mu.Unlock()

	p.written = size
	p.pending = append([]byte(nil), p.pending[len(due.pending):]...) // a copy frees the written entries
	x.longest = 0
	s.account(s.instances[dir], x.category, -len(due.pending))

	return nil
}

// hideTexts removes the texts of the given instances, once each.
func (s *Store) hideTexts(keys []string) error {
	var errs []error

	removed := make(map[string]bool, len(keys))
	for _, key := range keys {
		if !s.textless[key] {
			err := s.removeTexts(s.dirOf(key))
			if err != nil {
				errs = append(errs, err)
				continue
			}
		}

		removed[key] = true
	}

	s.textless = removed
	return errors.Join(errs...)
}

func (s *Store) removeTexts(dir string) error {
	s.dropPendingTexts(dir)

	segments, err := listSegments(dir)
	if err != nil {
		return err
	}

	var errs []error
	for _, n := range segments {
		errs = append(errs, s.remove(dir, n, textsSuffix))
	}

	return errors.Join(errs...)
}

func (s *Store) dropPendingTexts(dir string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	in := s.instances[dir]
	if in == nil {
		return
	}

	for _, x := range in.segments {
		s.account(in, x.category, -len(x.texts.pending))
		x.close()
		x.texts = part{}
	}
}
