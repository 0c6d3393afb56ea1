package kube

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Only the leader writes the status of an experiment or a resize. It therefore knows which of them its cache can have
// in an outdated version: those that it has written itself, and those that differed when its term started.

const (
	// TrackInterval is the time between two calls of TrackCache.
	TrackInterval = 15 * time.Second
	// lateWrite is how long a request without a reply, such as the last one of a previous leader, may still take effect.
	lateWrite = RequestTimeout
	// comparedPerPage bounds the memory for a comparison with the API server.
	comparedPerPage = 500
)

// A ledger has the objects of one kind that the cache may not show as they are. The zero value has none.
type ledger struct {
	// unseen has an *unseenWrite by client.ObjectKey.
	unseen sync.Map

	// comparing is held during a comparison. It guards compared, which is when the last complete one started.
	comparing sync.Mutex
	compared  time.Time

	mu sync.Mutex
	// unknownUntil is the last time at which a write may take effect that unseen does not list.
	unknownUntil time.Time
}

type unseenWrite struct {
	// version is empty if it is unknown. A write without a reply may take effect until the deadline.
	version  string
	deadline time.Time
}

// trackedKind is a ledger with the kind that it is for.
type trackedKind struct {
	*ledger
	name      string
	newObject func() client.Object
}

// tracked returns the ledger for an object or a list. It is nil for other kinds than experiments and resizes.
func (c *Client) tracked(o runtime.Object) *trackedKind {
	switch o.(type) {
	case *v1alpha1.ChaosExperiment, *v1alpha1.ChaosExperimentList:
		return &trackedKind{&c.experiments, "ChaosExperiment", func() client.Object { return &v1alpha1.ChaosExperiment{} }}
	case *v1alpha1.InstanceResize, *v1alpha1.InstanceResizeList:
		return &trackedKind{&c.resizes, "InstanceResize", func() client.Object { return &v1alpha1.InstanceResize{} }}
	}
	return nil
}

// noteWrite records the outcome of a request that has updated o.
func (c *Client) noteWrite(o client.Object, err error) {
	kind := c.tracked(o)
	rejected := apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsForbidden(err) || apierrors.IsInvalid(err)

	switch {
	case kind == nil, rejected:
	case err == nil:
		kind.unseen.Store(client.ObjectKeyFromObject(o), &unseenWrite{version: o.GetResourceVersion()})
	case o.GetName() == "": // the API server may have generated one
		kind.expectUnknownWrites()
	default:
		kind.unseen.Store(client.ObjectKeyFromObject(o), &unseenWrite{deadline: time.Now().Add(lateWrite)})
	}
}

func (l *ledger) expectUnknownWrites() {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.unknownUntil = time.Now().Add(lateWrite)
}

// StartTerm makes Current look for what previous leaders have written.
func (c *Client) StartTerm() {
	c.experiments.expectUnknownWrites()
	c.resizes.expectUnknownWrites()
}

// Outdated reports whether this controller has written a later version of a cached experiment or resize.
func (c *Client) Outdated(cached client.Object) bool {
	write, found := c.tracked(cached).unseen.Load(client.ObjectKeyFromObject(cached))
	if !found {
		return false
	}

	order, err := resourceversion.CompareResourceVersion(cached.GetResourceVersion(), write.(*unseenWrite).version)
	return err != nil || order < 0
}

// Current returns a reader for one decision that a stale cache must not affect. It is Live, except that it lists
// experiments and resizes from the cache and its indexes, and reads only the outdated ones from the API server. Such a
// list can have more than its selectors ask for.
func (c *Client) Current() client.Reader {
	return currentReader{Reader: c.Live, cache: c, since: time.Now()}
}

// TrackCache forgets the writes that the cache has received. It also compares a new leader's cache with the API server,
// so that no decision has to wait for that.
func (c *Client) TrackCache(ctx context.Context) error {
	return errors.Join(c.track(ctx, c.tracked(&v1alpha1.ChaosExperiment{})), c.track(ctx, c.tracked(&v1alpha1.InstanceResize{})))
}

func (c *Client) track(ctx context.Context, kind *trackedKind) error {
	writes, err := c.unseenWrites(ctx, kind, metav1.NamespaceAll, time.Now())
	if err != nil {
		return err
	}

	for key, write := range writes {
		_, inCache, err := c.readAfter(ctx, kind, key, write)
		if err != nil {
			return err
		}

		if inCache {
			kind.unseen.CompareAndDelete(key, write)
		}
	}
	return nil
}

type currentReader struct {
	client.Reader
	cache *Client
	since time.Time
}

// List implements client.Reader.
func (r currentReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	kind := r.cache.tracked(list)
	if kind == nil {
		return r.Reader.List(ctx, list, options...)
	}

	// The cache is listed afterward, so it has every write that is forgotten in between.
	namespace := new(client.ListOptions).ApplyOptions(options).Namespace
	writes, err := r.cache.unseenWrites(ctx, kind, namespace, r.since)
	if err != nil {
		return err
	}

	err = r.cache.List(ctx, list, options...)
	if err != nil || len(writes) == 0 {
		return err
	}

	return r.addWrites(ctx, kind, list, writes)
}

func (r currentReader) addWrites(
	ctx context.Context, kind *trackedKind, list client.ObjectList, writes map[client.ObjectKey]*unseenWrite,
) error {
	listed, err := meta.ExtractList(list)
	if err != nil {
		return err
	}

	var items []runtime.Object
	for _, item := range listed {
		o := item.(client.Object)
		key := client.ObjectKeyFromObject(o)
		write := writes[key]
		if write != nil && write.version != o.GetResourceVersion() {
			continue
		}

		items = append(items, o)
		if write != nil {
			kind.unseen.CompareAndDelete(key, write)
			delete(writes, key)
		}
	}

	for key, write := range writes {
		o, inCache, err := r.cache.readAfter(ctx, kind, key, write)
		switch {
		case err != nil:
			return err
		case o.GetResourceVersion() != "":
			items = append(items, o)
		case inCache:
			kind.unseen.CompareAndDelete(key, write)
		}
	}
	return meta.SetList(list, items)
}

// unseenWrites returns the writes in a namespace that the cache may lack, of all those up to the given time.
func (c *Client) unseenWrites(
	ctx context.Context, kind *trackedKind, namespace string, upTo time.Time,
) (map[client.ObjectKey]*unseenWrite, error) {
	err := c.findUnknownWrites(ctx, kind, upTo)
	if err != nil {
		return nil, fmt.Errorf("compare the cached %s objects with the API server: %w", kind.name, err)
	}

	writes := map[client.ObjectKey]*unseenWrite{}
	for k, write := range kind.unseen.Range {
		key := k.(client.ObjectKey)
		if namespace == metav1.NamespaceAll || key.Namespace == namespace {
			writes[key] = write.(*unseenWrite)
		}
	}
	return writes, nil
}

// readAfter returns an object in a version that is not older than a write. A deleted one is empty. inCache is true if the
// cache is known to have the write.
func (c *Client) readAfter(
	ctx context.Context, kind *trackedKind, key client.ObjectKey, write *unseenWrite,
) (_ client.Object, inCache bool, _ error) {
	cached := c.cached(ctx, kind, key)
	if write.version != "" && cached.GetResourceVersion() == write.version {
		return cached, true, nil
	}

	settled := !time.Now().Before(write.deadline)
	live := kind.newObject()
	err := c.Live.Get(ctx, key, live)
	if client.IgnoreNotFound(err) != nil {
		return nil, false, fmt.Errorf("read %s %q: %w", kind.name, key, err)
	}

	if settled && live.GetResourceVersion() != write.version { // this spares the next call its request
		kind.unseen.CompareAndSwap(key, write, &unseenWrite{version: live.GetResourceVersion()})
	}
	return live, settled && live.GetResourceVersion() == cached.GetResourceVersion(), nil
}

// cached returns an empty object if the cache lacks it.
func (c *Client) cached(ctx context.Context, kind *trackedKind, key client.ObjectKey) client.Object {
	o := kind.newObject()
	_ = c.Get(ctx, key, o, NoCopy) // after an error, the object is read from the API server
	return o
}

// findUnknownWrites adds the writes that this controller has not made or has no name for, up to the given time.
func (c *Client) findUnknownWrites(ctx context.Context, kind *trackedKind, upTo time.Time) error {
	kind.mu.Lock()
	if kind.unknownUntil.Before(upTo) {
		upTo = kind.unknownUntil
	}
	kind.mu.Unlock()

	kind.comparing.Lock()
	defer kind.comparing.Unlock()

	if !kind.compared.Before(upTo) {
		return nil
	}

	started := time.Now()
	for next := ""; ; {
		page, err := c.listVersions(ctx, kind, next)
		if err != nil {
			return err
		}

		for i := range page.Items {
			key := client.ObjectKeyFromObject(&page.Items[i])
			version := page.Items[i].ResourceVersion
			if c.cached(ctx, kind, key).GetResourceVersion() != version {
				kind.noteDifference(key, version)
			}
		}

		next = page.Continue
		if next == "" {
			kind.compared = started
			return nil
		}
	}
}

// noteDifference has an object read from the API server until the cache agrees with it.
func (l *ledger) noteDifference(key client.ObjectKey, version string) {
	for {
		earlier, found := l.unseen.LoadOrStore(key, &unseenWrite{version: version})
		if !found {
			return
		}

		// Either version can be the later one.
		if l.unseen.CompareAndSwap(key, earlier, &unseenWrite{deadline: earlier.(*unseenWrite).deadline}) {
			return
		}
	}
}

func (c *Client) listVersions(ctx context.Context, kind *trackedKind, next string) (*metav1.PartialObjectMetadataList, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()

	page := &metav1.PartialObjectMetadataList{}
	page.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind(kind.name + "List"))
	return page, c.Live.List(ctx, page, client.Limit(comparedPerPage), client.Continue(next))
}
