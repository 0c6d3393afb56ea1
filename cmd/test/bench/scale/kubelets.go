package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// tooMany ends the name of those pods whose kubelets have no room for an odd number of
// millicores: a resize that comes to one of them has to be taken back.
const tooMany = "-3"

// kubelets do what the API server has for pods of databases: new limits and deletions,
// after which the pods are made again as a StatefulSet's are.
type kubelets struct {
	*crowd
	byName map[string]*node

	mu sync.Mutex
	// sizes are the CPU limits in millicores that each pod was asked to have, by uid.
	sizes   map[types.UID][]int64
	deleted int
}

func (c *crowd) kubelets() *kubelets {
	k := &kubelets{crowd: c, byName: map[string]*node{}, sizes: map[types.UID][]int64{}}
	for _, n := range c.nodes {
		k.byName[n.name] = n
	}
	return k
}

// work serves one namespace. It runs until ctx ends, or until an error stops it.
func (k *kubelets) work(ctx context.Context, namespace string) error {
	// What the API server has in memory is enough: it tells what happens from there on.
	var pods corev1.PodList
	if err := k.kube.List(ctx, &pods, client.InNamespace(namespace),
		&client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}); err != nil {
		return fmt.Errorf("list pods: %w", err)
	}

	for i := range pods.Items {
		if err := k.see(ctx, watch.Event{Type: watch.Added, Object: &pods.Items[i]}); err != nil {
			return err
		}
	}

	w, err := k.kube.Watch(ctx, &corev1.PodList{}, client.InNamespace(namespace),
		&client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: pods.ResourceVersion}})
	if err != nil {
		return fmt.Errorf("watch pods: %w", err)
	}
	defer w.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case e, ok := <-w.ResultChan():
			if !ok {
				return errors.New("the API server has ended the watch of pods")
			}
			if err := k.see(ctx, e); err != nil {
				return err
			}
		}
	}
}

func (k *kubelets) see(ctx context.Context, e watch.Event) error {
	p, ok := e.Object.(*corev1.Pod)
	switch {
	case !ok:
		return fmt.Errorf("watch pods: %w", apierrors.FromObject(e.Object))
	case e.Type == watch.Deleted:
		return k.again(ctx, p)
	case p.DeletionTimestamp != nil:
		return client.IgnoreNotFound(k.kube.Delete(ctx, p, client.GracePeriodSeconds(0), client.Preconditions{UID: &p.UID}))
	}

	wanted := p.Spec.Containers[0].Resources
	size := wanted.Limits.Cpu().MilliValue()
	k.mu.Lock()
	if all := k.sizes[p.UID]; len(all) == 0 || all[len(all)-1] != size {
		k.sizes[p.UID] = append(all, size)
	}

	k.mu.Unlock()
	refused := strings.HasSuffix(p.Name, tooMany) && size%2 == 1
	if !refused {
		k.byName[p.Spec.NodeName].resized(string(p.UID), size)
	}

	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		var now corev1.Pod
		if err := k.kube.Get(ctx, client.ObjectKeyFromObject(p), &now); err != nil {
			return err
		}
		if now.UID != p.UID || len(now.Status.ContainerStatuses) == 0 {
			return nil // gone, or about to be said to run
		}

		old := now.DeepCopy()
		now.Status.Conditions = slices.DeleteFunc(now.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodResizePending
		})
		if refused {
			now.Status.Conditions = append(now.Status.Conditions, corev1.PodCondition{
				Type:               corev1.PodResizePending,
				Status:             corev1.ConditionTrue,
				Reason:             corev1.PodReasonInfeasible,
				ObservedGeneration: p.Generation,
				Message:            "Node didn't have enough capacity",
			})
		} else {
			now.Status.ContainerStatuses[0].Resources = &wanted
		}

		if equality.Semantic.DeepEqual(old.Status, now.Status) {
			return nil
		}
		return k.kube.Status().Update(ctx, &now)
	})
	return client.IgnoreNotFound(err)
}

// again makes a pod that was deleted once more, under its name and on its node.
func (k *kubelets) again(ctx context.Context, old *corev1.Pod) error {
	k.mu.Lock()
	k.deleted++
	k.mu.Unlock()
	p := database(old.Namespace, old.Name, old.Labels["cluster"], old.Labels["role"], old.Spec.NodeName)
	if err := k.run(ctx, p, old.Status.PodIP); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return nil
}

// asked are the CPU limits that a pod was asked to have since it was made.
func (k *kubelets) asked(uid types.UID) []int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if all := k.sizes[uid]; len(all) > 0 {
		return slices.Clone(all[1:])
	}
	return nil
}
