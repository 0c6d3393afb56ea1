package wiring

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/controller/admission/webhook"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// ServeUsers serves the webhook that records users on l until ctx ends.
func (r *Reconcilers) ServeUsers(ctx context.Context, l net.Listener) error {
	const connections = 256 // the kill switch aborts 128 experiments concurrently
	l = tls.NewListener(transport.NewLimitedListener(l, connections), r.Users.TLSConfig())
	review := func(ctx context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
		r.Handover.Called.Store(true)
		if q.Operation == admissionv1.Delete && r.Handover.Replaced.Load() {
			return nil // this name is not stored, so the controller that reports it must receive it
		}
		return r.Users.Review(ctx, q)
	}
	s := NewServer(r.Users.Protect(webhook.Reviewer(review)))
	s.SetKeepAlivesEnabled(false) // an open connection would keep leading to a previous leader
	return transport.Serve(ctx, s, l)
}

// Observe passes a watch event to the trail if users act through objects of its kind.
func (r *Reconcilers) Observe(old, new any) {
	switch cmp.Or(new, old).(type) {
	case *v1alpha1.ChaosExperiment, *v1alpha1.ChaosWorkflow, *v1alpha1.ChaosSchedule, *v1alpha1.InstanceResize,
		*v1alpha1.DatabasePolicy, *v1alpha1.NodePool, *v1alpha1.MooringConfig:
		was, _ := old.(client.Object)
		is, _ := new.(client.Object)
		r.trail.Observe(was, is)
	}
}

// Missed returns a function that reports the changes that no leader has seen. Call it before the reconcilers update any
// status. Its result can be called later.
func (r *Reconcilers) Missed(ctx context.Context) (report func()) {
	all, err := r.userObjects(ctx)
	if err != nil {
		r.Log.Error("cannot report the changes that were made without a leader", "component", "controller", "err", err)
	}

	return func() {
		for _, o := range all {
			r.trail.CatchUp(o)
		}
	}
}

// userObjects returns the cached objects through which users act. The caller must not modify them.
func (r *Reconcilers) userObjects(ctx context.Context) (all []client.Object, err error) {
	for _, list := range []client.ObjectList{
		&v1alpha1.ChaosExperimentList{}, &v1alpha1.ChaosWorkflowList{}, &v1alpha1.ChaosScheduleList{},
		&v1alpha1.InstanceResizeList{}, &v1alpha1.DatabasePolicyList{}, &v1alpha1.NodePoolList{},
		&v1alpha1.MooringConfigList{},
	} {
		err = errors.Join(err, r.Kube.List(ctx, list, kube.NoCopy), meta.EachListItem(list, func(o runtime.Object) error {
			all = append(all, o.(client.Object))
			return nil
		}))
	}
	return all, err
}
