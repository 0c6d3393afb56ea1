package trends

import (
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Member is a pod of a shard. A policy that is created again has new members.
type Member struct {
	Namespace string    `json:"namespace"`
	Policy    types.UID `json:"policy"`
	Pod       string    `json:"pod"`
}

func (m Member) slot() int {
	return slotOf(key{Namespace: m.Namespace, Pod: m.Pod})
}

// Baseline is the copy of what is usual for a member, for when its node is lost.
type Baseline struct {
	Member Member `json:"member"`
	// First and Taken are when the member's agent was asked first and last.
	First time.Time `json:"first"`
	Taken time.Time `json:"taken"`
	// Sketch is the result of trend.Baseline.Sketch. It is empty if the member has had no load.
	Sketch []byte `json:"sketch,omitempty"`
}

// baselines is safe for concurrent use.
type baselines struct {
	mu sync.Mutex
	// byMember is nil until it has been loaded.
	byMember map[Member]Baseline
	changed  [slots]bool
}

// Baselines returns the copies by member, or nil if they have not been loaded yet.
func (s *Store) Baselines() map[Member]Baseline {
	if s == nil {
		return nil
	}

	s.baselines.mu.Lock()
	defer s.baselines.mu.Unlock()

	return maps.Clone(s.baselines.byMember)
}

// UpdateBaselines adds or replaces some copies, and removes others. The next Collect saves them.
func (s *Store) UpdateBaselines(taken []Baseline, removed []Member) {
	b := &s.baselines
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.byMember == nil {
		return
	}

	for _, x := range taken {
		b.byMember[x.Member] = x
		b.changed[x.Member.slot()] = true
	}

	for _, m := range removed {
		delete(b.byMember, m)
		b.changed[m.slot()] = true
	}
}

func (b *baselines) reset(byMember map[Member]Baseline) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.byMember = byMember
	b.changed = [slots]bool{}
}

// markChanged adds the slots that have changed since the last call to unsaved.
func (b *baselines) markChanged(unsaved *[slots]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for slot, changed := range b.changed {
		unsaved[slot] = unsaved[slot] || changed
	}
	b.changed = [slots]bool{}
}

func (b *baselines) bySlot() (all [slots][]Baseline) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for m, x := range b.byMember {
		slot := m.slot()
		all[slot] = append(all[slot], x)
	}

	return all
}
