package inventory

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
)

// Agents reads the status and the measurements of the node agents.
type Agents interface {
	Status(node string) (fleet.Status, error)
	History(ctx context.Context, node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error)
	ServerFacts
}

// ServerFacts asks an agent about a running server before it is disrupted.
type ServerFacts interface {
	WatchPromotion(ctx context.Context, node string, r *agentpb.WatchPromotionRequest) (*agentpb.WatchPromotionReply, error)
	ReadStores(ctx context.Context, node string, r *agentpb.InstanceRequest) (*agentpb.Stores, error)
	CheckPersistence(ctx context.Context, node string, r *agentpb.InstanceRequest) (*agentpb.Persistence, error)
	CheckCrashLoss(ctx context.Context, node string, r *agentpb.CrashLossRequest) (*agentpb.CrashLoss, error)
	FindBackup(ctx context.Context, node string, r *agentpb.InstanceRequest) (*agentpb.FindBackupReply, error)
}

// Inventory looks up policies, instances, agents and node pools. It is safe for concurrent use.
type Inventory struct {
	// Selection must receive the events of the cache.
	Selection *selection.Index

	kube   *kube.Client
	agents Agents
	place  AgentLocation
	// verdicts has a State for each pod that other nodes are checking, by UID.
	verdicts sync.Map
	clients  clientTracker
	nodes    *nodeReader
}

// New returns an Inventory that finds the agents' pods at place.
func New(c *kube.Client, agents Agents, place AgentLocation) *Inventory {
	return &Inventory{Selection: selection.NewIndex(c), kube: c, agents: agents, place: place, nodes: &nodeReader{kube: c}}
}

// Member is a pod that a policy matches.
type Member struct {
	Pod *corev1.Pod
	// Cluster is empty if the pod lacks the policy's cluster label.
	Cluster string
	Role    v1alpha1.Role
	// Database is unique in a namespace, and can span policies. Shard is empty if it is unknown.
	Database, Shard string
	shardSource     shardSource
	// OperatorCluster is the database cluster according to the labels of a known operator.
	OperatorCluster string
	// OperatorRole is true if the policy names no role label, so that the operator's label is used.
	OperatorRole bool
	// onlyPrimaryLabeled is true if the operator gives replicas no role label.
	onlyPrimaryLabeled bool

	// AddProbeResults sets the remaining fields. ReportedRole is the role that the server reports, and Unresponsive
	// is why it does not respond.
	ReportedRole v1alpha1.Role
	Unresponsive string
	// MultiPrimary is true for a Galera node. Detached is the reason if a Galera node is not serving.
	MultiPrimary bool
	Detached     string
	State        State
	// Upstream is the pod from which the server replicates, or "".
	Upstream    string
	replication *agentpb.Replication
	ports       []uint32

	// Copy is whether the member could take over. CopyNote may replace its usual description in WhyNoCopy.
	Copy     v1alpha1.CopyState
	CopyNote string
	// Votes is nil if it is unknown.
	Votes      *bool
	ReplacedAt *metav1.Time
	// report is the probe's current result, or nil. reported is true once a report has said anything about the copy.
	report   *agentpb.Active
	reported bool

	// Acknowledges is whether the member counts toward its primary's CommitRule. It is nil if that is unknown.
	Acknowledges *bool
	// Contradicted is true if the primary shows that the member is out of sync. Stale is true if that has already lasted
	// for state.MaxCopyLag.
	Contradicted, Stale bool
	// confirmed is true if the primary shows that the member has its data.
	confirmed bool
	// unidentified is CommitRule.Unidentified of a primary.
	unidentified int
	// configured is what the server's files say, or nil.
	configured *agentpb.Configured
}

// Unavailable reports whether the member is unready, unresponsive, lost or detached from its Galera cluster.
func (m Member) Unavailable() bool {
	return !kube.PodReady(m.Pod) || m.Unresponsive != "" || m.Detached != "" || m.State.Lost
}

// NewMember derives the database, cluster, shard and role of a pod from its labels.
func NewMember(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) Member {
	op := operators.Of(pod)
	source := roleSource(p, &op)
	m := Member{
		Pod: pod, Cluster: p.Name, Role: labeledRole(source, pod), OperatorCluster: op.Cluster(pod.Labels),
		OperatorRole:       p.Spec.Role == nil && op.RoleLabel != "",
		onlyPrimaryLabeled: op.PrimaryValue != "" && source.Label == op.RoleLabel,
	}
	if forGateways(p) {
		m = Member{Pod: pod, Cluster: p.Name} // a gateway has no role and no vote in its operator's cluster
	}

	if p.Spec.ClusterLabel != "" {
		m.Cluster = pod.Labels[p.Spec.ClusterLabel]
	} else if p.Spec.ShardLabel != "" {
		m.Cluster = qualified(p.Name+"-", pod.Labels[p.Spec.ShardLabel])
	}

	m.Database = databaseOf(p, &op, pod)
	m.Shard, m.shardSource = m.initialShard(p, &op)
	return m
}

// Selector returns a policy's pod selector. Unlike elsewhere in Kubernetes, an empty selector matches nothing, so
// that an omission cannot select a whole namespace.
func Selector(p *v1alpha1.DatabasePolicy) (labels.Selector, error) {
	s := &p.Spec.Selector
	if len(s.MatchLabels) == 0 && len(s.MatchExpressions) == 0 {
		return labels.Nothing(), nil
	}
	return metav1.LabelSelectorAsSelector(s)
}

// Matches reports whether a policy matches a pod.
func Matches(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) bool {
	if p.Namespace != pod.Namespace || kube.PodTerminated(pod) {
		return false
	}
	// This check excludes most pods, and is a hundred times faster than parsing the selector.
	for k, v := range p.Spec.Selector.MatchLabels {
		if is, ok := pod.Labels[k]; !ok || is != v {
			return false
		}
	}
	s, err := Selector(p)
	return err == nil && s.Matches(labels.Set(pod.Labels)) && mayDeclare(p, pod)
}

// Members lists the pods that a policy matches and that have not terminated, sorted by name.
func Members(ctx context.Context, reader client.Reader, p *v1alpha1.DatabasePolicy) ([]Member, error) {
	return ListMembers(ctx, reader, p, func(pod *corev1.Pod) bool { return !kube.PodTerminated(pod) })
}

// WithFailed returns own plus the policy's failed pods that were not recreated, and its missing members. The
// disruption budget counts both as lost.
func (inv *Inventory) WithFailed(ctx context.Context, p *v1alpha1.DatabasePolicy, own []Member) ([]Member, error) {
	failed, err := ListMembers(ctx, inv.kube, p, func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodFailed })
	return WithMissing(p, slices.Concat(own, failed)), err
}

// ListMembers lists the wanted pods that a policy matches, sorted by name.
func ListMembers(ctx context.Context, reader client.Reader, p *v1alpha1.DatabasePolicy, wanted func(*corev1.Pod) bool) ([]Member, error) {
	s, err := Selector(p)
	if err != nil || s.Empty() {
		return nil, nil // the Accepted condition reports the invalid selector
	}
	var pods corev1.PodList
	if err := reader.List(ctx, &pods, client.InNamespace(p.Namespace), client.MatchingLabelsSelector{Selector: s}); err != nil {
		return nil, fmt.Errorf("list pods of policy %q: %w", p.Namespace+"/"+p.Name, err)
	}

	var candidates []*corev1.Pod
	for i := range pods.Items {
		candidates = append(candidates, &pods.Items[i])
	}
	return newMembers(p, candidates, func(pod *corev1.Pod) bool { return wanted(pod) && mayDeclare(p, pod) }), nil
}

// MembersIn is Members for the pods of the cache. Its work does not depend on the size of the namespace.
func MembersIn(ns *selection.Namespace, p *v1alpha1.DatabasePolicy) []Member {
	return newMembers(p, ns.Pods(p.Spec.Selector.MatchLabels), func(pod *corev1.Pod) bool { return Matches(p, pod) })
}

func newMembers(p *v1alpha1.DatabasePolicy, pods []*corev1.Pod, wanted func(*corev1.Pod) bool) (all []Member) {
	for _, pod := range pods {
		if wanted(pod) {
			all = append(all, NewMember(p, pod))
		}
	}

	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.Pod.Name, b.Pod.Name) })
	inferReplicas(all)
	return all
}

// PodsOf returns the pods of members.
func PodsOf(members []Member) []*corev1.Pod {
	pods := make([]*corev1.Pod, len(members))
	for i := range members {
		pods[i] = members[i].Pod
	}
	return pods
}

// PolicyAddresses returns the IP addresses of the named policy's pods, which History uses to recognize
// replication connections. On an error it returns nil, so these connections count as clients.
func (inv *Inventory) PolicyAddresses(ctx context.Context, namespace, policy string) []string {
	var p v1alpha1.DatabasePolicy
	if err := inv.kube.Get(ctx, types.NamespacedName{Namespace: namespace, Name: policy}, &p); err != nil {
		return nil
	}
	return Addresses(ctx, inv.kube, p)
}

// Addresses returns the IP addresses of the policies' pods.
func Addresses(ctx context.Context, reader client.Reader, policies ...v1alpha1.DatabasePolicy) []string {
	var addresses []string
	for i := range policies {
		own, _ := Members(ctx, reader, &policies[i])
		for _, m := range own {
			addresses = append(addresses, kube.PodIPs(m.Pod)...)
		}
	}
	return addresses
}

// Policies lists the policies of a namespace, sorted by name.
func (inv *Inventory) Policies(ctx context.Context, namespace string, how ...client.ListOption) ([]v1alpha1.DatabasePolicy, error) {
	var list v1alpha1.DatabasePolicyList
	if err := inv.kube.List(ctx, &list, append(how, client.InNamespace(namespace))...); err != nil {
		return nil, fmt.Errorf("list policies of namespace %q: %w", namespace, err)
	}
	slices.SortFunc(list.Items, func(a, b v1alpha1.DatabasePolicy) int { return cmp.Compare(a.Name, b.Name) })
	return list.Items, nil
}

// ValidatePolicy rejects a policy that is invalid or shares a pod with another policy.
func ValidatePolicy(p *v1alpha1.DatabasePolicy, all []v1alpha1.DatabasePolicy, own []Member) *kube.Rejection {
	if _, err := Selector(p); err != nil {
		return kube.Reject("InvalidSelector", "invalid spec.selector: %s", err)
	}
	if s := p.Spec.Role; s != nil {
		for _, v := range s.PrimaryValues {
			if slices.Contains(s.ReplicaValues, v) {
				return kube.Reject("InvalidRole", "the value %q of label %q is listed for both primary and replica", v, s.Label)
			}
		}
	}

	for _, m := range own {
		for i := range all {
			if other := &all[i]; other.Name != p.Name && Matches(other, m.Pod) {
				return kube.Reject("Conflict",
					"pod %q also matches policy %q, so neither policy applies to it: make their selectors distinct", m.Pod.Name, other.Name)
			}
		}
	}
	return nil
}

// PolicyOf returns the policy that applies to a pod. It is nil unless exactly one valid policy matches.
func PolicyOf(all []v1alpha1.DatabasePolicy, pod *corev1.Pod) *v1alpha1.DatabasePolicy {
	var one *v1alpha1.DatabasePolicy
	for i := range all {
		if Matches(&all[i], pod) {
			if one != nil {
				return nil
			}
			one = &all[i]
		}
	}

	if one == nil || ValidatePolicy(one, nil, nil) != nil {
		return nil
	}
	return one
}

// AcceptedPolicy returns a valid policy and its members, including their probe results.
func (inv *Inventory) AcceptedPolicy(
	ctx context.Context, namespace, name string,
) (*v1alpha1.DatabasePolicy, []Member, *kube.Rejection, error) {
	var p v1alpha1.DatabasePolicy
	err := inv.kube.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &p)
	if apierrors.IsNotFound(err) {
		return nil, nil, kube.RejectTransient("PolicyMissing", "DatabasePolicy %q not found in namespace %q", name, namespace), nil
	}
	if err != nil {
		return nil, nil, nil, fmt.Errorf("read policy %q: %w", namespace+"/"+name, err)
	}
	ns, err := inv.Selection.Namespace(ctx, namespace)
	if err != nil {
		return nil, nil, nil, err
	}

	own := MembersIn(ns, &p)
	inv.AddProbeResults(&p, own)
	all := ns.Policies(PodsOf(own)...)
	if bad := ValidatePolicy(&p, all, own); bad != nil {
		return nil, nil, kube.Reject("PolicyNotAccepted", "policy %q is invalid: %s", name, bad.Message), nil
	}
	return &p, own, nil, nil
}

// Instance is a database instance as its agent reports it, together with the agent's full status.
type Instance struct {
	*agentpb.Instance
	Status fleet.Status
}

// InstanceOf finds a member's instance in the current status of its agent. There must be exactly one.
func (inv *Inventory) InstanceOf(p *v1alpha1.DatabasePolicy, m Member) (Instance, *kube.Rejection) {
	pod := m.Pod
	if pod.Spec.NodeName == "" {
		return Instance{}, kube.Reject("PodNotRunning", "pod %q is not scheduled yet", pod.Name)
	}
	if pod.Status.Phase != corev1.PodRunning {
		return Instance{}, kube.Reject("PodNotRunning", "pod %q is %s, not Running", pod.Name, pod.Status.Phase)
	}

	s, err := inv.agents.Status(pod.Spec.NodeName)
	if err != nil {
		return Instance{}, AgentRejection(pod.Name, err)
	}

	policy := p.Namespace + "/" + p.Name
	var found []*agentpb.Instance
	for _, in := range s.Reply.GetInstances() {
		if in.GetPodUid() == string(pod.UID) && in.GetPolicy() == policy {
			found = append(found, in)
		}
	}

	switch len(found) {
	case 1:
		return Instance{found[0], s}, nil
	case 0:
		return Instance{}, kube.RejectTransient("Unresolved", "the agent on node %q has not found an instance in pod %q%s",
			pod.Spec.NodeName, pod.Name, unresolved(s.Reply, pod))
	}

	return Instance{}, kube.Reject("Unresolved", "the agent on node %q found %d instances in pod %q: set spec.container in the policy",
		pod.Spec.NodeName, len(found), pod.Name)
}

// unresolved returns an agent's explanation for a pod in which it found no instance.
func unresolved(s *agentpb.StatusReply, pod *corev1.Pod) string {
	var message []string
	for _, u := range s.GetUnresolved() {
		// Match the whole name, because the node's messages cover all namespaces.
		words := strings.FieldsFunc(u, func(r rune) bool { return strings.ContainsRune(` ":,`, r) })
		if slices.Contains(words, pod.Namespace+"/"+pod.Name) || strings.Contains(u, string(pod.UID)) {
			message = append(message, u)
		}
	}
	if len(message) == 0 {
		return " yet"
	}
	return ": " + strings.Join(message, "; ")
}

// Replacement returns the index in heirs of the pod that replaced a deleted target, or -1. It prefers a
// pod with the same name. Otherwise it accepts a pod of the same database cluster that no StatefulSet
// owns.
func Replacement(x *v1alpha1.ChaosTargetStatus, heirs []Member) int {
	if i := slices.IndexFunc(heirs, func(m Member) bool { return m.Pod.Name == x.Pod }); i >= 0 {
		return i
	}
	return slices.IndexFunc(heirs, func(m Member) bool {
		owner := metav1.GetControllerOf(m.Pod)
		return m.Cluster == x.Cluster && (owner == nil || owner.Kind != "StatefulSet")
	})
}
