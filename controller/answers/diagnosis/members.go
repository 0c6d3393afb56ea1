package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/policy"
)

// outage is an incident in a policy's status.
type outage struct {
	v1alpha1.Incident
	policy *v1alpha1.DatabasePolicy
}

func (o outage) concerns(x inventory.Server) bool {
	return o.Pod == x.Pod.Name && o.Node == x.Pod.Spec.NodeName
}

func (o outage) finding() *agentpb.Finding {
	f := &agentpb.Finding{
		Kind: o.Kind, Severity: o.Severity, Title: o.Title, Evidence: slices.Clone(o.Evidence), Next: o.Next,
		Since: timestamppb.New(o.Since.Time),
	}
	if o.Until != nil {
		f.Until = timestamppb.New(o.Until.Time)
		f.Next = ""
	}
	return f
}

func (p *period) addOutages(policy *v1alpha1.DatabasePolicy) {
	for _, in := range policy.Status.Incidents {
		if !in.Since.After(p.until) && (in.Until == nil || in.Until.After(p.since)) {
			p.outages = append(p.outages, outage{in, policy})
		}
	}
}

// withLostServers adds the servers that only an outage records, because their pod and their node are gone.
func (p *period) withLostServers(namespace string, current, former []inventory.Server) []inventory.Server {
	for _, o := range p.outages {
		if !slices.ContainsFunc(current, o.concerns) && !slices.ContainsFunc(former, o.concerns) {
			former = append(former, formerServer(namespace, o.Pod, o.Node, o.policy.Name))
		}
	}
	return former
}

// stay is a node that a member has left in a period, according to the stored state of its shard.
type stay struct {
	pod    string
	node   string
	policy string
	until  time.Time
}

func (p *period) addStays(of *v1alpha1.DatabasePolicy) {
	for _, s := range of.Status.ShardStates {
		for _, x := range s.Members {
			left := x.EarlierNodes
			if x.Copy == v1alpha1.CopyMissing || x.Copy == v1alpha1.CopyRemoved {
				left = append(slices.Clone(left), v1alpha1.EarlierNode{Node: x.Node, Until: x.Since})
			}
			for _, e := range left {
				if e.Node != "" && e.Until.After(p.since) {
					p.stays = append(p.stays, stay{x.Pod, e.Node, of.Name, e.Until.Time})
				}
			}
		}
	}
}

// withSilentNodes adds the servers whose history is on a node that cannot be asked, so that the reply names it.
func (s Service) withSilentNodes(namespace string, p period, former []inventory.Server) []inventory.Server {
	for _, x := range p.stays {
		listed := func(f inventory.Server) bool { return f.Pod.Name == x.pod && f.Pod.Spec.NodeName == x.node }
		if _, err := s.Inventory.StatusOf(x.node); err != nil && !slices.ContainsFunc(former, listed) {
			former = append(former, formerServer(namespace, x.pod, x.node, x.policy))
		}
	}
	return former
}

// missingNodes returns the nodes that a reply lacks. In a query for a namespace, any pod can have a server that only
// its agent knows.
func (s Service) missingNodes(spec query.Selection, selected []inventory.Server, pods []corev1.Pod) (nodes []string) {
	if spec.Pod == "" && spec.Policy == "" {
		nodes = s.Inventory.MissingNodes(pods)
	}
	for _, x := range selected {
		if s.Inventory.StateOf(x.Pod).AgentErr != nil {
			nodes = append(nodes, x.Pod.Spec.NodeName)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// addStates adds what the controller knows about the members to what their agents have replied.
func (p *period) addStates(spec question, all, selected []inventory.Server, reply *query.Reply) {
	shown := make([]bool, len(p.outages)) // a pod can have several servers
	for i := range reply.Instances {
		in := &reply.Instances[i]
		x := selected[slices.IndexFunc(selected, func(x inventory.Server) bool { return x.Name == in.Name })]
		in.Node = x.Pod.Spec.NodeName
		in.State = string(x.State.Is)
		if page := in.Diagnosis.Value.GetExplain(); page != nil && spec.At == nil {
			page.Verdict = x.WithClients(page.GetVerdict())
		}
		if in.Error != "" && x.State.Lost {
			in.Error = x.State.Reason
		}

		for j, o := range p.outages {
			// Neither of two primaries is healthy, and a query for one member needs the state of its shard.
			diverges := o.Kind == string(v1alpha1.ShardTwoPrimaries) && spec.Type == v1alpha1.QueryDiagnose
			shared := (diverges || spec.Pod != "") && p.sharesIncident(x.Pod.Name, o)
			if (o.concerns(x) || shared) && (!shown[j] || shared && diverges) && spec.Type != v1alpha1.QueryTop {
				shown[j] = true
				p.addFinding(spec, in, o)
			}
			if o.mayFeed(x, all) {
				o.explainLag(in.Diagnosis.Value)
			}
		}
	}
}

func (p *period) addFinding(spec question, in *query.Instance, o outage) {
	d := cmp.Or(in.Diagnosis.Value, &agentpb.DiagnoseReply{})
	in.Diagnosis.Value = d
	if spec.Type == v1alpha1.QueryIncidents {
		d.Incidents = cmp.Or(d.Incidents, &agentpb.Incidents{})
		d.Incidents.Items = append(d.Incidents.Items, &agentpb.Incident{Finding: o.finding()})
		return
	}

	d.Explain = cmp.Or(d.Explain, &agentpb.ExplainReply{
		Name: in.Name, Engine: string(o.policy.Spec.Engine), From: timestamppb.New(p.since), To: timestamppb.New(p.until),
		NotMeasured: []string{"statements and resources: the node's agent has not provided them"},
	})
	// The agent's critical findings come first, because they can be the cause, as an OOM kill is. Only the state of
	// the shard precedes them.
	at := slices.IndexFunc(d.Explain.Findings, func(f *agentpb.Finding) bool {
		return f.GetSeverity() != agentpb.HealthCritical && (o.Until == nil || f.GetSeverity() != agentpb.HealthWarning)
	})
	if o.Until == nil && o.Severity == agentpb.HealthCritical && policy.IsShardIncident(o.Incident) {
		at = 0
	}

	if at < 0 {
		at = len(d.Explain.Findings)
	}

	d.Explain.Findings = slices.Insert(d.Explain.Findings, at, o.finding())
	if (o.Until == nil || spec.At != nil) && d.Explain.GetVerdict().GetValue() != agentpb.VerdictProblem {
		d.Explain.Verdict = &agentpb.Verdict{Value: agentpb.VerdictProblem, Basis: agentpb.BasisFinding, Reason: o.Title}
	}
}

// mayFeed reports whether x may replicate from a member that is still dead or hung.
func (o outage) mayFeed(x inventory.Server, all []inventory.Server) bool {
	if o.Kind != policy.KindMemberDown || o.Until != nil || o.State == v1alpha1.MemberCutOff ||
		o.Pod == x.Pod.Name || o.policy.Name != x.Policy {
		return false
	}
	if x.Upstream != "" {
		return x.Upstream == o.Pod
	}
	i := slices.IndexFunc(all, o.concerns)
	return i >= 0 && all[i].Cluster == x.Cluster && all[i].Shard == x.Shard &&
		inventory.NewMember(o.policy, all[i].Pod).Role != v1alpha1.Replica
}

// explainLag replaces the advice of a replica's agent, which cannot see that the source is down.
func (o outage) explainLag(d *agentpb.DiagnoseReply) {
	findings := slices.Clone(d.GetExplain().GetFindings())
	for _, in := range d.GetIncidents().GetItems() {
		findings = append(findings, in.GetFinding())
	}
	for _, f := range findings {
		if f.GetKind() == explain.KindReplication && f.GetUntil() == nil {
			explain.ChargeToSource(f, o.Pod)
		}
	}
}
