package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// An agent waits this long for its statements to be planned.
const (
	// refreshWait is for a whole plan that is to be new, and cachedWait for one with the latest results.
	refreshWait = 8 * time.Second
	cachedWait  = 500 * time.Millisecond
	// partWait is for the part of one statement.
	partWait = 2 * time.Second
)

// Workloads asks the node agents for the index advice of all their statements.
type Workloads interface {
	IndexWorkload(ctx context.Context, node string, r *agentpb.IndexWorkloadRequest) (*agentpb.IndexWorkloadReply, error)
}

// databaseKey identifies the clusters that have the same tables. They can belong to several policies.
type databaseKey struct {
	namespace string
	name      string
	engine    state.Engine
}

func (c *cluster) databaseKey() databaseKey {
	return databaseKey{c.policy.Namespace, c.database(), state.Engine(c.policy.Spec.Engine)}
}

func (k databaseKey) hasIndexes() bool {
	catalog := k.engine.Catalog()
	return catalog != "" && catalog != state.Redis && !k.engine.Gateway()
}

// databasesWith returns all clusters of the databases that have a wanted one.
func (a *Auditor) databasesWith(ctx context.Context, namespace string, wanted func(*cluster) bool) (map[databaseKey][]*cluster, error) {
	all := map[databaseKey][]*cluster{}
	_, _, err := a.Inspector.collect(ctx, namespace, "", func(c *cluster) bool {
		all[c.databaseKey()] = append(all[c.databaseKey()], c)
		return false // it needs no score
	})
	if err != nil {
		return nil, err
	}

	maps.DeleteFunc(all, func(k databaseKey, clusters []*cluster) bool {
		hasMembers := slices.ContainsFunc(clusters, func(c *cluster) bool { return len(c.members) > 0 })
		return !k.hasIndexes() || !hasMembers || !slices.ContainsFunc(clusters, wanted)
	})
	return all, nil
}

// IndexPlans returns the plans of a namespace's databases, or of the one that spec names. A policy selects its whole database.
func (a *Auditor) IndexPlans(ctx context.Context, namespace string, spec query.AuditRequest) (*query.IndexPlans, error) {
	name := cmp.Or(spec.Database, spec.Policy)
	databases, err := a.databasesWith(ctx, namespace, func(c *cluster) bool {
		return name == "" || c.database() == name || spec.Database == "" && c.policy.Name == name
	})
	if err != nil {
		return nil, err
	}

	err = checkDatabases(databases, namespace, name)
	if err != nil {
		return nil, err
	}

	// With its own period for changes, the reading does not count as the user's last inspection.
	spec.ChangesSince = new(metav1.NewTime(a.Inspector.Now()))

	x := audit{Auditor: a, spec: spec}
	x.created, err = a.Inspector.Inventory.NamespaceCreated(ctx, namespace)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()

	keys := slices.SortedFunc(maps.Keys(databases), func(a, b databaseKey) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.engine, b.engine))
	})
	out := &query.IndexPlans{Databases: make([]query.IndexPlan, len(keys))}
	running := make([]bool, len(keys))
	kube.ParallelizeUpTo(maxMembers, len(keys), func(i int) {
		out.Databases[i], running[i] = x.indexPlan(ctx, keys[i], databases[keys[i]])
	})
	out.Running = slices.Contains(running, true)
	return out, nil
}

func checkDatabases(databases map[databaseKey][]*cluster, namespace, name string) error {
	members := 0
	for _, clusters := range databases {
		for _, c := range clusters {
			members += len(c.members)
		}
	}

	const engines = "of PostgreSQL, MySQL, MariaDB, TiDB or MongoDB"
	switch {
	case members == 0 && name != "":
		return fmt.Errorf("namespace %q has no DatabasePolicy or database %q %s: check the namespace and the name", namespace,
			name, engines)
	case members == 0:
		return fmt.Errorf("no DatabasePolicy of namespace %q selects a pod %s: check the namespace", namespace, engines)
	case members > maxMembers:
		return fmt.Errorf("the selection has %d instances, and the limit is %d: select one database", members, maxMembers)
	}
	return nil
}

func (x audit) indexPlan(ctx context.Context, key databaseKey, clusters []*cluster) (_ query.IndexPlan, running bool) {
	readings := x.readAll(ctx, clusters)
	members := membersOf(readings)

	wait := cachedWait
	if x.spec.Refresh {
		wait = refreshWait
	}
	x.addWorkloads(ctx, clusters, members, wait)

	var exemptions []*agentpb.CheckExemption
	for _, c := range clusters {
		exemptions = append(exemptions, inventory.Exemptions(c.policy)...)
	}

	out := query.IndexPlan{
		Name:   key.name,
		Engine: string(key.engine),
		Plan:   *indexplan.Decide(members, exemptions),
	}
	out.Shorten()

	shards := map[string]bool{}
	for i, m := range members {
		out.Members = append(out.Members, m.Name)
		shards[m.Shard] = true
		running = running || readings[i].running || m.Workload.GetRunning()

		period := m.Workload.GetPeriod().AsDuration().Seconds()
		if period > 0 && (out.PeriodSeconds == 0 || period < out.PeriodSeconds) {
			out.PeriodSeconds = period
		}

		read := readings[i].reply.GetTime().AsTime()
		if m.Survey != nil && (out.ReadAt.IsZero() || read.Before(out.ReadAt)) {
			out.ReadAt = read
		}
	}
	out.Shards = len(shards)
	return out, running
}

// readAll returns the readings of several clusters, in the order of their pods' names.
func (x audit) readAll(ctx context.Context, clusters []*cluster) []reading {
	readings := make([][]reading, len(clusters))
	kube.Parallelize(len(clusters), func(i int) { readings[i] = x.read(ctx, clusters[i]) })

	all := slices.Concat(readings...)
	slices.SortFunc(all, func(a, b reading) int { return cmp.Compare(a.Pod.Name, b.Pod.Name) })
	return all
}

// membersOf returns members without workloads.
func membersOf(readings []reading) (members []indexplan.Member) {
	for _, r := range readings {
		m := indexplan.Member{
			Name:     r.Pod.Name,
			Shard:    r.Shard,
			Survey:   r.reply.GetIndexes(),
			NoSurvey: indexplan.Gap{Reason: r.problem, Remedy: r.remedy},
		}
		if r.reply != nil && m.Survey == nil {
			m.NoSurvey = indexplan.Gap{
				Reason: "the result is from an agent that does not verify the counts of index use",
				Remedy: "upgrade the agent, and inspect again",
			}
		}
		members = append(members, m)
	}
	return members
}

// addWorkloads asks the agent of each member.
func (x audit) addWorkloads(ctx context.Context, clusters []*cluster, members []indexplan.Member, wait time.Duration) {
	type place struct {
		cluster *cluster
		member  inventory.Member
	}
	places := map[string]place{}
	for _, c := range clusters {
		for _, m := range c.members {
			places[m.Pod.Name] = place{c, m}
		}
	}

	kube.Parallelize(len(members), func(i int) {
		at := places[members[i].Name]
		members[i].Workload, members[i].NoWorkload = x.workload(ctx, at.cluster, at.member, wait)
	})
}

// workload returns either a reply or a gap.
func (x audit) workload(
	ctx context.Context, c *cluster, m inventory.Member, wait time.Duration,
) (*agentpb.IndexWorkloadReply, indexplan.Gap) {
	const unweighed = "the statements are not weighed: "
	const checkPod = "check the pod, its agent and its probe with `kubectl mooring describe instance POD`"

	spec := c.policy.Spec
	switch {
	case state.Engine(spec.Engine) == state.MongoDB:
		return nil, indexplan.Gap{Reason: "Mooring advises no new indexes for MongoDB"}
	case spec.Probe == nil || !spec.Probe.Plans:
		return nil, indexplan.Gap{
			Reason: unweighed + "the policy does not let the agent plan them",
			Remedy: enableFeature(c.policy, "plans"),
		}
	case spec.Statements != nil && spec.Statements.Text == v1alpha1.TextOff:
		return nil, indexplan.Gap{Reason: unweighed + "the policy hides their texts", Remedy: "see spec.statements.text"}
	}

	in, missing := c.inventory.InstanceOf(c.policy, m)
	if missing != nil {
		return nil, indexplan.Gap{Reason: fmt.Sprintf("%sno measurements (%s)", unweighed, missing.Reason), Remedy: checkPod}
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	reply, err := x.Workloads.IndexWorkload(ctx, m.Pod.Spec.NodeName, &agentpb.IndexWorkloadRequest{
		Namespace: m.Pod.Namespace,
		Instance:  in.GetId(),
		Refresh:   x.spec.Refresh,
		Wait:      durationpb.New(wait),
	})
	switch {
	case err != nil:
		return nil, indexplan.Gap{Reason: unweighed + fleet.Text(err), Remedy: checkPod}
	case reply.GetUnavailable() != "":
		return nil, indexplan.Gap{Reason: unweighed + reply.GetUnavailable()}
	}
	return reply, indexplan.Gap{}
}

// enableFeature is the remedy for a field of spec.probe that is off, which also needs grants.
func enableFeature(policy *v1alpha1.DatabasePolicy, feature string) string {
	return fmt.Sprintf("run `kubectl mooring login %s -n %s --features %s`", policy.Name, policy.Namespace, feature)
}

// AlignAdvice replaces the index advice for a statement of a pod by its part of the database's plan. If there is no
// plan, the advice stays.
func (a *Auditor) AlignAdvice(ctx context.Context, namespace, pod string, reply *query.Reply) {
	hasAdvice := func(in query.Instance) bool { return len(in.Plan.Value.GetAdvice()) > 0 }
	if !slices.ContainsFunc(reply.Instances, hasAdvice) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, 2*partWait)
	defer cancel()

	databases, err := a.databasesWith(ctx, namespace, func(c *cluster) bool {
		return slices.ContainsFunc(c.members, func(m inventory.Member) bool { return m.Pod.Name == pod })
	})
	if err != nil || checkDatabases(databases, namespace, "") != nil {
		return
	}

	for _, clusters := range databases {
		var members []indexplan.Member
		for _, c := range clusters {
			for _, m := range c.members {
				if storesData(m) {
					members = append(members, indexplan.Member{Name: m.Pod.Name, Shard: m.Shard})
				}
			}
		}
		audit{Auditor: a}.addWorkloads(ctx, clusters, members, partWait)

		plan := indexplan.Decide(members, nil)
		for _, in := range reply.Instances {
			if hasAdvice(in) {
				plan.Align(in.Plan.Value)
			}
		}
	}
}
