package adopt

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Pods that no row of the table matches form a cluster if they run the same engine and have the same lasting labels.

var (
	// changingLabel matches the keys whose value differs between pods, or changes with an upgrade.
	changingLabel = regexp.MustCompile(`(?i)(^|[-_./])(hash|checksum|revision|generation|version|chart|pod-name|pod-index|ordinal)$` +
		`|^topology\.kubernetes\.io/`)
	roleLabel = regexp.MustCompile(`(?i)(^|[-_./])(role|component)$`)

	// These are the defaults of a policy's spec.role.
	primaryValues = []string{"primary", "master", "leader"}
	replicaValues = []string{"replica", "standby", "secondary", "slave", "follower"}

	// nameLabels can name a database, in this order.
	nameLabels = []string{instanceLabel, "app", "app.kubernetes.io/name", "name"}
)

// groupByLabels sorts pods with a server into clusters. all also has their siblings whose server has not started.
func groupByLabels(found, all []Pod) (clusters []*cluster) {
	byOwner := map[string][]Pod{}
	for _, pod := range all {
		byOwner[ownerKey(pod)] = append(byOwner[ownerKey(pod)], pod)
	}

	byKey := map[string]*cluster{}
	for _, pod := range found {
		siblings := byOwner[ownerKey(pod)]
		if siblings == nil {
			continue // its owner's pods have a cluster
		}
		delete(byOwner, ownerKey(pod))

		engine := pod.Servers[0].Engine
		lasting := lastingLabels(siblings)
		key := string(engine) + " " + lasting.String()
		if len(lasting) == 0 {
			key += ownerKey(pod)
		}
		if byKey[key] == nil {
			byKey[key] = &cluster{engine: engine, unknown: &unknownWorkload{labels: lasting, servers: pod.Servers}}
			clusters = append(clusters, byKey[key])
		}
		byKey[key].pods = append(byKey[key].pods, siblings...)
	}

	for _, c := range clusters {
		c.operator.RoleLabel = findRoleLabel(c.pods)
	}
	return clusters
}

// unknownWorkload has what replaces the table's row.
type unknownWorkload struct {
	labels labels.Set
	// servers are those of the first pod.
	servers []Server
}

// ownerKey is the same for the pods that come from one template. Any other owner can have several kinds of pods.
func ownerKey(pod Pod) string {
	for _, owner := range pod.OwnerReferences {
		if slices.Contains([]string{"StatefulSet", "ReplicaSet", "DaemonSet"}, owner.Kind) {
			return owner.Kind + "/" + templateOwner(pod)
		}
	}
	return "Pod/" + pod.Name
}

// templateOwner is workload with the name of a Deployment in place of its ReplicaSet's.
func templateOwner(pod Pod) string {
	return strings.TrimSuffix(workload(pod), "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
}

// lastingLabels returns the labels that all pods have, and keep through upgrades and failovers.
func lastingLabels(pods []Pod) labels.Set {
	lasting := labels.Set(maps.Clone(pods[0].Labels))
	maps.DeleteFunc(lasting, func(key, value string) bool {
		differs := slices.ContainsFunc(pods, func(pod Pod) bool { return !labels.Set(pod.Labels).Has(key) || pod.Labels[key] != value })
		return differs || changingLabel.MatchString(key) || roleLabel.MatchString(key) && (isPrimary(value) || isReplica(value))
	})

	shared := maps.Clone(lasting)
	maps.DeleteFunc(shared, func(_, value string) bool { return value == pods[0].Name })
	if len(shared) == 0 {
		return lasting
	}
	return shared
}

func isPrimary(value string) bool { return slices.Contains(primaryValues, strings.ToLower(value)) }

func isReplica(value string) bool { return slices.Contains(replicaValues, strings.ToLower(value)) }

// findRoleLabel returns the key that names one pod as the primary and all others as replicas, or "".
func findRoleLabel(pods []Pod) string {
	for _, key := range slices.Sorted(maps.Keys(pods[0].Labels)) {
		others := slices.DeleteFunc(slices.Clone(pods), func(pod Pod) bool { return isReplica(pod.Labels[key]) })
		if roleLabel.MatchString(key) && len(others) == 1 && isPrimary(others[0].Labels[key]) {
			return key
		}
	}
	return ""
}

// name returns the name of the pods' one owner, or else that in their labels.
func (w *unknownWorkload) name(pods []Pod) string {
	owner := templateOwner(pods[0])
	otherOwner := func(pod Pod) bool { return templateOwner(pod) != owner }
	if len(pods[0].OwnerReferences) > 0 && !slices.ContainsFunc(pods, otherOwner) {
		return owner
	}

	name := ""
	for _, key := range nameLabels {
		name = cmp.Or(name, w.labels[key])
	}
	return cmp.Or(name, owner)
}

// unknownSelector selects by the lasting labels. If clients or jobs have those too, it adds what only the servers have.
func (c *cluster) unknownSelector(pods []Pod) (*metav1.LabelSelector, error) {
	if len(c.unknown.labels) == 0 {
		return nil, errors.New("its pods have no label that outlasts an upgrade and a failover, such as app=NAME")
	}

	s := &metav1.LabelSelector{MatchLabels: c.unknown.labels}
	err := c.checkSelects(s, pods)
	if err == nil {
		return s, nil
	}

	s.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: appsv1.StatefulSetPodNameLabel, Operator: metav1.LabelSelectorOpExists}}
	if c.checkSelects(s, pods) == nil {
		return s, nil
	}

	s.MatchExpressions = c.exclusions(pods)
	if c.checkSelects(s, pods) == nil {
		return s, nil
	}
	return nil, err
}

// exclusions rejects each other pod with the cluster's labels by a lasting label that no member has.
func (c *cluster) exclusions(pods []Pod) (all []metav1.LabelSelectorRequirement) {
	for _, other := range pods {
		s := &metav1.LabelSelector{MatchLabels: c.unknown.labels, MatchExpressions: all}
		if c.contains(other) || !selects(s, other.Pod) {
			continue
		}

		own := lastingLabels([]Pod{other})
		for _, key := range slices.Sorted(maps.Keys(own)) {
			if !slices.ContainsFunc(c.pods, func(pod Pod) bool { return labels.Set(pod.Labels).Has(key) }) {
				all = append(all, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpDoesNotExist})
				break
			}
		}
	}
	return all
}

// configureUnknown notes what the labels cannot show.
func (c *cluster) configureUnknown(p *Proposal, spec *v1alpha1.DatabasePolicySpec) {
	if servers := c.unknown.servers; len(servers) > 1 {
		spec.Container = servers[0].Container
		p.note("the pods run several servers, and a pod has one policy: check engine and container")
	}
	if c.operator.RoleLabel != "" && len(c.pods) > 1 {
		p.note("roles come from label %s: if nothing updates it in a failover, add a login, which detects that", c.operator.RoleLabel)
	}
}
