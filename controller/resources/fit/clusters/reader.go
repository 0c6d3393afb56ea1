// Package clusters reads the state of the cluster for package fit.
package clusters

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

const (
	readTimeout = time.Minute
	// A snapshot is reused for a time that grows with its size, so that no caller can keep the controller or the API
	// server busy. A cluster with up to cheapObjects is read every time.
	cheapObjects   = 500
	reusePerObject = time.Millisecond
	// backgroundFactor extends that time for work that no user waits for.
	backgroundFactor = 10
)

// Snapshot is a cluster with its databases. It must not be modified.
type Snapshot struct {
	*fit.Cluster
	Time      time.Time
	Databases []Database
	// Undeclared has the databases without a policy, by node.
	Undeclared map[string][]*agentpb.Instance
	// Silent is true for the nodes whose agent does not respond.
	Silent map[string]bool

	reuse time.Duration
}

// Reader is safe for concurrent use.
type Reader struct {
	kube      *kube.Client
	inventory *inventory.Inventory
	now       func() time.Time

	reading singleflight.Group
	last    atomic.Pointer[Snapshot]
}

// NewReader returns a Reader.
func NewReader(c *kube.Client, inv *inventory.Inventory, now func() time.Time) *Reader {
	return &Reader{
		kube:      c,
		inventory: inv,
		now:       now,
	}
}

// Read returns the current state. For 30,000 objects, it can be 30 seconds old.
func (r *Reader) Read(ctx context.Context) (*Snapshot, error) { return r.snapshot(ctx, 1) }

// ReadRecent is Read for periodic work, which accepts an older state.
func (r *Reader) ReadRecent(ctx context.Context) (*Snapshot, error) {
	return r.snapshot(ctx, backgroundFactor)
}

func (r *Reader) snapshot(ctx context.Context, factor time.Duration) (*Snapshot, error) {
	last := r.last.Load()
	if last != nil && r.now().Sub(last.Time) < factor*last.reuse {
		return last, nil
	}

	// Callers share the result, so the one that leaves first must not cancel it.
	result := r.reading.DoChan("", func() (any, error) { return r.refresh(context.WithoutCancel(ctx), factor) })
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case done := <-result:
		return done.Val.(*Snapshot), done.Err
	}
}

func (r *Reader) refresh(ctx context.Context, factor time.Duration) (s *Snapshot, err error) {
	// A panic in DoChan would end the controller.
	defer func() {
		bug := recover()
		if bug != nil {
			err = fmt.Errorf("read the cluster: bug: %v", bug)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	s, err = r.read(ctx)
	if err != nil {
		return nil, err
	}
	if s.reuse > 0 {
		r.last.Store(s)
		time.AfterFunc(factor*s.reuse, func() { r.last.CompareAndSwap(s, nil) })
	}
	return s, nil
}

func (r *Reader) read(ctx context.Context) (*Snapshot, error) {
	s := &Snapshot{Time: r.now()}
	objects, err := ReadObjects(ctx, r.kube.Live)
	if err != nil {
		return nil, err
	}

	pods, err := r.kube.Pods(ctx, "")
	if err != nil {
		return nil, err
	}
	objects.Pods, err = ConvertPods(pods)
	if err != nil {
		return nil, err
	}

	s.Databases, err = r.readDatabases(ctx, pods)
	if err != nil {
		return nil, err
	}
	err = r.addPools(ctx, objects.Nodes)
	if err != nil {
		return nil, err
	}
	err = r.addMembers(&objects, s.Databases)
	if err != nil {
		return nil, err
	}

	s.Cluster = fit.NewCluster(objects)
	r.addUndeclared(s)
	size := len(objects.Nodes) + len(objects.Pods) + len(objects.Storage.Claims) + len(objects.Storage.Volumes)
	s.reuse = time.Duration(size-cheapObjects) * reusePerObject
	return s, nil
}
