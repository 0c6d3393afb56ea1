// Package overview describes the present state of instances and nodes, from the cache and the agents' last status.
package overview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/policy"
	"github.com/mooring-dev/mooring/controller/resources/resize"
)

const (
	// maxComparisons is the number of namespaces whose gateways are compared at a time.
	maxComparisons = 16
	// comparisonTime is how long a request starts further ones. Those that have ended cost the next request nothing.
	comparisonTime = 2 * time.Second
)

// Agents reads the status of the node agents and counts them by connection state.
type Agents interface {
	diagnosis.Agents
	Status(node string) (fleet.Status, error)
	Count() map[string]int
}

// Liveness knows which instances appear dead; see policy.Liveness.
type Liveness interface {
	Suspicion(pod types.UID) string
}

// Reader answers the queries Fleet, Nodes and Period. Callers authorize the user.
type Reader struct {
	Kube      *kube.Client
	Agents    Agents
	Inventory *inventory.Inventory
	Liveness  Liveness
	Gateways  *diagnosis.GatewayComparer
	// skip, if set, saves the work for the policies of a namespace.
	skip func(namespace string) bool
}

// Fleet lists the servers of a namespace, or of all, with what only a comparison of gateways and data nodes shows.
func (r Reader) Fleet(ctx context.Context, namespace string, request query.FleetRequest) ([]query.InstanceState, error) {
	r.skip = request.Skip

	all, err := r.instances(ctx, namespace, "")
	if err != nil {
		return nil, err
	}

	byNamespace := map[string][]*query.InstanceState{}
	for i := range all {
		x := &all[i]
		if x.Gateway && (r.skip == nil || !r.skip(x.Namespace)) {
			byNamespace[x.Namespace] = append(byNamespace[x.Namespace], x)
		}
	}

	namespaces := slices.Collect(maps.Keys(byNamespace))
	deadline := time.Now().Add(comparisonTime)
	kube.ParallelizeUpTo(maxComparisons, len(namespaces), func(i int) {
		if time.Now().After(deadline) {
			return
		}

		compared := r.Gateways.Of(ctx, namespaces[i])
		for _, x := range byNamespace[namespaces[i]] {
			addComparison(x, compared[x.Pod])
		}
	})
	return all, nil
}

// addComparison keeps a problem of the gateway's own that is at least as severe.
func addComparison(x *query.InstanceState, compared diagnosis.GatewayHealth) {
	x.Database = cmp.Or(x.Database, compared.Database)

	slow := compared.Slow
	if slow == nil || x.Trouble != "" && query.CompareHealth(x.Health, slow.GetSeverity()) <= 0 {
		return
	}
	x.Health = slow.GetSeverity()
	x.Trouble = slow.GetTitle()
	x.Kind = slow.GetKind()
	x.Finding = true
	x.Missing = ""
}

// instances lists the servers with and without a policy. An empty namespace or pod selects all.
func (r Reader) instances(ctx context.Context, namespace, pod string) ([]query.InstanceState, error) {
	all, err := r.declared(ctx, namespace, pod)
	if err != nil {
		return nil, err
	}

	pods, err := r.Kube.Pods(ctx, namespace)
	if err != nil {
		return nil, err
	}

	for _, p := range pods {
		if pod == "" || p.Name == pod {
			all = append(all, r.undeclared(p)...)
		}
	}

	sites := map[string]string{}
	for i := range all {
		x := &all[i]
		if _, known := sites[x.Node]; !known {
			node := kube.NodeMetadata()
			_ = r.Kube.Get(ctx, client.ObjectKey{Name: x.Node}, node) // an unknown node has no zone
			sites[x.Node] = node.Labels[corev1.LabelTopologyZone]
		}
		x.Site = sites[x.Node]
	}

	// A pod is listed once, unless it also has a gateway. Its page leads to all its servers.
	compare := func(a, b query.InstanceState) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod), ordering.TrueFirst(!a.Gateway, !b.Gateway))
	}
	slices.SortStableFunc(all, func(a, b query.InstanceState) int {
		return cmp.Or(compare(a, b), ordering.TrueFirst(a.Trouble != "", b.Trouble != ""))
	})
	return slices.CompactFunc(all, func(a, b query.InstanceState) bool { return compare(a, b) == 0 }), nil
}

func (r Reader) declared(ctx context.Context, namespace, pod string) (all []query.InstanceState, _ error) {
	policies, err := r.Inventory.Policies(ctx, namespace, kube.NoCopy)
	if err != nil {
		return nil, err
	}

	lost, err := resize.LostSizes(ctx, r.Kube)
	if err != nil {
		return nil, err
	}

	var only corev1.Pod
	if pod != "" {
		if err := r.Kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: pod}, &only); err != nil {
			return nil, client.IgnoreNotFound(err)
		}
	}

	for i := range policies {
		p := &policies[i]
		if pod != "" && !inventory.Matches(p, &only) || r.skip != nil && r.skip(p.Namespace) {
			continue
		}

		members, err := inventory.Members(ctx, r.Kube, p)
		err = cmp.Or(err, pace.Question.Yield(ctx))
		if err != nil {
			return nil, err
		}

		var own []query.InstanceState
		for _, m := range members {
			if pod == "" || m.Pod.Name == pod {
				x := r.member(p, m)
				x.Trouble = cmp.Or(x.Trouble, lost[client.ObjectKeyFromObject(m.Pod)])
				own = append(own, x)
			}
		}
		all = append(all, withShardStates(p, pod, own)...)
	}
	return all, nil
}

func (r Reader) member(p *v1alpha1.DatabasePolicy, m inventory.Member) query.InstanceState {
	x := r.describe(m.Pod, string(p.Spec.Engine))
	x.Policy = p.Name
	x.Grade = string(p.Spec.Grade)
	x.Cluster = m.Cluster
	x.Role = string(m.Role)
	x.Database = m.Database
	x.Shard = m.Shard
	in, no := r.Inventory.InstanceOf(p, m)
	if no == nil {
		addStatus(&x, r.Inventory.WithClients(m.Pod, in.Instance), in.Status.Reply)
		no = policy.CheckPlacement(p, in.Instance, m.Pod)
	}

	if no != nil {
		x.Trouble = cmp.Or(x.Trouble, no.Message)
	}
	return x
}

func (r Reader) undeclared(pod *corev1.Pod) (all []query.InstanceState) {
	s, err := inventory.Connected(r.Agents.Status(pod.Spec.NodeName))
	if err != nil {
		return nil // without a policy, only the agent knows whether the pod has a server
	}

	for _, in := range s.Reply.GetInstances() {
		if in.GetPolicy() == "" && in.GetNamespace() == pod.Namespace && in.GetPod() == pod.Name {
			x := r.describe(pod, in.GetEngine())
			addStatus(&x, in, s.Reply)
			all = append(all, x)
		}
	}
	// A server that has crashed is known only from its history.
	if all == nil && !kube.PodReady(pod) && !kube.PodTerminated(pod) && pod.DeletionTimestamp == nil {
		for _, in := range s.Reply.GetFormerInstances() {
			if in.GetPolicy() == "" && in.GetNamespace() == pod.Namespace && in.GetPod() == pod.Name {
				return []query.InstanceState{r.describe(pod, "")}
			}
		}
	}
	return all
}

// describe returns what is known of a server without its agent's status.
func (r Reader) describe(pod *corev1.Pod, engine string) query.InstanceState {
	x := query.InstanceState{
		Namespace: pod.Namespace, Pod: pod.Name, Engine: engine, Node: pod.Spec.NodeName, Figures: measure.Figures{},
		Gateway: isGateway(state.Engine(engine), pod), Trouble: r.Liveness.Suspicion(pod.UID),
	}
	if x.Trouble == "" && !kube.PodReady(pod) {
		x.Trouble = "the pod is not ready"
	}
	if x.Trouble != "" {
		x.Health = agentpb.HealthCritical
	}
	return x
}

// addStatus adds what the agent reports.
func addStatus(x *query.InstanceState, in *agentpb.Instance, node *agentpb.StatusReply) {
	if d := in.GetDiagnosis(); x.Trouble == "" || d.Health() == agentpb.HealthCritical {
		x.Health = d.Health()
		x.Trouble = d.Worst().GetTitle()
		x.Finding = x.Trouble != ""
		x.Kind = d.Worst().GetKind()
		if v := d.GetVerdict(); v.GetBasis() == agentpb.BasisNoAnswer && !x.Finding {
			x.Trouble = v.GetReason()
		} else if x.Health == agentpb.HealthUnknown {
			x.Missing = d.Summary()
		}
	}

	for _, other := range node.GetInstances() {
		if other.GetId() != in.GetId() && other.GetNamespace() == x.Namespace && other.GetPod() == x.Pod {
			x.Server = x.Pod + "/" + in.GetContainer()
		}
	}

	x.Role = cmp.Or(x.Role, inventory.LastReportedRole(in))
	if in.NumaNode != nil {
		x.Zone = strconv.Itoa(int(in.GetNumaNode()))
	}

	x.CPULimit = float64(in.GetResources().GetCpuMillicores()) / 1000
	x.MemoryLimit = float64(in.GetResources().GetMemoryLimitBytes())
	addMeasurements(x.Figures, in)
	for f, v := range x.Figures {
		x.Figures[f] = diagnosis.Rounded(v, 4)
	}

	for _, v := range in.GetRecent().GetTrend() {
		x.Trend = append(x.Trend, float32(diagnosis.Rounded(float64(v), 2)))
	}

	for _, f := range node.GetFaults() {
		if f.GetPhase() != "ended" && f.GetInstance() == in.GetId() {
			x.Faults = append(x.Faults, f.GetKind())
		}
	}
}

// addMeasurements adds an instance's current measurements to f.
func addMeasurements(f measure.Figures, in *agentpb.Instance) {
	l := in.GetLoad()
	if l != nil && l.StatementsPerSecond != nil {
		figure := measure.Errors
		if l.ErrorsPerSecond == nil {
			figure = measure.ErrorsSeen // shown as unknown
		}
		f[measure.Rate] = l.GetStatementsPerSecond()
		f[figure] = l.GetErrorsPerSecond()
	}

	if l.GetP99() != nil {
		f[measure.P99] = l.GetP99().AsDuration().Seconds()
	}
	if l != nil && l.CpuCores != nil {
		f[measure.CPU] = l.GetCpuCores()
	}
	if n := in.GetResources().GetMemoryInUseBytes(); n > 0 {
		f[measure.MemoryInUse] = float64(n)
	}

	if lag := l.GetReplicationDelay(); lag != nil {
		f[measure.Lag] = lag.AsDuration().Seconds()
	}
}

// isGateway reports whether a server is a proxy or router that stores no data. It checks the engine and
// the pod's component label.
func isGateway(engine state.Engine, pod *corev1.Pod) bool {
	return engine.Traits().Stateless ||
		slices.Contains([]string{"gateway", "proxy", "router", "coordinator"}, pod.Labels["app.kubernetes.io/component"])
}
