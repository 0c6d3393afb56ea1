// Package adopt derives DatabasePolicies from the pods of a namespace and the table in package operators, or else from
// the owners and labels of the pods in which the agents have found a server.
//
// It contacts nothing. It proposes one policy for each database cluster, or for all shards of a database, and only
// if the selector matches no other pod. Whatever it cannot determine is reported in a note instead of being guessed.
package adopt

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Pod is a pod and what the agent on its node found in it.
type Pod struct {
	*corev1.Pod
	// Scanned is true if the agent reported its node's servers. Otherwise Servers is unknown, not empty.
	Scanned bool
	Servers []Server
}

// Server is a database server that an agent found.
type Server struct {
	Engine    state.Engine
	Container string
}

// Proposal is the result for one database cluster.
type Proposal struct {
	// Name is the name of the policy, or else of the cluster.
	Name string
	// Policy is nil if the cluster is skipped. Notes then contains the reason.
	Policy *v1alpha1.DatabasePolicy
	// Covered is true if the cluster is skipped because existing policies select all its pods.
	Covered bool
	Notes   []string
}

func (p *Proposal) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// Propose returns a proposal for each database cluster among the pods of one namespace.
func Propose(pods []Pod, existing []*v1alpha1.DatabasePolicy, o Options) []Proposal {
	taken := map[string]bool{}
	for _, p := range existing {
		taken[p.Name] = true
	}

	clusters, unrecognized := group(pods)
	if !o.PerShard {
		clusters = mergeShards(clusters, existing)
	}

	clusters = append(clusters, groupByLabels(unrecognized, pods)...)
	var all []Proposal
	for _, c := range clusters {
		p := c.propose(pods, existing, taken, o)
		if p.Policy != nil {
			taken[p.Name] = true
		}
		all = append(all, p)
	}
	return all
}

// PoliciesOf returns the names of the policies that select a pod.
func PoliciesOf(pod *corev1.Pod, policies []*v1alpha1.DatabasePolicy) []string {
	var names []string
	for _, p := range policies {
		if p.Namespace == pod.Namespace && selects(&p.Spec.Selector, pod) {
			names = append(names, p.Name)
		}
	}
	return names
}

// selects follows the controller: an empty or invalid selector matches nothing, and auxiliary pods never match.
func selects(s *metav1.LabelSelector, pod *corev1.Pod) bool {
	for key, value := range s.MatchLabels {
		if pod.Labels[key] != value {
			return false // much cheaper than parsing the selector
		}
	}
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && !selector.Empty() && selector.Matches(labels.Set(pod.Labels)) && !operators.Auxiliary(pod.Labels)
}

func (c *cluster) propose(pods []Pod, existing []*v1alpha1.DatabasePolicy, taken map[string]bool, o Options) Proposal {
	p := Proposal{Name: objectName(c.name())}
	if c.skipIfCovered(&p, existing) {
		return p
	}

	selector, err := c.selector(pods)
	if err != nil {
		p.note("%v: write a policy for it", err)
		return p
	}

	name := p.Name
	if taken[name] {
		name += "-" + string(c.engine)
	}
	if taken[name] {
		p.note("other policies are already named %q and %q: write a policy with another name", p.Name, name)
		return p
	}

	policy := newPolicy(c.pods[0].Namespace, name, c.engine, o)
	policy.Spec.Selector = *selector
	policy.Spec.ShardLabel = c.shardLabel
	p.Name = name
	c.configure(&p, &policy.Spec, o)
	if err := manifest.Validate(policy); err != nil {
		p.Notes = []string{fmt.Sprintf("its policy would be invalid (%v): write a policy for it", err)}
		return p
	}

	p.Policy = policy
	return p
}

// skipIfCovered also skips a partly covered cluster, because no policy applies to a pod that two
// policies select.
func (c *cluster) skipIfCovered(p *Proposal, existing []*v1alpha1.DatabasePolicy) bool {
	var policies, uncovered []string
	for _, pod := range c.pods {
		names := PoliciesOf(pod.Pod, existing)
		if len(names) == 0 {
			uncovered = append(uncovered, pod.Name)
		}
		policies = append(policies, names...)
	}

	slices.Sort(policies)
	names := strings.Join(slices.Compact(policies), ", ")
	switch {
	case len(policies) == 0:
		return false
	case len(uncovered) == 0:
		p.Covered = true
		p.note("already covered by policy %s", names)
	default:
		p.note("policy %s covers it only in part: extend the selector to %s", names, strings.Join(uncovered, ", "))
	}
	return true
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// objectName converts label values, which allow more characters, to the name of an object.
func objectName(s string) string {
	return strings.Trim(notInName.ReplaceAllString(strings.ToLower(s), "-"), "-")
}
