package digest

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Limits per cache generation: maxRecent for Table.recent, maxRecentTexts for its entries that store a
// text, maxEvicted for the cache of evicted digests, and maxWaiting for Table.waiting.
const (
	maxRecent      = 16384
	maxRecentTexts = 2048
	maxEvicted     = 2048
	maxWaiting     = 4096
)

// recentKey identifies a text of an instance.
type recentKey struct {
	serial uint32
	hash   uint64
}

// textInfo is the cached information about a text. The text field is normalized. It is set only if an
// audit needs the text and no digest stores it.
type textInfo struct {
	key        uint64
	privileges bool
	batch      bool
	change     bool
	holds      state.Audit
	text       string
	cover      cover
	tables     sqltext.TableUses
	// detail is nil for most texts.
	detail *detail
}

// generations is a cache with two generations. When the young one is full, the old one is discarded.
type generations[V any] struct{ young, old map[recentKey]V }

// put stores a value. If full is true, it starts a new generation first.
func (g *generations[V]) put(serial uint32, hash uint64, v V, full bool) {
	if g.young == nil || full {
		g.old = g.young
		g.young = make(map[recentKey]V)
	}
	g.young[recentKey{serial, hash}] = v
}

func (g *generations[V]) find(serial uint32, hash uint64) (V, bool) {
	k := recentKey{serial, hash}
	if v, ok := g.young[k]; ok {
		return v, true
	}
	v, ok := g.old[k]
	return v, ok
}

// recent caches recently seen texts for statement records that have not arrived yet. It also tracks the
// keys that were seen without a table entry.
type recent struct {
	generations[textInfo]
	texts    int // entries of the young generation that store a text
	seenKeys [4096]recentKey
}

func (r *recent) remember(serial uint32, hash uint64, s textInfo) {
	full := len(r.young) >= maxRecent || r.texts >= maxRecentTexts
	if full {
		r.texts = 0
	}
	if s.text != "" {
		r.texts++
	}
	r.put(serial, hash, s, full)
}

// markSeen records a key that has no digest, and reports whether the key was seen before. False negatives
// are possible, but false positives are not.
func (r *recent) markSeen(serial uint32, key uint64) bool {
	k := recentKey{serial, key}
	door := &r.seenKeys[key%uint64(len(r.seenKeys))]
	was := *door == k
	*door = k
	return was
}
