package requester

import (
	"sync"

	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/kube"
)

// These stand in for the name of a user. Automatic is the controller itself.
const Automatic, Unknown = "automatic", "unknown user"

// maxEntries and maxNameLength bound the memory of a Registry.
const maxEntries, maxNameLength = 8192, 512

// Registry maps actions to the users who requested them. The key for creating an object is the object's
// UID. Functions such as ApprovalKey return the keys for other actions. Registry is safe for
// concurrent use.
type Registry struct {
	kube *kube.Client

	mu      sync.Mutex
	entries *lru.Cache
}

type entry struct {
	user string
	// generation is the generation that the request would produce.
	generation int64
}

// NewRegistry returns an empty Registry.
func NewRegistry(c *kube.Client) *Registry { return &Registry{kube: c, entries: lru.New(maxEntries)} }

// Record remembers the user who asks to change an object. was is nil for a creation, and is is nil for a deletion.
func (reg *Registry) Record(was, is client.Object, who string) {
	if len(who) > maxNameLength {
		who = ""
	}
	actions := actionsOf(was, is)
	_, generation := generations(was, is)
	reg.mu.Lock()
	defer reg.mu.Unlock()
	for _, a := range actions {
		for _, key := range a.keys {
			switch earlier, ok := reg.entry(key); {
			case !ok || earlier.generation < generation:
				reg.entries.Add(key, entry{who, generation})
			case earlier.generation == generation && earlier.user != who:
				// At most one of the two requests is stored, and nothing tells which.
				reg.entries.Add(key, entry{"", generation})
			}
		}
	}
}

// RecordOwn marks a write of the controller as automatic, also if no webhook sees it; see kube.Client.BeforeWrite.
func (reg *Registry) RecordOwn(w kube.Write, o client.Object) (failed func()) {
	key := map[kube.Write]string{kube.WriteCreate: nameKey(o), kube.WriteAbort: StopKey(o), kube.WriteDelete: deleteKey(o)}[w]
	generation := o.GetGeneration() + 1
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if earlier, ok := reg.entry(key); ok && earlier.generation >= generation {
		return func() {} // someone was faster, and the cache does not show it yet
	}
	reg.entries.Add(key, entry{Automatic, generation})
	return func() { reg.forget(key, generation) }
}

// User returns the user who requested an action, Automatic, or "" if unknown.
func (reg *Registry) User(key string) string {
	e, _ := reg.entry(key)
	return e.user
}

func (reg *Registry) entry(key string) (entry, bool) {
	value, _ := reg.entries.Get(key)
	e, ok := value.(entry)
	return e, ok
}

// confirm returns the user of an action that was stored between two generations, or "". It forgets older requests,
// which failed or were undone.
func (reg *Registry) confirm(a action, from, to int64) (who string) {
	for i, key := range a.keys {
		reg.forget(key, from)
		if e, _ := reg.entry(key); e.generation > to || i > 0 && e.user != who {
			who = ""
		} else {
			who = e.user
		}
	}
	return who
}

// forget drops a request unless it is newer than a generation.
func (reg *Registry) forget(key string, generation int64) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if e, ok := reg.entry(key); ok && e.generation <= generation {
		reg.entries.Remove(key)
	}
}

func generations(was, is client.Object) (from, to int64) {
	if was != nil {
		from = was.GetGeneration()
	}
	if is == nil {
		return from, from + 1
	}
	return from, is.GetGeneration()
}

// person returns "" for the controller.
func person(who string) string {
	if who == Automatic {
		return ""
	}
	return who
}
