package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// servicesAnnotation on a Secret lists the only Services to which the canary may send it. The owner of the Secret
// decides this, not the author of an experiment.
const servicesAnnotation = "mooring.dev/canary-services"

// clusterID identifies the instances that replicate one another.
type clusterID struct{ byPolicy, byOperator string }

func clusterOf(m inventory.Member) clusterID { return clusterID{m.Cluster, m.OperatorCluster} }

// resolve validates an experiment's canary settings and returns the route to the database. The route
// watches the database's pods until ctx ends.
func (c *canary) resolve(ctx context.Context, e *v1alpha1.ChaosExperiment) (*route, error) {
	spec := e.Spec.Canary
	policy := &v1alpha1.DatabasePolicy{}
	secret := &corev1.Secret{}
	service := &corev1.Service{}
	if err := c.get(ctx, "DatabasePolicy", e.Namespace, e.Spec.Target.Policy, policy); err != nil {
		return nil, err
	}
	r := &route{policy: policy, sentinelMaster: spec.SentinelMaster, lookup: c.lookup}
	var err error

	r.engine, err = engineOf(policy.Spec.Engine)
	if err != nil {
		return nil, err
	}

	switch engine := policy.Spec.Engine; {
	case !policy.Spec.Chaos.Allow:
		return nil, fmt.Errorf("policy %q does not allow experiments: set spec.chaos.allow", policy.Name)
	case spec.SentinelMaster != "" && state.Engine(engine).Wire() != state.WireRedis:
		return nil, fmt.Errorf("spec.canary.sentinelMaster does not apply to the engine %q: remove it", engine)
	}
	if err := c.get(ctx, "Secret", e.Namespace, spec.SecretRef.Name, secret); err != nil {
		return nil, err
	}

	r.login, err = newLogin(e, policy, secret)
	if err != nil {
		return nil, err
	}

	if err := c.get(ctx, "Service", e.Namespace, spec.Service, service); err != nil {
		return nil, err
	}
	b, err := c.backendsOf(ctx, service, spec.Port, policy)
	if err != nil {
		return nil, err
	}
	selected := b.pods
	r.selectsInstances = len(selected) > 0 &&
		!slices.ContainsFunc(selected, func(pod corev1.Pod) bool { return !inventory.Matches(policy, &pod) })
	if err := r.authorize(secret, service, policy, len(selected)); err != nil {
		return nil, err
	}
	r.setAddress(b)
	all, err := c.watchMembers(ctx, policy)
	if err != nil {
		return nil, err
	}
	if e.Status.CanaryShard != "" {
		return r, c.routeToShard(ctx, r, e, policy, all, selected)
	}
	cluster, err := chooseCluster(e, all(), selected)
	r.members = func() []inventory.Member {
		return slices.DeleteFunc(all(), func(m inventory.Member) bool { return clusterOf(m) != cluster })
	}
	return r, err
}

func (c *canary) get(ctx context.Context, kind, namespace, name string, o client.Object) error {
	return retry(ctx, c.timing.setup, func(ctx context.Context) error {
		switch err := c.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, o); {
		case apierrors.IsNotFound(err):
			return deniedf("the %s %q does not exist in namespace %q: create it or correct the name", kind, name, namespace)
		case apierrors.IsForbidden(err) && kind == "Secret":
			return deniedf("the canary may not get the Secret %q: grant it with a Role in namespace %q, "+
				"as in deploy/canary/role.yaml", name, namespace)
		case err != nil:
			return fmt.Errorf("get %s %q: %w", kind, name, err)
		}
		return nil
	})
}

// authorize returns an error if the Secret must not be sent to the Service. pods is the number of pods
// that the Service selects.
func (r *route) authorize(secret *corev1.Secret, service *corev1.Service, policy *v1alpha1.DatabasePolicy, pods int) error {
	list, restricted := secret.Annotations[servicesAnnotation]
	r.listed = slices.Contains(strings.Fields(strings.ReplaceAll(list, ",", " ")), service.Name)
	switch {
	case restricted && !r.listed:
		return fmt.Errorf("the annotation %s of Secret %q does not list the Service %q: use a listed Service",
			servicesAnnotation, secret.Name, service.Name)
	case pods == 0:
		return fmt.Errorf("the Service %q selects no pod: check that the database has a primary", service.Name)
	case r.listed, r.selectsInstances, r.sentinelMaster != "":
		return nil
	}

	return fmt.Errorf("the Service %q selects pods that policy %q does not match; if they are a proxy for the "+
		"database, add the annotation %s=%s to Secret %q",
		service.Name, policy.Name, servicesAnnotation, service.Name, secret.Name)
}

func (r *route) setAddress(b backends) {
	r.instancePort = intstr.FromInt32(r.engine.defaultPort)
	if r.selectsInstances && r.sentinelMaster == "" {
		r.instancePort = b.targetPort
	}
	r.service = hostPort(b.service.Spec.ClusterIP, b.port)

	r.headless = b.service.Spec.ClusterIP == corev1.ClusterIPNone
	if r.headless {
		r.service = hostPort(b.service.Name+"."+b.service.Namespace+".svc", containerPort(&b.pods[0], b.targetPort))
	}
}

// watchMembers returns a function that lists the policy's pods. While the API server is unreachable,
// that function returns the last known pods.
func (c *canary) watchMembers(ctx context.Context, policy *v1alpha1.DatabasePolicy) (func() []inventory.Member, error) {
	selector, err := inventory.Selector(policy)
	if err != nil {
		return nil, fmt.Errorf("read the selector of policy %q: %w", policy.Name, err)
	}

	scope := client.ListOptions{Namespace: policy.Namespace, LabelSelector: selector}
	store, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: listWatch(c.client, &corev1.PodList{}, scope),
		ObjectType:    &corev1.Pod{}, Handler: cache.ResourceEventHandlerFuncs{},
	})
	go informer.RunWithContext(ctx)
	wait, cancel := context.WithTimeout(ctx, c.timing.setup)
	defer cancel()
	if !cache.WaitForCacheSync(wait.Done(), informer.HasSynced) {
		return nil, fmt.Errorf("list the pods of policy %q: no answer from the API server; see the canary's log", policy.Name)
	}

	return func() (all []inventory.Member) {
		for _, o := range store.List() {
			if pod := o.(*corev1.Pod); inventory.Matches(policy, pod) {
				all = append(all, inventory.NewMember(policy, pod))
			}
		}
		slices.SortFunc(all, func(a, b inventory.Member) int { return cmp.Compare(a.Pod.Name, b.Pod.Name) })
		inventory.FindShards(policy, all)
		return all
	}, nil
}

// chooseCluster returns the database cluster that the Service selects, or else the one that the experiment targets.
func chooseCluster(e *v1alpha1.ChaosExperiment, all []inventory.Member, selected []corev1.Pod) (clusterID, error) {
	candidates := slices.DeleteFunc(slices.Clone(all), func(m inventory.Member) bool {
		return !slices.ContainsFunc(selected, func(pod corev1.Pod) bool { return pod.Name == m.Pod.Name })
	})
	if len(candidates) == 0 {
		candidates = all
	}
	if name := e.Spec.Target.Cluster; name != "" {
		candidates = slices.DeleteFunc(candidates, func(m inventory.Member) bool { return m.Cluster != name })
	}

	if len(candidates) == 0 {
		return clusterID{}, fmt.Errorf("the Service %q does not lead to the targeted database cluster: "+
			"check spec.canary.service and spec.target", e.Spec.Canary.Service)
	}

	cluster := clusterOf(candidates[0])
	if slices.ContainsFunc(candidates, func(m inventory.Member) bool { return clusterOf(m) != cluster }) {
		return cluster, errors.New("the Service can lead to several database clusters, and the canary measures one: " +
			"set spec.target.cluster, and clusterLabel in the policy")
	}
	return cluster, nil
}
