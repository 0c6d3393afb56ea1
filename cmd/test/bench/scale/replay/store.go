package replay

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// window is how many changes a watch can be behind before it expires.
const window = 10_000

// Store has the objects of one kind. A stored object is never modified, so objects can share their parts.
type Store struct {
	kind     schema.GroupVersionKind
	resource schema.GroupResource

	mu      sync.Mutex
	version int
	// objects are by namespace and name.
	objects map[string]map[string]client.Object
	// changes end with that of version.
	changes []change
	// changed is closed at the next change.
	changed chan struct{}
}

// A change has no old object for a creation.
type change struct {
	old, object client.Object
	deleted     bool
}

func newStore(kind, resource string) *Store {
	return &Store{
		kind:     corev1.SchemeGroupVersion.WithKind(kind),
		resource: corev1.Resource(resource),
		version:  1,
		objects:  map[string]map[string]client.Object{},
		changed:  make(chan struct{}),
	}
}

// Put creates or replaces an object, which then belongs to the store.
func (s *Store) Put(o client.Object) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.record(o, false)
}

// Delete removes an object. Its final state then belongs to the store.
func (s *Store) Delete(final client.Object) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.record(final, true)
}

// Get returns an object, or nil. The caller must not modify it.
func (s *Store) Get(key client.ObjectKey) client.Object {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.objects[key.Namespace][key.Name]
}

// update is Put for an object that must not have changed since it was read.
func (s *Store) update(o client.Object) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	old := s.objects[o.GetNamespace()][o.GetName()]
	if old == nil || old.GetResourceVersion() != o.GetResourceVersion() {
		return apierrors.NewConflict(s.resource, o.GetName(), errors.New("the object has been modified"))
	}

	s.record(o, false)
	return nil
}

// record needs mu.
func (s *Store) record(o client.Object, deleted bool) {
	s.version++
	o.SetResourceVersion(strconv.Itoa(s.version))
	o.GetObjectKind().SetGroupVersionKind(s.kind)

	named := s.objects[o.GetNamespace()]
	if named == nil {
		named = map[string]client.Object{}
		s.objects[o.GetNamespace()] = named
	}

	s.changes = append(s.changes, change{old: named[o.GetName()], object: o, deleted: deleted})
	s.changes = s.changes[max(0, len(s.changes)-window):]
	if deleted {
		delete(named, o.GetName())
	} else {
		named[o.GetName()] = o
	}

	close(s.changed)
	s.changed = make(chan struct{})
}

// snapshot returns the selected objects in the order of their keys, and the store's version.
func (s *Store) snapshot(wanted selection) ([]client.Object, int) {
	s.mu.Lock()
	var all []client.Object
	for namespace, named := range s.objects {
		if wanted.namespace == "" || wanted.namespace == namespace {
			all = slices.AppendSeq(all, maps.Values(named))
		}
	}
	version := s.version
	s.mu.Unlock()

	all = slices.DeleteFunc(all, func(o client.Object) bool { return !wanted.has(o) })
	slices.SortFunc(all, func(a, b client.Object) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return all, version
}

// since returns the changes after a version, and a channel that is closed at the next one.
func (s *Store) since(version int) ([]change, <-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	behind := s.version - version
	if behind < 0 || behind > len(s.changes) {
		return nil, nil, apierrors.NewResourceExpired("too old resource version")
	}
	return s.changes[len(s.changes)-behind:], s.changed, nil
}

// A selection is the scope of a list or a watch.
type selection struct {
	namespace string
	labels    labels.Selector
	fields    fields.Selector
}

func (s selection) has(o client.Object) bool {
	if o == nil || s.namespace != "" && s.namespace != o.GetNamespace() || !s.labels.Matches(labels.Set(o.GetLabels())) {
		return false
	}
	if s.fields.Empty() {
		return true
	}

	values := fields.Set{"metadata.name": o.GetName(), "metadata.namespace": o.GetNamespace()}
	if pod, ok := o.(*corev1.Pod); ok {
		values["spec.nodeName"] = pod.Spec.NodeName
		values["status.phase"] = string(pod.Status.Phase)
	}
	return s.fields.Matches(values)
}
