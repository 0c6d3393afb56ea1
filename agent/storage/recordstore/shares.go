package recordstore

import (
	"cmp"
	"context"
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
	entries, err := os.ReadDir(s.root)
	s.used, s.scanned, err = map[string]usage{}, r.Now, ignoreMissing(err)
	for _, e := range entries {
		dir := filepath.Join(s.root, e.Name())
		all, listErr := listSegments(dir)
		if err = cmp.Or(err, listErr); len(all) == 0 && listErr == nil {
			err = cmp.Or(err, os.RemoveAll(dir))
		}
		for _, n := range all {
			s.use(dir, n.category, fileSize(n.path(dir))+fileSize(n.path(dir)+textsSuffix))
			if time.UnixMicro(n.start).Add(segmentSpan).Before(r.Expired) {
				err = cmp.Or(err, s.remove(dir, n, textsSuffix, ""))
			}
		}
	}
	return err
}

// shrink removes segments until each instance and the node are within their limits.
func (s *Store) shrink(low bool) error {
	for len(s.used) > 0 {
		var total, most int64
		var largest string
		for dir, u := range s.used {
			own := u.total()

			total += own
			if own > most {
				largest, most = dir, own
			}
		}
		if !low {
			s.frozen = 0
		} else if s.frozen == 0 {
			s.frozen = min(s.maxBytes, max(minFrozen, total))
		}
		if total <= cmp.Or(s.frozen, s.maxBytes) && most <= s.maxShare() {
			break
		}
		if removed, err := s.evict(largest); !removed {
			return err
		}
	}
	return nil
}

// evict removes the oldest segment of an instance's most expendable category. If that has pending entries, it only
// closes it, so that the next Flush can.
func (s *Store) evict(dir string) (removed bool, _ error) {
	u := s.used[dir]
	c := u.mostExpendable()
	all, err := listSegments(dir)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(all, func(n name) bool { return n.category == c })
	if i < 0 {
		delete(u, c) // something else has removed the files
		return true, nil
	}
	if !s.release(dir, all[i]) {
		return false, nil
	}
	lost := contentsOf(storedView(dir, all[i]))
	if err := s.remove(dir, all[i], textsSuffix, ""); err != nil { // a file of texts alone would count as damage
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

	in.segments[i].numbers = nil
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
