package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// sight finds what a search lacks although no agent that answers can tell.
type sight struct {
	inventory *inventory.Inventory
	namespace string
	period    period
	silent    []inventory.SilentNode
	policies  map[string]*v1alpha1.DatabasePolicy
}

func (s Service) sightOf(ctx context.Context, namespace string, p period) (*sight, error) {
	silent, err := s.Inventory.SilentNodes(ctx)
	if err != nil {
		return nil, err
	}

	policies, err := s.Inventory.Policies(ctx, namespace, kube.NoCopy)
	if err != nil {
		return nil, err
	}

	x := &sight{inventory: s.Inventory, namespace: namespace, period: p, silent: silent, policies: map[string]*v1alpha1.DatabasePolicy{}}
	for i := range policies {
		x.policies[policies[i].Name] = &policies[i]
	}
	return x, nil
}

// withUnheardServers adds the servers that silent nodes had in the period, so that the reply names them.
func (x *sight) withUnheardServers(current, former []inventory.Server) []inventory.Server {
	for _, node := range x.silent {
		for _, pod := range node.Roster.Pods {
			isListed := func(s inventory.Server) bool { return s.Pod.Name == pod.Name && s.Pod.Spec.NodeName == node.Name }
			if pod.Namespace != x.namespace || slices.ContainsFunc(current, isListed) || slices.ContainsFunc(former, isListed) {
				continue
			}

			server := formerServer(x.namespace, pod.Name, node.Name, strings.TrimPrefix(pod.Policy, x.namespace+"/"))
			server.Database = x.period.databaseOfPod(pod.Name)

			var successor *corev1.Pod
			at := slices.IndexFunc(current, func(s inventory.Server) bool { return s.Pod.Name == pod.Name })
			if at >= 0 {
				successor = current[at].Pod
				server.Policy = cmp.Or(current[at].Policy, server.Policy)
				server.Database = current[at].Database
			}

			if latestEnd(pod, node.Roster, successor).After(x.period.since) {
				former = append(former, server)
			}
		}
	}
	return former
}

// latestEnd returns until when a pod can have had records on a silent node. successor can be nil.
func latestEnd(pod fleet.RosterPod, roster fleet.Roster, successor *corev1.Pod) time.Time {
	// By default, Kubernetes evicts the pods of a lost node within this time.
	const eviction = 6 * time.Minute

	switch {
	case !pod.Until.IsZero():
		return pod.Until
	case successor != nil && successor.CreationTimestamp.After(roster.At):
		return successor.CreationTimestamp.Time
	}
	return roster.At.Add(eviction)
}

// addBlindSpots completes a reply whose members follow servers.
func (x *sight) addBlindSpots(ctx context.Context, reply *query.Records, servers []inventory.Server, filter *agentpb.RecordFilter) {
	for _, node := range x.silent {
		if x.mayHaveHad(ctx, node, servers) {
			reply.MissingNodes = append(reply.MissingNodes, node.Name)
		}
	}
	slices.Sort(reply.MissingNodes)
	reply.MissingNodes = slices.Compact(reply.MissingNodes)

	x.markOlderAgents(reply, servers, filter)
	x.markLostPredecessors(ctx, reply, servers)

	rule := filter.GetRule()
	hasRule := func(s inventory.Server) bool { return x.hasRule(s.Policy, rule) }
	if rule != "" && reply.Matched == 0 && !slices.ContainsFunc(servers, hasRule) {
		reply.Unchecked = append(reply.Unchecked, "no policy of these members has such an audit rule: see statements.auditRules")
	}
}

func (x *sight) hasRule(policy, name string) bool {
	p := x.policies[policy]
	if p == nil || p.Spec.Statements == nil {
		return false
	}

	for _, rule := range p.Spec.Statements.AuditRules {
		if name == agentpb.AnyRule || slices.Contains(strings.Split(name, ","), rule.Name) {
			return true
		}
	}
	return false
}

// mayHaveHad reports whether a node can have had one of the pods since its last roster. A pod never changes its node.
func (x *sight) mayHaveHad(ctx context.Context, node inventory.SilentNode, servers []inventory.Server) bool {
	isUntraced := func(s inventory.Server) bool {
		// The status of a policy has the earlier nodes of its members.
		policy := x.policies[s.Policy]
		if policy != nil && len(policy.Status.ShardStates) > 0 && policy.CreationTimestamp.Time.Before(x.period.since) {
			return false
		}

		created := s.Pod.CreationTimestamp
		return created.After(x.period.since) && created.After(node.Roster.At)
	}
	if !node.HasAgent || !slices.ContainsFunc(servers, isUntraced) {
		return false
	}

	// A node that is down gets no further pods.
	return node.Roster.At.IsZero() || !x.inventory.NodeNotReady(ctx, node.Name)
}

// markOlderAgents marks the members whose agents report neither the classes nor the views that they have not recorded.
func (x *sight) markOlderAgents(reply *query.Records, servers []inventory.Server, filter *agentpb.RecordFilter) {
	needsAudit := func(kind string) bool { return kind == "read" || kind == "write" || kind == "statement" }
	if filter.GetRule() == "" && !slices.ContainsFunc(filter.GetKinds(), needsAudit) {
		return
	}

	reportsCoverage := func(c *agentpb.Capability) bool { return c.GetName() == "record-coverage" }
	for i, server := range servers {
		status, err := x.inventory.StatusOf(server.Pod.Spec.NodeName)
		if err == nil && !slices.ContainsFunc(status.GetCapabilities(), reportsCoverage) {
			markIncomplete(&reply.Members[i], "its agent does not say which classes and views it has not recorded: upgrade it")
		}
	}
}

// markLostPredecessors marks the members whose volumes show an earlier pod, of which no node has reported a history.
func (x *sight) markLostPredecessors(ctx context.Context, reply *query.Records, servers []inventory.Server) {
	// A StatefulSet creates the claims of a new member just before its pod.
	const claimLead = time.Minute

	var suspects []int
	for i, server := range servers {
		if startsWithItsPod(&reply.Members[i], server, servers) {
			suspects = append(suspects, i)
		}
	}
	if suspects == nil {
		return
	}

	claims, err := x.inventory.ClaimsCreated(ctx, x.namespace)
	if err != nil {
		reply.Unchecked = append(reply.Unchecked, fmt.Sprintf("whether the members had earlier pods is unknown: %v", err))
		return
	}

	for _, i := range suspects {
		pod := servers[i].Pod
		isOlder := func(v corev1.Volume) bool {
			if v.PersistentVolumeClaim == nil {
				return false
			}

			name := v.PersistentVolumeClaim.ClaimName
			created, exists := claims[name]
			return exists && strings.HasSuffix(name, "-"+pod.Name) && pod.CreationTimestamp.Sub(created) > claimLead
		}
		if pod.CreationTimestamp.After(x.period.since) && slices.ContainsFunc(pod.Spec.Volumes, isOlder) {
			markIncomplete(&reply.Members[i], "its volume is older than its pod, and no node has the records of an earlier pod")
		}
	}
}

// startsWithItsPod reports whether all that was found of a StatefulSet's member is from its current pod, and starts within
// the period.
func startsWithItsPod(m *query.SearchedMember, server inventory.Server, all []inventory.Server) bool {
	pod := server.Pod
	owner := metav1.GetControllerOf(pod)
	isEarlier := func(s inventory.Server) bool { return s.Pod.Name == pod.Name && s.Pod.UID != pod.UID }
	if owner == nil || owner.Kind != "StatefulSet" || slices.ContainsFunc(all, isEarlier) {
		return false
	}

	return slices.ContainsFunc(m.Gaps, func(g query.Message[*agentpb.RecordGap]) bool {
		return g.Value.GetReason() == agentpb.GapUnmonitored && !g.Value.GetUntil().AsTime().Before(pod.CreationTimestamp.Time)
	})
}

func markIncomplete(m *query.SearchedMember, note string) {
	m.Notes = append(m.Notes, note)
	m.Incomplete = true
}
