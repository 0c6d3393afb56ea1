package diagnosis

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const (
	// compareInterval is how often the agents' summaries change.
	compareInterval = 10 * time.Second
	// layoutLifetime bounds how long a change goes unnoticed that no policy's status shows.
	layoutLifetime = 5 * time.Minute
)

// ComparedAgents have the summaries, and receive the comparisons.
type ComparedAgents interface {
	Status(node string) (fleet.Status, error)
	Baseline(ctx context.Context, node string, r *agentpb.BaselineRequest) (*agentpb.BaselineReply, error)
	SetComparisons(ctx context.Context, node string, byInstance map[string]*agentpb.ShardComparison) error
}

// Comparer compares the shards of every database, and tells the agents of those that differ. The agents decide
// whether that is a finding. It also hands the baseline of a server to its successor. Otherwise it sends nothing.
type Comparer struct {
	Inventory *inventory.Inventory
	Agents    ComparedAgents
	Log       *slog.Logger
	// Trends keeps the copies of baselines. It is optional.
	Trends *trends.Store

	layouts map[string]layout
	// told has the nodes that got comparisons in the last round.
	told []string
	// handedOver has the recent handovers that are complete.
	handedOver map[handover]bool
}

// layout has the sharded databases of a namespace. Listing the pods would cost more than the comparison.
type layout struct {
	// versions are those of the policies, whose statuses list the members and their shards.
	versions  []string
	expires   time.Time
	databases map[string][]placedCopy
}

type placedCopy struct {
	pod, node, shard string
	// presumed is as in explain.ShardCopy. ownCluster is true if a label or an operator makes the shard a cluster.
	presumed, ownCluster bool
}

// comparisons is by node and instance.
type comparisons map[string]map[string]*agentpb.ShardComparison

func (all comparisons) set(node, instance string, c *agentpb.ShardComparison) {
	if all[node] == nil {
		all[node] = map[string]*agentpb.ShardComparison{}
	}
	all[node][instance] = c
}

// Run compares until ctx ends.
func (c *Comparer) Run(ctx context.Context) { wait.UntilWithContext(ctx, c.round, compareInterval) }

func (c *Comparer) round(ctx context.Context) {
	policies, err := c.Inventory.Policies(ctx, "", kube.NoCopy)
	if err == nil {
		err = c.updateLayouts(ctx, policies)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		c.Log.Warn("cannot list the shards to compare", "component", "shards", "err", err)
		return
	}
	found := comparisons{}
	for namespace, l := range c.layouts {
		for _, copies := range l.databases {
			c.compare(namespace, copies, found)
		}
	}

	pending := c.pending(c.recentHandovers(ctx, policies))
	copies := c.Trends.Baselines()
	added := c.addBaselines(ctx, pending, copies, found)
	failed := c.send(ctx, found)

	if c.handedOver == nil {
		c.handedOver = map[handover]bool{}
	}
	for _, h := range added {
		c.handedOver[h] = !failed[h.to.node]
	}
	c.copyBaselines(ctx, policies, pending, copies)
}

func (c *Comparer) updateLayouts(ctx context.Context, policies []v1alpha1.DatabasePolicy) error {
	byNamespace := map[string][]string{}
	for i := range policies {
		p := &policies[i]
		byNamespace[p.Namespace] = append(byNamespace[p.Namespace], p.ResourceVersion)
	}

	layouts := map[string]layout{}
	for namespace, versions := range byNamespace {
		slices.Sort(versions)
		l := c.layouts[namespace]
		if !slices.Equal(l.versions, versions) || time.Now().After(l.expires) {
			servers, _, err := c.Inventory.Servers(ctx, namespace)
			err = cmp.Or(err, pace.Question.Yield(ctx))
			if err != nil {
				return err
			}
			l = layout{versions, time.Now().Add(wait.Jitter(layoutLifetime/2, 1)), comparedCopies(servers, policies)}
		}
		layouts[namespace] = l
	}

	c.layouts = layouts
	return nil
}

// comparedCopies returns the members of the databases with several known shards.
func comparedCopies(servers []inventory.Server, policies []v1alpha1.DatabasePolicy) map[string][]placedCopy {
	databases := map[string][]placedCopy{}
	for _, x := range servers {
		if isShardCopy(x) {
			databases[x.Database] = append(databases[x.Database], placedCopy{
				pod: x.Pod.Name, node: x.Pod.Spec.NodeName, shard: x.Shard, presumed: !isDeclaredShard(x, policies),
				ownCluster: x.Shard == x.Cluster || operators.Of(x.Pod).Name != "",
			})
		}
	}

	for name, copies := range databases {
		databases[name] = slices.Compact(copies) // a pod can have several servers
		if !slices.ContainsFunc(copies, func(x placedCopy) bool { return x.shard != copies[0].shard }) {
			delete(databases, name)
		}
	}
	return databases
}

// isShardCopy reports whether a server holds a known part of the application's data.
func isShardCopy(x inventory.Server) bool {
	return x.Policy != "" && x.Shard != "" && !x.Gateway() && !kube.PodTerminated(x.Pod) && !isConfigServer(x)
}

func isConfigServer(x inventory.Server) bool {
	return operators.Of(x.Pod).ConfigServers.Match(x.Pod.Labels) || state.Engine(x.Instance.GetEngine()).Traits().Coordinator
}

// isDeclaredShard is false if only a common policy suggests that the shards belong together.
func isDeclaredShard(x inventory.Server, policies []v1alpha1.DatabasePolicy) bool {
	for i := range policies {
		if p := &policies[i]; p.Name == x.Policy && p.Namespace == x.Pod.Namespace {
			return p.Spec.Database != "" || p.Spec.ShardLabel != "" || inventory.DatabaseOf(nil, x.Pod) != ""
		}
	}
	return false
}

func (c *Comparer) compare(namespace string, placed []placedCopy, found comparisons) {
	copies := make([]explain.ShardCopy, len(placed))
	ids := make([]string, len(placed))
	for i, x := range placed {
		in := c.instanceOf(namespace, x)
		ids[i] = in.GetId()
		copies[i] = shardCopy(x.shard, in)
		copies[i].Presumed = x.presumed
		if x.presumed && x.ownCluster && state.Engine(in.GetEngine()).Wire() == state.WireRedis {
			copies[i].Load = nil // unrelated applications send the same commands
		}
	}

	for i, comparison := range explain.CompareShards(copies) {
		found.set(placed[i].node, ids[i], comparison)
	}
}

func shardCopy(shard string, in *agentpb.Instance) explain.ShardCopy {
	return explain.ShardCopy{
		Shard: shard, Primary: roleOf(in) == state.RolePrimary, Replica: roleOf(in) == state.RoleReplica,
		Load: in.GetRecent().GetShardLoad(),
	}
}

// instanceOf returns nil for a copy that is not measured.
func (c *Comparer) instanceOf(namespace string, x placedCopy) *agentpb.Instance {
	s, err := inventory.Connected(c.Agents.Status(x.node))
	if err != nil {
		return nil
	}
	for _, in := range s.Reply.GetInstances() {
		if in.GetPod() == x.pod && in.GetNamespace() == namespace && isDeclaredServer(in) {
			return in
		}
	}
	return nil
}

func isDeclaredServer(in *agentpb.Instance) bool {
	return in.GetPolicy() != "" && !isGatewayInstance(in)
}

func isGatewayInstance(in *agentpb.Instance) bool { return state.Engine(in.GetEngine()).Gateway() }

// send also withdraws the comparisons of the last round. If that fails, they expire. It returns the nodes that failed.
func (c *Comparer) send(ctx context.Context, found comparisons) (failed map[string]bool) {
	ctx, cancel := context.WithTimeout(ctx, compareInterval/2)
	defer cancel()
	current := slices.Collect(maps.Keys(found))
	nodes := slices.Concat(current, slices.DeleteFunc(c.told, func(node string) bool { return found[node] != nil }))
	errs := make([]error, len(nodes))
	kube.Parallelize(len(nodes), func(i int) { errs[i] = c.Agents.SetComparisons(ctx, nodes[i], found[nodes[i]]) })
	c.told = current

	failed = map[string]bool{}
	for i, err := range errs {
		if err != nil {
			failed[nodes[i]] = true
			c.Log.Warn("cannot send the comparison of shards", "component", "shards", "node", nodes[i], "err", fleet.Text(err))
		}
	}
	return failed
}
