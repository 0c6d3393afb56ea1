package system

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/adopt"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
)

// podsPerPage bounds the memory that listing the pods of a large cluster takes.
const podsPerPage = 500

// ListDatabasePods lists the pods in scope that have not terminated, sorted by namespace and name.
func ListDatabasePods(ctx context.Context, c *plugin.Client, s *plugin.Session, selector labels.Selector) ([]adopt.Pod, error) {
	var pods []adopt.Pod
	for next := ""; ; {
		var page corev1.PodList
		requestCtx, cancel := c.WithTimeout(ctx)
		err := s.List(requestCtx, &page, c.Scope(s), client.MatchingLabelsSelector{Selector: selector},
			client.Limit(podsPerPage), client.Continue(next))
		cancel()
		switch {
		case apierrors.IsForbidden(err) && c.AllNamespaces:
			return nil, plugin.Failf("list pods: %w; bind the built-in ClusterRole view with a ClusterRoleBinding, or use -n", err)
		case err != nil:
			return nil, c.ReadError("list pods", s.Namespace, err)
		}
		for i := range page.Items {
			if pod := &page.Items[i]; pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed {
				pods = append(pods, adopt.Pod{Pod: slimPod(pod)})
			}
		}

		next = page.Continue
		if next == "" {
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

// FindServers queries the agents on the nodes of these pods, and warns about those that it cannot read. All queries
// share one timeout, so that a firewall in front of a thousand agents does not stall the command.
func FindServers(ctx context.Context, c *plugin.Client, s *plugin.Session, pods []adopt.Pod) {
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
	whole := ctx
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	list, err := Pods(ctx, c, s, AgentName)
	if apierrors.IsForbidden(err) && askController(whole, c, s, pods) {
		return
	}
	if err != nil {
		fmt.Fprintf(c.ErrOut, "%s: %v\n", fallback, c.APIError("list pods of "+c.SystemNamespace, err))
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
	var scans errgroup.Group
	scans.SetLimit(MaxConcurrentQueries)
	for i, node := range nodes {
		scans.Go(func() error {
			errs[i] = scanNode(ctx, c, s, agents[node], byNode[node])
			if apierrors.IsForbidden(errs[i]) {
				cancel() // the other queries would be forbidden too
			}
			return nil
		})
	}

	_ = scans.Wait() // errs has the errors
	if i := slices.IndexFunc(errs, apierrors.IsForbidden); i >= 0 {
		if !askController(whole, c, s, pods) {
			fmt.Fprintf(c.ErrOut, "%s: %v\n", fallback, errs[i])
		}
		return
	}

	var unread []string
	for i, node := range nodes {
		if errs[i] != nil {
			unread = append(unread, node)
		}
	}
	if len(unread) > 0 {
		fmt.Fprintf(c.ErrOut, "%s on %d of %d nodes, whose agents are missing or not responding: %s; run `%s doctor NODE`\n",
			fallback, len(unread), len(nodes), strings.Join(unread[:min(8, len(unread))], ", "), c.Name)
	}
}

// scanNode records the servers that an agent found in the pods of its node.
func scanNode(ctx context.Context, c *plugin.Client, s *plugin.Session, agent *corev1.Pod, pods []*adopt.Pod) error {
	if agent == nil {
		return plugin.Failf("the node has no agent")
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	f, err := ReadMetricsAt(ctx, c, s, agent, "metrics/instances", "mooring_unresolved", "mooring_instance_info")
	if err != nil {
		return err
	}
	if _, scanned := f.Value("mooring_unresolved"); !scanned {
		return plugin.Failf("agent %s has not finished its first scan", agent.Name)
	}

	for _, pod := range pods {
		pod.Scanned = true
		for _, m := range f["mooring_instance_info"].GetMetric() {
			if Label(m, "namespace") == pod.Namespace && Label(m, "pod") == pod.Name {
				server := adopt.Server{Engine: state.Engine(Label(m, "db_system_name")), Container: Label(m, "container")}
				if !server.Engine.Gateway() { // it needs no policy
					pod.Servers = append(pod.Servers, server)
				}
			}
		}
	}
	return nil
}
