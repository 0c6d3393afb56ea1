package recordstore

import "sync"

// span bounds the records of a segment. Its times are in microseconds.
type span struct {
	known    bool
	firstEnd int64
	lastEnd  int64
	shortest int64
	longest  int64
}

func (s *span) include(h head) {
	if !s.known {
		*s = span{known: true, firstEnd: h.end, lastEnd: h.end, shortest: h.duration, longest: h.duration}
	}

	s.firstEnd = min(s.firstEnd, h.end)
	s.lastEnd = max(s.lastEnd, h.end)
	s.shortest = min(s.shortest, h.duration)
	s.longest = max(s.longest, h.duration)
}

// spanCache has the spans of the finished segments that searches have read, so that a page of an export reads only its
// own segments. A segment's name does not bound its records exactly, because the clock can step.
type spanCache struct {
	mu     sync.Mutex
	byPath map[string]span
}

func (c *spanCache) of(v view) span {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.byPath[v.path(v.dir)]
}

func (c *spanCache) remember(v view, s span) {
	if !v.records.finished {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if c.byPath == nil {
		c.byPath = map[string]span{}
	}
	c.byPath[v.path(v.dir)] = s
}

// clear bounds the cache, which would otherwise keep the segments that were removed.
func (c *spanCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.byPath = nil
}
