package kube

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/operators"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/adopt"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// podsPerPage bounds the memory that listing the pods of a large cluster takes.
const podsPerPage = 500

// undeclared returns the instances in pods that no policy selects. Only pods that the user may list are included.
func (c *command) undeclared(
	ctx context.Context, s *session, policies []*v1alpha1.DatabasePolicy, with labels.Selector,
) []*instance {
	pods, err := c.listPods(ctx, s, with)
	if err != nil {
		fmt.Fprintf(c.errOut, "cannot show databases without a policy: %v\n", err)
		return nil
	}
	byNamespace := map[string][]*v1alpha1.DatabasePolicy{}
	for _, p := range policies {
		byNamespace[p.Namespace] = append(byNamespace[p.Namespace], p)
	}
	pods = slices.DeleteFunc(pods, func(pod adopt.Pod) bool {
		return pod.Status.Phase != corev1.PodRunning || len(adopt.PoliciesOf(pod.Pod, byNamespace[pod.Namespace])) > 0
	})
	c.findServers(ctx, s, pods)
	var all []*instance
	for _, pod := range pods {
		op, _ := operators.ByLabels(pod.Labels)
		servers, message := pod.Servers, "no policy"
		if engine := pod.Engine(); !pod.Scanned && engine != "" {
			servers, message = []adopt.Server{{Engine: engine}}, "no policy; recognized by its labels, not confirmed by an agent"
		}
		for _, server := range servers {
			in := &instance{Namespace: pod.Namespace, Engine: v1alpha1.Engine(server.Engine), Operations: []operation{}}
			in.InstanceStatus = v1alpha1.InstanceStatus{
				Pod: pod.Name, Node: pod.Spec.NodeName, Container: server.Container,
				Cluster: adopt.ClusterName(pod.Pod), Role: op.Role(pod.Labels), Message: message,
			}
			in.CPU, in.Memory = limitsOf(pod.Pod, server.Container)
			all = append(all, in)
		}
	}
	return all
}

// withUndeclared adds the instances without a policy, unless the user named only pods that have one.
func (c *command) withUndeclared(
	ctx context.Context, s *session, all []*instance, policies []*v1alpha1.DatabasePolicy, with labels.Selector, names []string,
) []*instance {
	missing := func(name string) bool {
		return !slices.ContainsFunc(all, func(in *instance) bool { return in.Pod == name })
	}
	if len(names) > 0 && (c.allNamespaces || !slices.ContainsFunc(names, missing)) {
		return all
	}
	all = append(all, c.undeclared(ctx, s, policies, with)...)
	slices.SortStableFunc(all, func(a, b *instance) int { return cmp.Compare(a.Namespace, b.Namespace) })
	return all
}

// listPods lists the pods in scope that have not terminated, sorted by namespace and name.
func (c *command) listPods(ctx context.Context, s *session, with labels.Selector) ([]adopt.Pod, error) {
	var pods []adopt.Pod
	for next := ""; ; {
		var page corev1.PodList
		once, cancel := c.within(ctx)
		err := s.List(once, &page, c.scope(s), client.MatchingLabelsSelector{Selector: with},
			client.Limit(podsPerPage), client.Continue(next))
		cancel()
		switch {
		case apierrors.IsForbidden(err) && c.allNamespaces:
			return nil, failed("list pods: %w; bind the built-in ClusterRole view with a ClusterRoleBinding, or use -n", err)
		case err != nil:
			return nil, c.unread("list pods", s.namespace, err)
		}
		for i := range page.Items {
			if pod := &page.Items[i]; pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed {
				pods = append(pods, adopt.Pod{Pod: slimPod(pod)})
			}
		}
		if next = page.Continue; next == "" {
			break
		}
	}
	slices.SortFunc(pods, func(a, b adopt.Pod) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return pods, nil
}

// slimPod copies the fields that discovery reads, so that the rest of the page can be freed.
func slimPod(pod *corev1.Pod) *corev1.Pod {
	slim := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: pod.Namespace, Name: pod.Name, Labels: pod.Labels, OwnerReferences: pod.OwnerReferences,
		},
		Spec:   corev1.PodSpec{NodeName: pod.Spec.NodeName},
		Status: corev1.PodStatus{Phase: pod.Status.Phase, Conditions: pod.Status.Conditions},
	}
	for _, x := range pod.Spec.Containers {
		slim.Spec.Containers = append(slim.Spec.Containers, corev1.Container{Name: x.Name, Resources: x.Resources})
	}
	for _, x := range pod.Status.ContainerStatuses {
		slim.Status.ContainerStatuses = append(slim.Status.ContainerStatuses,
			corev1.ContainerStatus{Name: x.Name, Resources: x.Resources})
	}
	return slim
}

// findServers queries the agents on the nodes of these pods, and warns about those that it cannot read. All queries
// share one timeout, so that a firewall in front of a thousand agents does not stall the command.
func (c *command) findServers(ctx context.Context, s *session, pods []adopt.Pod) {
	byNode := map[string][]*adopt.Pod{}
	for i := range pods {
		if pod := &pods[i]; pod.Status.Phase == corev1.PodRunning && pod.Spec.NodeName != "" {
			byNode[pod.Spec.NodeName] = append(byNode[pod.Spec.NodeName], pod)
		}
	}
	if len(byNode) == 0 {
		return
	}
	const fallback = "databases are recognized only by their labels"
	ctx, cancel := c.within(ctx)
	defer cancel()
	list, err := c.systemPods(ctx, s, agentName)
	if err != nil {
		fmt.Fprintf(c.errOut, "%s: %v\n", fallback, c.explain("list pods of "+c.system, err))
		return
	}
	agents := map[string]*corev1.Pod{}
	for i := range list {
		if old := agents[list[i].Spec.NodeName]; old == nil || old.CreationTimestamp.Before(&list[i].CreationTimestamp) {
			agents[list[i].Spec.NodeName] = &list[i]
		}
	}
	nodes := slices.Sorted(maps.Keys(byNode))
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	slots := make(chan struct{}, agentsAtOnce)
	for i, node := range nodes {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			if errs[i] = c.scanNode(ctx, s, agents[node], byNode[node]); apierrors.IsForbidden(errs[i]) {
				cancel() // the other queries would be forbidden too
			}
		})
	}
	wg.Wait()
	if i := slices.IndexFunc(errs, apierrors.IsForbidden); i >= 0 {
		fmt.Fprintf(c.errOut, "%s: %v\n", fallback, errs[i])
		return
	}
	var unread []string
	for i, node := range nodes {
		if errs[i] != nil {
			unread = append(unread, node)
		}
	}
	if len(unread) > 0 {
		fmt.Fprintf(c.errOut, "%s on %d of %d nodes, whose agents are missing or not responding: %s; run `%s doctor NODE`\n",
			fallback, len(unread), len(nodes), strings.Join(unread[:min(8, len(unread))], ", "), c.name)
	}
}

// scanNode records the servers that an agent found in the pods of its node.
func (c *command) scanNode(ctx context.Context, s *session, agent *corev1.Pod, pods []*adopt.Pod) error {
	if agent == nil {
		return failed("the node has no agent")
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	f, err := c.metricsAt(ctx, s, agent, "metrics/instances")
	if err != nil {
		return err
	}
	if _, scanned := f.value("mooring_unresolved"); !scanned {
		return failed("agent %s has not finished its first scan", agent.Name)
	}
	for _, pod := range pods {
		pod.Scanned = true
		for _, m := range f["mooring_instance_info"].GetMetric() {
			if label(m, "namespace") == pod.Namespace && label(m, "pod") == pod.Name {
				server := adopt.Server{Engine: state.Engine(label(m, "db_system_name")), Container: label(m, "container")}
				pod.Servers = append(pod.Servers, server)
			}
		}
	}
	return nil
}
