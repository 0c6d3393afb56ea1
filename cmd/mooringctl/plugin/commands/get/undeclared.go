package get

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/cmd/mooringctl/adopt"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// undeclared returns the instances in pods that no policy selects. Only pods that the user may list are included.
func undeclared(
	ctx context.Context, c *plugin.Client, s *plugin.Session, policies []*v1alpha1.DatabasePolicy, selector labels.Selector,
) []*instance {
	pods, err := system.ListDatabasePods(ctx, c, s, selector)
	if err != nil {
		fmt.Fprintf(c.ErrOut, "cannot show databases without a policy: %v\n", err)
		return nil
	}

	byNamespace := map[string][]*v1alpha1.DatabasePolicy{}
	for _, p := range policies {
		byNamespace[p.Namespace] = append(byNamespace[p.Namespace], p)
	}

	pods = slices.DeleteFunc(pods, func(pod adopt.Pod) bool {
		return pod.Status.Phase != corev1.PodRunning || len(adopt.PoliciesOf(pod.Pod, byNamespace[pod.Namespace])) > 0
	})
	system.FindServers(ctx, c, s, pods)
	var all []*instance
	for _, pod := range pods {
		op, _ := operators.ByLabels(pod.Labels)
		servers := pod.Servers
		message := "no policy"
		if engine := pod.Engine(); !pod.Scanned && engine != "" {
			servers = []adopt.Server{{Engine: engine}}
			message = "no policy; recognized by its labels, not confirmed by an agent"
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
func withUndeclared(
	ctx context.Context, c *plugin.Client, s *plugin.Session, all []*instance, policies []*v1alpha1.DatabasePolicy,
	selector labels.Selector, names []string,
) []*instance {
	missing := func(name string) bool {
		return !slices.ContainsFunc(all, func(in *instance) bool { return in.Pod == name })
	}
	if len(names) > 0 && (c.AllNamespaces || !slices.ContainsFunc(names, missing)) {
		return all
	}
	all = append(all, undeclared(ctx, c, s, policies, selector)...)
	slices.SortStableFunc(all, func(a, b *instance) int { return cmp.Compare(a.Namespace, b.Namespace) })
	return all
}
