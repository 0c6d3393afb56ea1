package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxListed bounds the lines of evidence of a check, and the names in a line.
const maxListed = 5

// criticalScore is the highest score during a critical finding. No good practice makes up for an outage.
const criticalScore = 40

// check returns at least one observation. The worst is its result.
type check func(*cluster) []observation

// checks is documented in docs/reference/checks.md. The weights add up to 100.
var checks = []struct {
	name   string
	weight int
	run    check
}{
	{"availability", 15, availability},
	{"primary", 15, exceptGateways(eachShard(primary))},
	{"shared-node", 10, exceptGateways(eachShard(sharedNode))},
	{"shared-zone", 5, exceptGateways(eachShard(sharedZone))},
	{"replication-lag", 10, exceptGateways(replication)},
	{"disk-space", 10, exceptGateways(diskSpace)},
	{"limits", 5, eachInstance(limits)},
	{"throttling", 5, eachInstance(throttling)},
	{"remote-memory", 3, exceptGateways(eachInstance(remoteMemory))},
	{"unread-traffic", 2, eachInstance(unreadTraffic)},
	{"long-transactions", 5, exceptGateways(eachInstance(longTransactions))},
	{"findings", 5, eachInstance(findings)},
	{"drill", 10, once(drill)},
}

// observation is a result for a cluster or for one of its pods.
type observation struct {
	result                query.CheckResult
	pod, evidence, remedy string
	critical              bool
}

func observed(result query.CheckResult, format string, args ...any) observation {
	return observation{result: result, evidence: fmt.Sprintf(format, args...)}
}

func failedIf(failed bool, format string, args ...any) observation {
	if failed {
		return observed(query.CheckFailed, format, args...)
	}
	return observed(query.CheckPassed, format, args...)
}

func (o observation) withRemedy(remedy string) observation {
	if o.result != query.CheckPassed {
		o.remedy = remedy
	}
	return o
}

// compareResults is negative if a is worse.
func compareResults(a, b query.CheckResult) int {
	order := []query.CheckResult{query.CheckFailed, query.CheckUnknown, query.CheckExempt, query.CheckPassed, query.CheckNotApplicable}
	return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
}

func worstFirst(a, b observation) int { return compareResults(a.result, b.result) }

func once(observe func(*cluster) observation) check {
	return func(c *cluster) []observation { return []observation{observe(c)} }
}

func exceptGateways(run check) check {
	return func(c *cluster) []observation {
		if state.Engine(c.policy.Spec.Engine).Gateway() {
			return []observation{observed(query.CheckNotApplicable, "gateways store no data")}
		}
		return run(c)
	}
}

func eachInstance(observe func(inventory.Member, inventory.Instance) observation) check {
	return func(c *cluster) []observation {
		all := make([]observation, len(c.members))
		for i, m := range c.members {
			if in, missing := c.inventory.InstanceOf(c.policy, m); missing != nil {
				all[i] = observed(query.CheckUnknown, "no measurements (%s)", missing.Reason).
					withRemedy("check the pod and its agent with `kubectl mooring instances`")
			} else {
				in.Instance = c.inventory.WithClients(m.Pod, in.Instance)
				all[i] = observe(m, in)
			}
			all[i].pod = m.Pod.Name
		}
		return all
	}
}

// score counts an unknown result like a failure, so that a missing measurement cannot hide a problem.
func (c *cluster) score() query.InspectedCluster {
	out := query.InspectedCluster{Namespace: c.policy.Namespace, Policy: c.policy.Name, Name: c.name}
	earned := 0
	possible := 0
	limit := 100
	for _, check := range checks {
		all := []observation{{result: query.CheckUnknown, evidence: c.obstacle, remedy: "correct the policy or the pods' labels"}}
		if c.obstacle == "" {
			all = check.run(c)
		}

		slices.SortStableFunc(all, worstFirst)
		worst := all[0]
		if slices.ContainsFunc(all, func(o observation) bool { return o.critical }) {
			limit = criticalScore
		}
		if worst.result != query.CheckNotApplicable {
			possible += check.weight
		}
		if worst.result == query.CheckPassed {
			earned += check.weight
		}

		out.Checks = append(out.Checks, query.InspectionCheck{
			Name: check.name, Weight: check.weight, Result: worst.result, Evidence: evidence(all), Remedy: worst.remedy,
		})
	}

	out.Score = limit * earned / possible
	return out
}

// evidence describes the worst observations and the unknown ones. Pods with the same evidence share a line.
func evidence(sorted []observation) []string {
	var lines []string
	pods := map[string][]string{}
	for _, o := range sorted {
		if o.result != sorted[0].result && o.result != query.CheckUnknown {
			break
		}
		if pods[o.evidence] == nil {
			lines = append(lines, o.evidence)
		}
		pods[o.evidence] = append(pods[o.evidence], o.pod)
	}

	for i, line := range lines {
		if names := pods[line]; len(names) == len(sorted) && len(names) > 1 {
			lines[i] = fmt.Sprintf("all %d members: %s", len(names), line)
		} else if names[0] != "" {
			lines[i] = join(names) + ": " + line
		}
	}
	return kube.ClipList(lines, maxListed)
}

func join(names []string) string { return strings.Join(kube.ClipList(names, maxListed), ", ") }
