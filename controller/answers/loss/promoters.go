package loss

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// controlPlaneLabels mark the nodes that run the Kubernetes API. A managed control plane is on none of the nodes.
var controlPlaneLabels = []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"}

// promoters finds the pods that can promote a replica.
type promoters struct {
	cluster      *fit.Cluster
	controlPlane []string
	// found has the pods of each kind of promoter by their namespace, once a shard has needed them.
	found map[promoterKind]map[string][]*fit.Pod
}

type promoterKind struct {
	name         string
	clusterLabel string
}

func newPromoters(cluster *fit.Cluster) *promoters {
	p := &promoters{
		cluster: cluster,
		found:   map[promoterKind]map[string][]*fit.Pod{},
	}
	for _, n := range cluster.Nodes {
		for _, key := range controlPlaneLabels {
			_, labeled := n.Labels[key]
			if labeled && !slices.Contains(p.controlPlane, n.Name) {
				p.controlPlane = append(p.controlPlane, n.Name)
			}
		}
	}
	return p
}

func (p *promoters) podsOf(f operators.Failover) map[string][]*fit.Pod {
	kind := promoterKind{f.Promoter, f.ClusterLabel}
	if p.found[kind] != nil {
		return p.found[kind]
	}

	byNamespace := map[string][]*fit.Pod{}
	for pod := range p.cluster.Pods() {
		if f.RunsIn(pod.Labels, pod.Containers) {
			byNamespace[pod.Namespace] = append(byNamespace[pod.Namespace], pod)
		}
	}
	p.found[kind] = byNamespace
	return byNamespace
}

// aftermath is the cluster after one loss.
type aftermath struct {
	*promoters
	lost nodeSet
	// recreated has the new places of the lost pods.
	recreated map[*fit.Pod]query.PodFit
}

// promotion is whether a promoter can act. Its writes are WritesFailOver if it can. Its reason names no pod, because
// an operator can be in another namespace.
type promotion struct {
	writes query.Writes
	reason string
}

func (p promotion) works() bool { return p.writes == query.WritesFailOver }

// promotion decides whether the promoter of a shard without an election survives.
func (a aftermath) promotion(s *shard) promotion {
	f := s.failover
	if f.NeedsAPI {
		api := a.api(f)
		if !api.works() {
			return api
		}
	}

	switch {
	case f.Place == operators.PromoterInMembers:
		return promotion{query.WritesFailOver, ""}
	case f.Place == operators.PromoterByMajority:
		return a.majority(s)
	case f.Place == operators.PromoterInOperator:
		return a.operator(s)
	case f.Optional:
		return s.withoutPromoter()
	case f.Promoter == "":
		return promotion{query.WritesUnknown, "it is unknown whether its operator promotes a replica"}
	}
	return unlocated(f)
}

func unlocated(f operators.Failover) promotion {
	return promotion{query.WritesUnknown, "Mooring cannot locate " + f.Promoter}
}

// withoutPromoter takes a role label that is not known to be fixed as a sign that some program updates it.
func (s *shard) withoutPromoter() promotion {
	role := s.policy.Spec.Role
	if role != nil && role.Label != "" && !s.hasFixedRoles() {
		return promotion{query.WritesUnknown, "Mooring cannot locate what promotes a replica and updates the label " + role.Label}
	}
	return promotion{query.WritesStop, "nothing promotes a replica: the database has no known operator, Sentinel or election"}
}

func (s *shard) hasFixedRoles() bool {
	var labels []map[string]string
	for _, m := range s.members {
		labels = append(labels, m.Pod.Labels)
	}
	return operators.Of(s.members[0].Pod).FixedRoles.Describe(labels)
}

func (a aftermath) api(f operators.Failover) promotion {
	total := len(a.controlPlane)
	left := 0
	for _, name := range a.controlPlane {
		if !a.lost[name] && a.cluster.Node(name).IsReady() {
			left++
		}
	}

	reason := fmt.Sprintf("%s needs the Kubernetes API, and %d of %d control plane nodes remain", f.Promoter, left, total)
	switch {
	case total == 0 || 2*left > total:
		return promotion{query.WritesFailOver, ""}
	case left == 0:
		return promotion{query.WritesStop, reason}
	}
	return promotion{query.WritesUnknown, reason + ", which is no quorum if they run etcd"}
}

func (a aftermath) keeps(pod *fit.Pod) bool { return pod.Ready && pod.Node != "" && !a.lost[pod.Node] }

func (a aftermath) majority(s *shard) promotion {
	f := s.failover
	nearby := a.podsOf(f)[s.policy.Namespace]
	watchers := slices.DeleteFunc(slices.Clone(nearby), func(pod *fit.Pod) bool { return !s.isWatchedBy(pod) })
	if len(watchers) == 0 {
		if f.Optional && (len(nearby) == 0 || s.hasFixedRoles()) {
			return s.withoutPromoter()
		}
		return unlocated(f)
	}

	left := 0
	for _, pod := range watchers {
		if a.keeps(pod) {
			left++
		}
	}
	if 2*left > len(watchers) {
		return promotion{query.WritesFailOver, ""}
	}
	return promotion{query.WritesStop, fmt.Sprintf("%s has no quorum: %d of its %d pods remain", f.Promoter, left, len(watchers))}
}

func (s *shard) isWatchedBy(pod *fit.Pod) bool {
	key := s.failover.ClusterLabel
	for _, m := range s.members {
		if m.Pod.Name == pod.Name || pod.Labels[key] != "" && pod.Labels[key] == m.Pod.Labels[key] {
			return true
		}
	}
	return false
}

// operator needs the same result for each installation that may be the one that watches the shard's namespace.
func (a aftermath) operator(s *shard) promotion {
	f := s.failover
	installations := a.podsOf(f)
	if len(installations) == 0 {
		return unlocated(f)
	}

	var results []promotion
	for _, namespace := range slices.Sorted(maps.Keys(installations)) {
		results = append(results, a.installation(f, installations[namespace]))
	}
	if slices.ContainsFunc(results, func(p promotion) bool { return p.writes != results[0].writes }) {
		return promotion{query.WritesUnknown, f.Promoter + " is installed several times, and not all installations survive"}
	}
	return results[0]
}

func (a aftermath) installation(f operators.Failover, pods []*fit.Pod) promotion {
	if slices.ContainsFunc(pods, a.keeps) {
		return promotion{query.WritesFailOver, ""}
	}

	result := promotion{query.WritesStop, f.Promoter + " has no pod left that is ready or can be recreated"}
	for _, pod := range pods {
		// A StatefulSet does not replace the pod of an unreachable node by itself.
		place := a.recreated[pod]
		switch {
		case !pod.Ready || pod.Owner != "ReplicaSet":
		case place.Verdict == query.Fits:
			return promotion{query.WritesFailOver, "writes wait until the pod of " + f.Promoter + " is recreated"}
		case place.Verdict == query.FitUnknown || place.Contested:
			result = promotion{query.WritesUnknown, "the pod of " + f.Promoter + " is lost, and is not known to fit on another node"}
		}
	}
	return result
}
