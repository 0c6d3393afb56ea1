package recordstore

import (
	"maps"
	"slices"
	"time"
)

// view is a segment at one moment.
type view struct {
	name
	dir            string
	records, texts part
	// end is the latest time that a record of the segment can have.
	end time.Time
}

func storedView(dir string, n name) view {
	return view{name: n, dir: dir, records: part{finished: true}, texts: part{finished: true}}
}

// gap is the whole period that a segment can describe.
func (v view) gap(reason string) Gap {
	g := Gap{Kind: string(v.category), Reason: reason, Until: v.end}
	g.Since = time.UnixMicro(v.start).Add(-lateness)
	if v.category == gap { // it describes earlier segments
		g.Since = time.UnixMicro(0)
	}
	return g
}

// views returns the segments of an instance, newest first, and the gaps that have no record yet.
func (s *Store) views(dir string, withDisk bool) (all []view, missed []Gap, err error) {
	// Memory comes first, because a segment leaves it only once its files are complete.
	byName, missed := s.viewsInMemory(dir)
	if withDisk {
		var stored []name
		stored, err = listSegments(dir)
		newer, _ := s.viewsInMemory(dir) // their first write may be in progress
		for _, n := range stored {
			_, known := byName[n]
			_, isNew := newer[n]
			if !known && !isNew {
				byName[n] = storedView(dir, n)
			}
		}
	} else {
		maps.DeleteFunc(byName, func(_ name, v view) bool { return v.records.written > 0 || v.texts.written > 0 })
	}

	all = slices.SortedFunc(maps.Values(byName), func(a, b view) int { return compareNames(b.name, a.name) })
	s.setEnds(all)
	return all, missed, err
}

func (s *Store) viewsInMemory(dir string) (byName map[name]view, missed []Gap) {
	s.mu.Lock()
	defer s.mu.Unlock()

	byName = map[name]view{}
	in := s.instances[dir]
	if in == nil {
		return byName, nil
	}

	for _, x := range in.segments {
		byName[x.name] = view{name: x.name, dir: dir, records: x.records, texts: x.texts}
	}
	for _, g := range in.missed {
		missed = append(missed, *g)
	}
	return byName, missed
}

// setEnds takes the segments newest first. Each ends where the next of its category starts, and with the agent that wrote it.
func (s *Store) setEnds(all []view) {
	next := map[category]time.Time{}
	for i := range all {
		v := &all[i]
		start := time.UnixMicro(v.start)
		v.end = start.Add(segmentSpan)
		if following, ok := next[v.category]; ok && following.Before(v.end) {
			v.end = following
		}
		if v.records.finished && start.Before(s.opened) && s.opened.Before(v.end) {
			v.end = s.opened
		}
		next[v.category] = start.Add(lateness)
	}
}
