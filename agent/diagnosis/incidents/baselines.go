package incidents

import (
	"maps"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// MaxPause is how long a baseline is kept without a finding, if the clients pause before their statements are fast again.
const MaxPause = 24 * time.Hour

// Baselines keeps what was usual before each incident until the measurements return to it, or the policy accepts the
// new level. It is by trendbook.Identity.Key, and safe for concurrent use.
type Baselines struct {
	mu    sync.Mutex
	byKey map[string]*keptBaseline
}

type keptBaseline struct {
	*trend.Baseline
	// needed is when a finding last depended on it.
	needed time.Time
}

// Of returns the baseline of an instance, or nil.
func (b *Baselines) Of(key string) *trend.Baseline {
	b.mu.Lock()
	defer b.mu.Unlock()
	if k := b.byKey[key]; k != nil {
		return k.Baseline
	}
	return nil
}

// Set takes the baseline of an earlier agent, or of a previous server. It ignores one that it already has. An
// awaited one replaces no other.
func (b *Baselines) Set(key string, baseline *trend.Baseline, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	k := b.byKey[key]
	if k == nil || k.Awaited || !baseline.Awaited && !k.Onset.Equal(baseline.Onset) {
		b.keep(key, baseline, now)
	}
}

func (b *Baselines) keep(key string, baseline *trend.Baseline, now time.Time) {
	if b.byKey == nil {
		b.byKey = map[string]*keptBaseline{}
	}
	b.byKey[key] = &keptBaseline{baseline, now}
}

// update takes the result of a diagnosis of h.
func (b *Baselines) update(h *trendbook.History, d explain.Departure, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	k := b.byKey[h.Key]
	switch {
	case k != nil && k.Baseline != h.Baseline: // it was set during the diagnosis
	case k != nil && d.FromKept && !k.Awaited:
		if d.Digest != "" && (k.Digest == "" || now.Sub(k.needed) >= endDelay) {
			k.Baseline = k.WithDigest(d.Digest)
		}
		k.needed = now
	case !d.Onset.IsZero():
		b.keep(h.Key, h.BaselineAt(d.Onset).WithDigest(d.Digest), now)
	case k == nil, k.IsAwaitedAt(now):
	case d.Accepted, d.Returned && !k.isNeeded(now):
		delete(b.byKey, h.Key)
	}
}

// isNeeded is true shortly after a finding, and while a new primary's own steps include those of a replica.
func (k *keptBaseline) isNeeded(now time.Time) bool {
	return now.Sub(k.needed) < endDelay || k.Inherited && now.Sub(k.Onset) < trendbook.MemorySpan
}

func (b *Baselines) expire(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.byKey, func(_ string, k *keptBaseline) bool { return now.Sub(k.needed) >= MaxPause })
}
