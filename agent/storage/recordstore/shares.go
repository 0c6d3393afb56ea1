package recordstore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const (
	// blockSize is the usual allocation unit of a file system.
	blockSize    = 4 << 10
	scanInterval = 10 * time.Minute
	// minFrozen is what the files may still use on a disk that is low on space.
	minFrozen = 32 << 20
)

// files is what Flush knows of the disk.
type files struct {
	// used is by directory.
	used    map[string]usage
	scanned time.Time
	// frozen replaces the size limit while the disk is low on space.
	frozen int64
	// textless has the keys of the instances whose texts have been removed.
	textless map[string]bool
}

// usage has the bytes of an instance.
type usage map[category]int64

func (u usage) total() (sum int64) {
	for _, bytes := range u {
		sum += bytes
	}
	return sum
}

// mostExpendable returns the largest category. Routine traffic costs a rare one nothing, unless that has most of the bytes.
func (u usage) mostExpendable() category {
	const rareAdvantage = 8
	weight := func(c category) int64 {
		if c.isRare() {
			return u[c]
		}
		return u[c] * rareAdvantage
	}
	return slices.MaxFunc(slices.Collect(maps.Keys(u)), func(a, b category) int { return cmp.Compare(weight(a), weight(b)) })
}

func blocks(size int64) int64 { return (size + blockSize - 1) / blockSize * blockSize }

func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return blocks(info.Size())
}

func (f *files) use(dir string, c category, bytes int64) {
	if f.used[dir] == nil {
		f.used[dir] = usage{}
	}
	f.used[dir][c] += bytes
}

func (f *files) remove(dir string, n name, suffixes ...string) error {
	for _, suffix := range suffixes {
		size := fileSize(n.path(dir) + suffix)
		if err := ignoreMissing(os.Remove(n.path(dir) + suffix)); err != nil {
			return err
		}
		f.use(dir, n.category, -size)
	}
	return nil
}

// scan measures the files and removes the expired ones, if that is due.
func (s *Store) scan(r Round) error {
	if r.Now.Sub(s.scanned).Abs() < scanInterval {
		return nil
	}

	s.scanned = r.Now
	s.used = map[string]usage{}
	s.spans.clear()

	entries, err := os.ReadDir(s.root)
	if err != nil {
		return ignoreMissing(err)
	}

	var errs []error
	for _, entry := range entries {
		errs = append(errs, s.scanInstance(filepath.Join(s.root, entry.Name()), r.Expired))
	}

	return errors.Join(errs...)
}

// scanInstance also removes a directory without segments.
func (s *Store) scanInstance(dir string, expired time.Time) error {
	segments, err := listSegments(dir)
	if err != nil {
		return err
	}
	if len(segments) == 0 {
		return os.RemoveAll(dir)
	}

	var errs []error
	for _, n := range segments {
		s.use(dir, n.category, fileSize(n.path(dir))+fileSize(n.path(dir)+textsSuffix))

		if time.UnixMicro(n.start).Add(segmentSpan).Before(expired) {
			errs = append(errs, s.remove(dir, n, textsSuffix, ""))
		}
	}

	return errors.Join(errs...)
}

// largest returns the directory of the instance that uses the most, and the bytes of all instances.
func (f *files) largest() (dir string, total int64) {
	var most int64
	for candidate, used := range f.used {
		own := used.total()
		total += own

		if own > most {
			dir = candidate
			most = own
		}
	}

	return dir, total
}

// nodeLimit returns what all files may use. While the disk is low on space, that is what they used when it became so.
func (s *Store) nodeLimit(low bool, total int64) int64 {
	if !low {
		s.frozen = 0
		return s.maxBytes
	}

	if s.frozen == 0 {
		s.frozen = min(s.maxBytes, max(minFrozen, total))
	}
	return s.frozen
}

// shrink removes segments until each instance and the node are within their limits.
func (s *Store) shrink(low bool) error {
	for {
		dir, total := s.largest()
		limit := s.nodeLimit(low, total)
		if total <= limit && s.used[dir].total() <= s.maxShare() {
			return nil
		}

		removed, err := s.evict(dir)
		if err != nil {
			return err
		}
		if !removed {
			return nil
		}
	}
}

// evict removes the oldest segment of an instance's most expendable category. If that has pending entries, it only
// closes it, so that the next Flush can.
func (s *Store) evict(dir string) (removed bool, _ error) {
	segments, err := listSegments(dir)
	if err != nil {
		return false, err
	}

	expendable := s.used[dir].mostExpendable()
	i := slices.IndexFunc(segments, func(n name) bool { return n.category == expendable })
	if i < 0 {
		delete(s.used[dir], expendable) // something else has removed the files
		return true, nil
	}

	oldest := segments[i]
	if !s.release(dir, oldest) {
		return false, nil
	}

	lost := contentsOf(storedView(dir, oldest))

	// The texts go first, because a file of texts alone would count as damage.
	err = s.remove(dir, oldest, textsSuffix, "")
	if err != nil {
		return false, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	for _, g := range lost {
		s.instanceAt(dir).miss(g)
	}
	return true, nil
}

// release closes a segment, and forgets it unless it has pending entries.
func (s *Store) release(dir string, n name) (forgotten bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	in := s.instanceAt(dir)
	i := slices.IndexFunc(in.segments, func(x *segment) bool { return x.name == n })
	if i < 0 {
		return true
	}

	in.segments[i].close()
	if in.segments[i].pendingBytes() > 0 {
		return false
	}

	in.segments = slices.Delete(in.segments, i, i+1)
	return true
}

// contentsOf returns the gaps that the removal of a segment leaves, including those that it has already.
func contentsOf(v view) []Gap {
	causes := instance{missed: map[gapCause]*Gap{}}
	v.end = time.UnixMicro(min(v.start+segmentSpan.Microseconds(), time.Now().UnixMicro()))
	r := reader{miss: causes.miss}
	r.each(context.Background(), v, func(h head) {
		end := time.UnixMicro(h.end)
		g := Gap{Kind: string(v.category), Reason: agentpb.GapSize, Count: 1, Since: end, Until: end}
		if v.category == gap {
			g.Count = 0
			g.Since = time.UnixMicro(h.end - h.duration)
		}
		causes.miss(g)
	})

	var lost []Gap
	for _, g := range causes.missed {
		lost = append(lost, *g)
	}
	return lost
}
