package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	instanceLabel  = "app.kubernetes.io/instance"
	componentLabel = "app.kubernetes.io/component"
)

// cluster is the pods that have the same operator, engine and cluster labels.
type cluster struct {
	operator operators.Operator
	engine   state.Engine
	pods     []Pod
	// excluded are the components that share the cluster's labels but run no database server.
	excluded []string
	// shardLabel is set if the pods are the shards of a database, each of which is a cluster of the operator.
	shardLabel string
	// unknown is set if no row of the table matches the pods.
	unknown *unknownWorkload
}

// clusterLabels falls back to the Helm release for charts that have no cluster label in the table.
func clusterLabels(op operators.Operator) []string {
	if len(op.ClusterLabels) == 0 {
		return []string{instanceLabel}
	}
	return op.ClusterLabels
}

// ClusterName returns the name of a pod's database cluster, or "" if its labels identify none.
func ClusterName(pod *corev1.Pod) string {
	op, _ := operators.ByLabels(pod.Labels)
	if op.Name == "" {
		return ""
	}
	op.ClusterLabels = clusterLabels(op)
	return objectName(op.Cluster(pod.Labels))
}

// Engine returns the engine that the pod's labels identify, or "" if they identify none or the pod is known to run
// no database server.
func (p Pod) Engine() state.Engine {
	if p.serverless() {
		return ""
	}
	_, engine := operators.ByLabels(p.Labels)
	return engine
}

// serverless reports whether a pod runs no server. A pod that is not ready may only be waiting for its server.
func (p Pod) serverless() bool {
	if len(p.Servers) > 0 {
		return false
	}
	ready := slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	job := slices.ContainsFunc(p.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Job" })
	return p.Scanned && ready || job || p.Labels[componentLabel] == "sentinel"
}

// group sorts pods into clusters. It returns separately the pods that run a server but match no row of the table.
func group(pods []Pod) (clusters []*cluster, unrecognized []Pod) {
	byKey := map[string]*cluster{}
	for _, pod := range pods {
		op, engine := operators.ByLabels(pod.Labels)
		if engine == "" && len(pod.Servers) == 1 {
			engine = pod.Servers[0].Engine
		}
		if op.Name == "" || engine == "" {
			if len(pod.Servers) > 0 && !operators.Auxiliary(pod.Labels) {
				unrecognized = append(unrecognized, pod)
			}
			continue
		}

		parts := []string{op.Name, string(engine)}
		for _, label := range clusterLabels(op) {
			parts = append(parts, pod.Labels[label])
		}

		key := strings.Join(parts, "\x00")
		if byKey[key] == nil {
			byKey[key] = &cluster{operator: op, engine: engine}
			clusters = append(clusters, byKey[key])
		}
		byKey[key].pods = append(byKey[key].pods, pod)
	}

	for _, c := range clusters {
		c.adoptUnlabeled(clusters)
	}

	for _, c := range clusters {
		c.excludeComponents()
	}

	clusters = slices.DeleteFunc(clusters, func(c *cluster) bool { return len(c.pods) == 0 })
	slices.SortStableFunc(clusters, func(a, b *cluster) int {
		return cmp.Or(cmp.Compare(a.name(), b.name()), cmp.Compare(a.engine, b.engine))
	})
	return clusters, unrecognized
}

// adoptUnlabeled takes over pods that look like a plain chart's only because they have no role label yet.
func (c *cluster) adoptUnlabeled(clusters []*cluster) {
	if c.operator.RoleLabel == "" {
		return
	}

	selector := c.labelSelector()
	for _, other := range clusters {
		if len(other.operator.ClusterLabels) > 0 || other.engine != c.engine {
			continue
		}
		other.pods = slices.DeleteFunc(other.pods, func(pod Pod) bool {
			if !selects(selector, pod.Pod) {
				return false
			}
			c.pods = append(c.pods, pod)
			return true
		})
	}
}

// excludeComponents removes the components in which no pod runs a server, such as Sentinels and backup jobs.
func (c *cluster) excludeComponents() {
	serving := map[string]bool{}
	for _, pod := range c.pods {
		component := pod.Labels[componentLabel]
		serving[component] = serving[component] || !pod.serverless()
	}
	if !slices.Contains(slices.Collect(maps.Values(serving)), true) {
		// Without any server there is nothing to compare with, so only Sentinels and jobs are certain.
		c.pods = slices.DeleteFunc(c.pods, func(pod Pod) bool { return Pod{Pod: pod.Pod}.serverless() })
		return
	}

	for _, component := range slices.Sorted(maps.Keys(serving)) {
		if !serving[component] && component != "" {
			c.excluded = append(c.excluded, component)
		}
	}

	c.pods = slices.DeleteFunc(c.pods, func(pod Pod) bool {
		return slices.Contains(c.excluded, pod.Labels[componentLabel])
	})
}

func (c *cluster) name() string {
	if c.unknown != nil {
		return c.unknown.name(c.pods)
	}
	if c.shardLabel != "" {
		return c.database()
	}
	return cmp.Or(ClusterName(c.pods[0].Pod), workload(c.pods[0]))
}

// workload returns the name of a pod's owner, or of the pod if it has none.
func workload(pod Pod) string {
	if len(pod.OwnerReferences) > 0 {
		return pod.OwnerReferences[0].Name
	}
	return pod.Name
}

// selector returns a selector that matches the cluster and none of the namespace's other pods.
func (c *cluster) selector(pods []Pod) (*metav1.LabelSelector, error) {
	if c.unknown != nil {
		return c.unknownSelector(pods)
	}

	first := c.pods[0]
	if ClusterName(first.Pod) == "" && slices.ContainsFunc(c.pods, func(p Pod) bool { return workload(p) != workload(first) }) {
		return nil, errors.New("cannot determine which pods replicate one another, because they have several owners " +
			"and no label " + strings.Join(clusterLabels(c.operator), " or "))
	}

	s := c.labelSelector()
	if len(c.excluded) > 0 {
		s.MatchExpressions = append(s.MatchExpressions, metav1.LabelSelectorRequirement{
			Key: componentLabel, Operator: metav1.LabelSelectorOpNotIn, Values: c.excluded,
		})
	}
	return s, c.checkSelects(s, pods)
}

// checkSelects returns an error unless a selector matches the cluster's pods and no others.
func (c *cluster) checkSelects(s *metav1.LabelSelector, pods []Pod) error {
	for _, pod := range pods {
		if selected := selects(s, pod.Pod); selected == c.contains(pod) {
			continue
		} else if selected {
			return fmt.Errorf("its labels also select pod %q, which is not part of it", pod.Name)
		}
		return fmt.Errorf("pod %q has different labels than pod %q", pod.Name, c.pods[0].Name)
	}
	return nil
}

func (c *cluster) contains(pod Pod) bool {
	return slices.ContainsFunc(c.pods, func(p Pod) bool { return p.Pod == pod.Pod })
}

// labelSelector combines the labels that recognize the operator's servers with the values of its cluster labels.
// It never uses the role label, which can be missing during a failover.
func (c *cluster) labelSelector() *metav1.LabelSelector {
	own := c.pods[0].Labels
	allowed := c.serverLabels()
	delete(allowed, c.operator.RoleLabel)
	s := &metav1.LabelSelector{MatchLabels: map[string]string{}}
	require := func(key string, op metav1.LabelSelectorOperator, values ...string) {
		s.MatchExpressions = append(s.MatchExpressions, metav1.LabelSelectorRequirement{Key: key, Operator: op, Values: values})
	}
	for _, key := range clusterLabels(c.operator) {
		delete(allowed, key)
		if key == c.shardLabel {
			require(key, metav1.LabelSelectorOpExists)
		} else if value, ok := own[key]; ok {
			s.MatchLabels[key] = value
		} else {
			require(key, metav1.LabelSelectorOpDoesNotExist)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(allowed)) {
		switch values := allowed[key]; {
		case slices.Contains(values, ""):
			require(key, metav1.LabelSelectorOpExists)
		case len(values) == 1:
			s.MatchLabels[key] = values[0]
		default:
			require(key, metav1.LabelSelectorOpIn, values...)
		}
	}
	return s
}

// serverLabels returns the values that each recognizing label can have. An operator's entries with the same engine
// and keys are kinds of members, such as arbiters, which the cluster may gain later.
func (c *cluster) serverLabels() map[string][]string {
	servers := c.operator.Servers
	matched := servers[slices.IndexFunc(servers, func(s operators.Server) bool { return s.Labels.Match(c.pods[0].Labels) })]
	if len(c.operator.ClusterLabels) == 0 {
		servers = []operators.Server{matched}
	}

	allowed := map[string][]string{}
	for _, s := range servers {
		if s.Engine != matched.Engine || !maps.EqualFunc(s.Labels, matched.Labels, func(string, string) bool { return true }) {
			continue
		}
		for key, value := range s.Labels {
			if !slices.Contains(allowed[key], value) {
				allowed[key] = append(allowed[key], value)
			}
		}
	}
	return allowed
}
