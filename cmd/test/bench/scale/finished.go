package main

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Each database cluster with a past has this much finished work.
const (
	pastResizes     = 10
	pastExperiments = 5
)

// addFinishedWork gives every other large namespace a past, starting with the first. It writes to etcd, which is
// twenty times faster.
func (b *bank) addFinishedWork(ctx context.Context, api *apiserver.Server) error {
	var resizes, experiments []metav1.Object
	for i := 0; i < len(b.divisions); i += 2 {
		for _, c := range b.divisions[i] {
			for age := range pastResizes {
				resizes = append(resizes, b.finishedResize(c, age))
			}
			for age := range pastExperiments {
				experiments = append(experiments, b.finishedExperiment(c, age))
			}
		}
	}

	err := api.Store(ctx, "mooring.dev/instanceresizes", resizes...)
	if err != nil {
		return err
	}
	return api.Store(ctx, "mooring.dev/chaosexperiments", experiments...)
}

// backdate names the nth newest work of a cluster, and returns its time. None is old enough to expire.
func backdate(o *metav1.ObjectMeta, conditions []metav1.Condition, c cluster, n int) *metav1.MicroTime {
	rename(o, c.namespace(), fmt.Sprintf("%s-%d", c.name(), n))
	o.Annotations = map[string]string{kube.UIDAnnotation: string(o.UID)}
	o.CreationTimestamp = metav1.NewTime(time.Now().Add(-time.Duration(2+n) * time.Hour))

	for i := range conditions {
		conditions[i].LastTransitionTime = o.CreationTimestamp
	}
	return &metav1.MicroTime{Time: o.CreationTimestamp.Time}
}

func (all *models) finishedResize(c cluster, n int) *v1alpha1.InstanceResize {
	z := all.Resize.DeepCopy()
	z.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind("InstanceResize"))
	z.Spec.Target.Policy = c.name()
	at := backdate(&z.ObjectMeta, z.Status.Conditions, c, n)

	target := z.Status.Targets[0]
	target.StartedAt = at
	target.FinishedAt = at
	z.Status.Targets = nil
	for _, pod := range c {
		target.Pod = pod.Name
		target.UID = string(pod.UID)
		target.Node = pod.Spec.NodeName
		target.Role = pod.Labels["role"]
		z.Status.Targets = append(z.Status.Targets, target)
	}
	return z
}

func (all *models) finishedExperiment(c cluster, n int) *v1alpha1.ChaosExperiment {
	e := all.Experiment.DeepCopy()
	e.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind("ChaosExperiment"))
	e.Spec.Target.Policy = c.name()
	e.Status.StartedAt = backdate(&e.ObjectMeta, e.Status.Conditions, c, n)
	e.Status.EndedAt = e.Status.StartedAt

	replica := c[1]
	target := &e.Status.Targets[0]
	target.Pod = replica.Name
	target.UID = string(replica.UID)
	target.Node = replica.Spec.NodeName
	target.Cluster = c.name()
	target.FaultUID = lifecycle.FaultUID(e.UID, target.UID)
	target.StartedAt = e.Status.StartedAt
	target.EndedAt = e.Status.EndedAt
	return e
}
