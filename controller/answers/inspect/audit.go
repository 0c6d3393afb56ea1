package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/operated"
)

const (
	// The databases that are audited concurrently have up to maxMembers, which limits the memory for the agents'
	// replies. Each counts as at least minMembers.
	maxMembers = 512
	minMembers = 8
)

// Agents asks the node agents for the results of their rules.
type Agents interface {
	Inspect(ctx context.Context, node string, r *agentpb.InspectRequest) (*agentpb.InspectReply, error)
}

// Auditor adds the checks of the databases themselves to an inspection. The agents judge each instance. It compares
// the members, and checks what only Kubernetes knows. It is safe for concurrent use.
type Auditor struct {
	Inspector *Inspector
	Agents    Agents
	Workloads Workloads
	// Kube reads the operators' backups from the API server, at the versions that Versions knows.
	Kube     *kube.Client
	Versions operated.Versions

	log transitions
}

// audit is one request.
type audit struct {
	*Auditor
	spec query.AuditRequest
	// created is that of the namespace, and zero for the fleet.
	created time.Time
	backups *operated.Backups
}

// reading is the reply for one member. It has either a reply or a problem.
type reading struct {
	inventory.Member
	reply           *agentpb.InspectReply
	problem, remedy string
	running         bool
}

// Audit inspects the clusters of a namespace. An empty one selects all, and then no account, table or statement is named.
func (a *Auditor) Audit(ctx context.Context, namespace string, spec query.AuditRequest) (*query.Inspection, error) {
	name := cmp.Or(spec.Database, spec.Policy)
	whole := map[databaseKey][]*cluster{}
	out, clusters, err := a.Inspector.collect(ctx, namespace, "", func(c *cluster) bool {
		whole[c.databaseKey()] = append(whole[c.databaseKey()], c)
		return name == "" || c.database() == name || spec.Database == "" && c.policy.Name == name
	})
	if err != nil {
		return nil, err
	}
	if name != "" {
		out.Undeclared = nil
		if len(clusters) == 0 {
			return nil, fmt.Errorf("no DatabasePolicy or database %q was found: check the namespace and the name", name)
		}
	}
	x := audit{Auditor: a, spec: spec, backups: &operated.Backups{Live: a.Kube.Live, Versions: a.Versions, Namespace: namespace}}

	out.Summary = namespace == ""
	if out.Summary {
		x.spec.Refresh = false // one request must not make every server of the fleet work
	} else {
		x.created, err = a.Inspector.Inventory.NamespaceCreated(ctx, namespace)
		if err != nil {
			return nil, err
		}
	}

	byDatabase := map[databaseKey][]int{}
	for i, c := range clusters {
		if engine := c.policy.Spec.Engine; c.obstacle == "" && !state.Engine(engine).Gateway() {
			key := c.databaseKey()
			byDatabase[key] = append(byDatabase[key], i)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()
	databases := slices.Collect(maps.Values(byDatabase))
	slots := semaphore.NewWeighted(maxMembers)
	var mu sync.Mutex
	kube.ParallelizeUpTo(maxMembers/minMembers, len(databases), func(n int) {
		indexes := databases[n]
		members := 0
		for _, at := range indexes {
			members += len(clusters[at].members)
		}
		weight := int64(min(members, maxMembers))
		_ = slots.Acquire(context.WithoutCancel(ctx), weight) // the others end with ctx
		defer slots.Release(weight)

		readings := make([][]reading, len(indexes))
		kube.Parallelize(len(indexes), func(i int) { readings[i] = x.read(ctx, clusters[indexes[i]]) })
		peers := slices.Concat(readings...)
		drops := x.decideDrops(ctx, whole[clusters[indexes[0]].databaseKey()], peers)
		for i, at := range indexes {
			out.Clusters[at].Audit = x.judge(ctx, clusters[at], readings[i], peers, drops)
			if out.Summary {
				summarize(out.Clusters[at].Audit)
			}
		}
		mu.Lock()
		defer mu.Unlock()
		out.Running = out.Running || slices.ContainsFunc(peers, isRunning)
	})
	a.log.expire(out.Time)
	slices.SortStableFunc(out.Clusters, func(a, b query.InspectedCluster) int { return cmp.Compare(a.LowestScore(), b.LowestScore()) })
	return out, nil
}

func isRunning(r reading) bool { return r.running }

func (c *cluster) database() string {
	if len(c.members) == 0 {
		return c.policy.Name
	}
	return c.members[0].Database
}

// storesData is false for an arbiter.
func storesData(m inventory.Member) bool {
	return m.Copy != v1alpha1.CopyNoData && !operators.Of(m.Pod).Arbiters.Match(m.Pod.Labels)
}

// read returns nil for an engine without rules.
func (x audit) read(ctx context.Context, c *cluster) (all []reading) {
	if state.Engine(c.policy.Spec.Engine).Catalog() == "" {
		return nil
	}
	for _, m := range c.members {
		if storesData(m) {
			all = append(all, reading{Member: m})
		}
	}
	kube.Parallelize(len(all), func(i int) { x.fetch(ctx, c, &all[i]) })
	return all
}

func (x audit) fetch(ctx context.Context, c *cluster, r *reading) {
	if probe := c.policy.Spec.Probe; probe == nil || !probe.Inspect {
		r.problem = "the policy does not let the agent read the server"
		r.remedy = enableFeature(c.policy, "audit")
		return
	}

	r.remedy = "check the pod, its agent and its probe with `kubectl mooring describe instance POD`"
	in, missing := c.inventory.InstanceOf(c.policy, r.Member)
	if missing != nil {
		r.problem = fmt.Sprintf("no measurements (%s)", missing.Reason)
		return
	}

	request := &agentpb.InspectRequest{
		Namespace: r.Pod.Namespace, Instance: in.GetId(), Refresh: x.spec.Refresh,
		NoText: c.policy.Spec.Statements != nil && c.policy.Spec.Statements.Text == v1alpha1.TextOff,
	}
	if !x.created.IsZero() {
		request.NotBefore = timestamppb.New(x.created)
	}
	if since := x.spec.ChangesSince; since != nil {
		request.ChangesSince = timestamppb.New(since.Time)
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	reply, err := x.Agents.Inspect(ctx, r.Pod.Spec.NodeName, request)
	r.running = reply.GetRunning()
	switch {
	case err != nil:
		r.problem = fleet.Text(err)
	case reply.GetUnavailable() != "":
		r.problem = reply.GetUnavailable()
	default:
		r.reply = reply
	}
}

// judge combines the readings of a cluster. peers has those of its whole database.
func (x audit) judge(ctx context.Context, c *cluster, readings, peers []reading, drops *indexplan.Drops) *query.Audit {
	out := &query.Audit{}
	own, compared := mergeChecks(readings)
	x.confirmArchive(ctx, c, own)
	c.showDrops(own, drops, readings)
	c.showDrops(compared, drops, readings)
	if len(readings) > 0 {
		compared = append(compared, c.conclude(memberSettings(peers)), c.conclude(memberVersions(peers)))
	}
	compared = append(compared, c.conclude(checkBackups(ctx, x.backups, c)), c.conclude(racks(c)), c.conclude(cities(c)))
	out.Checks = append(own, compared...)
	slices.SortStableFunc(out.Checks, func(a, b query.AuditCheck) int {
		return slices.Index(groups, a.Group) - slices.Index(groups, b.Group)
	})
	out.Score = auditScore(out.Checks)
	out.ReadAt, out.Since, out.Changes = mergeChanges(readings)

	key := fmt.Sprint(c.policy.UID, c.policy.Namespace, c.policy.Name, c.name)
	since, changes := x.log.update(key, compared, x.spec, !slices.ContainsFunc(peers, isRunning), out.ReadAt, c.now)
	out.Since = cmp.Or(out.Since, since)
	out.Changes = append(out.Changes, changes...)
	if x.spec.ChangesSince != nil {
		out.Since = x.spec.ChangesSince.Time
	}
	limitToKnown(out, readings)
	slices.SortStableFunc(out.Changes, func(a, b query.AuditChange) int { return a.Time.Compare(b.Time) })
	return out
}

// limitToKnown moves the start of an audit's changes to the time from which they are known of all members that were read.
func limitToKnown(a *query.Audit, readings []reading) {
	for _, r := range readings {
		if r.reply == nil {
			continue // its checks are unknown
		}

		a.ChangesLost = a.ChangesLost || r.reply.GetChangesLost()
		known := cmp.Or(r.reply.GetKnownSince(), r.reply.GetPrevious(), r.reply.GetTime()).AsTime()
		if !a.Since.IsZero() && known.After(a.Since) {
			a.Since = known
			a.EarlierUnknown = true
		}
	}
}

// conclude applies the policy's exemptions to a check of the controller.
func (c *cluster) conclude(check *agentpb.CheckResult) query.AuditCheck {
	if check.Result != agentpb.CheckNotApplicable {
		check.Conclude(inventory.Exemptions(c.policy))
	}
	return merge([]verdict{{CheckResult: check}})
}
