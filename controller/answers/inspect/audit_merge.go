package inspect

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxItems limits the items of one check, and the changes of one cluster.
const maxItems = 100

// groups has the order of a report.
var groups = []string{
	agentpb.GroupSettings, agentpb.GroupAccounts, agentpb.GroupSchema, agentpb.GroupWorkload, agentpb.GroupBackups, agentpb.GroupPlacement,
}

// unreadServers stands for all checks of the agents if no member has a result.
const unreadServers = "server-checks"

// weights is documented in docs/reference/checks.md. The other checks have 1.
var weights = map[string]int{
	"durability": 10, "no-password": 10, "backup": 10, unreadServers: 40,
	"replication-safety": 3, "memory-settings": 3, "superuser-logins": 3, "log-archiving": 3,
	"sequences": 3, "crash-safe-tables": 3, "vacuum": 3, "replication-slots": 3, "prepared-transactions": 3, "dangerous-privileges": 3,
}

func auditScore(checks []query.AuditCheck) int {
	earned := 0
	possible := 0
	for _, c := range checks {
		if c.Result == query.CheckPassed {
			earned += c.Weight
		}
		if c.Result != query.CheckNotApplicable && c.Result != query.CheckExempt {
			possible += c.Weight
		}
	}

	if possible == 0 {
		return 100
	}
	return 100 * earned / possible
}

// verdict is the result of a check on one pod, or on the cluster if pod is empty.
type verdict struct {
	*agentpb.CheckResult
	pod string
}

func (r reading) verdict(name, group string) verdict {
	if i := slices.IndexFunc(r.reply.GetChecks(), func(c *agentpb.CheckResult) bool { return c.Name == name }); i >= 0 {
		return verdict{r.reply.Checks[i], r.Pod.Name}
	}
	return verdict{pod: r.Pod.Name, CheckResult: &agentpb.CheckResult{
		Name: name, Group: group, Result: agentpb.CheckUnknown, Incomplete: true,
		Summary: cmp.Or(r.problem, "its agent does not have this check"), Remedy: r.remedy,
	}}
}

// mergeChecks returns the checks that each agent decides, and those that depend on all members.
func mergeChecks(readings []reading) (own, compared []query.AuditCheck) {
	var checks []*agentpb.CheckResult
	for _, r := range readings {
		for _, c := range r.reply.GetChecks() {
			if !slices.ContainsFunc(checks, func(known *agentpb.CheckResult) bool { return known.Name == c.Name }) {
				checks = append(checks, c)
			}
		}
	}
	if checks == nil && readings != nil {
		checks = append(checks, &agentpb.CheckResult{Name: unreadServers, Group: agentpb.GroupSettings})
	}

	for _, c := range checks {
		var all []verdict
		for _, r := range readings {
			all = append(all, r.verdict(c.Name, c.Group))
		}
		if slices.ContainsFunc(all, verdict.GetEveryMember) {
			compared = append(compared, merge([]verdict{{CheckResult: intersect(all)}}))
		} else {
			own = append(own, merge(all))
		}
	}
	return own, compared
}

func worstVerdict(a, b verdict) int {
	return compareResults(query.CheckResult(a.Result), query.CheckResult(b.Result))
}

// merge takes the worst result, and the items of all members.
func merge(all []verdict) query.AuditCheck {
	slices.SortStableFunc(all, worstVerdict)
	worst := all[0]
	var observations []observation
	out := query.AuditCheck{Group: worst.Group}
	for _, v := range all {
		observations = append(observations, observation{result: query.CheckResult(v.Result), pod: v.pod, evidence: v.Summary})
		out.Items = addItems(out.Items, v, v.Items)
		out.Exempt = addItems(out.Exempt, v, v.Exempt)
		out.Omitted = max(out.Omitted, int(v.Omitted))
	}

	if len(all) == 1 {
		observations[0].pod = ""
	}

	out.InspectionCheck = query.InspectionCheck{
		Name: worst.Name, Weight: cmp.Or(weights[worst.Name], 1), Result: query.CheckResult(worst.Result),
		Evidence: evidence(observations), Remedy: worst.Remedy,
	}
	out.Omitted += max(0, len(out.Items)-maxItems)
	out.Items = finishItems(out.Items, len(all))
	out.Exempt = finishItems(out.Exempt, len(all))
	return out
}

// addItems lists an object once. Only a setting is listed once for each of its values.
func addItems(all []query.AuditItem, v verdict, items []*agentpb.CheckItem) []query.AuditItem {
	for _, item := range items {
		i := slices.IndexFunc(all, func(x query.AuditItem) bool {
			return x.Object == item.Object && (v.Group != agentpb.GroupSettings || x.Evidence == item.Evidence)
		})
		if i < 0 {
			i = len(all)
			all = append(all, query.AuditItem{
				Object: item.Object, Evidence: item.Evidence, Statement: item.Text, Remedy: item.Remedy,
				Undecided: item.Tentative && item.Reason == "", Reason: item.Reason,
			})
		}

		if !slices.Contains(all[i].Members, v.pod) {
			all[i].Members = append(all[i].Members, v.pod)
		}
	}
	return all
}

// finishItems puts the undecided items last, so that they cannot displace the others.
func finishItems(all []query.AuditItem, members int) []query.AuditItem {
	slices.SortStableFunc(all, func(a, b query.AuditItem) int {
		if a.Undecided == b.Undecided {
			return 0
		} else if a.Undecided {
			return 1
		}
		return -1
	})
	all = all[:min(len(all), maxItems)]
	for i := range all {
		all[i].Members = unlessAll(all[i].Members, members)
	}
	return all
}

func unlessAll(pods []string, members int) []string {
	if len(pods) >= members {
		return nil
	}
	return kube.ClipList(pods, maxListed)
}

// rulesOut reports whether a member's list would contain an object if that were unused there.
func (v verdict) rulesOut(object string) bool {
	return !v.Incomplete && (v.Omitted == 0 || len(v.Items) > 0 && object < v.Items[len(v.Items)-1].Object)
}

// intersect keeps what no member has used, with the shortest period. A member that cannot tell leaves it undecided.
func intersect(all []verdict) *agentpb.CheckResult {
	slices.SortStableFunc(all, worstVerdict)
	base := all[max(0, slices.IndexFunc(all, verdict.GetEveryMember))]
	out := &agentpb.CheckResult{Name: base.Name, Group: base.Group, Summary: base.Summary, Remedy: base.Remedy, Exempt: base.Exempt}
	lists := make([]map[string]*agentpb.CheckItem, len(all))
	objects := []string{}
	for i, v := range all {
		lists[i] = map[string]*agentpb.CheckItem{}
		for _, item := range v.Items {
			lists[i][item.Object] = item
			objects = append(objects, item.Object)
		}
	}
	slices.Sort(objects)
	var blind *verdict
candidates:
	for _, object := range slices.Compact(objects) {
		var shortest *agentpb.CheckItem
		var unsure *verdict
		seen := 0
		for i := range all {
			switch item := lists[i][object]; {
			case item == nil && all[i].rulesOut(object):
				continue candidates
			case item == nil:
				unsure = &all[i]
			case shortest == nil || item.Idle.AsDuration() < shortest.Idle.AsDuration():
				shortest = item
				fallthrough
			default:
				seen++
			}
		}
		item := proto.CloneOf(shortest)

		item.Tentative = item.Tentative || unsure != nil
		if len(all) > 1 {
			item.Evidence += fmt.Sprintf(", on %d of %d members", seen, len(all))
		}

		out.Items = append(out.Items, item)
		blind = cmp.Or(unsure, blind)
	}
	// One complete list bounds the result. Otherwise there can be more.
	complete := slices.ContainsFunc(all, func(v verdict) bool {
		return !v.Incomplete && v.Omitted == 0 || v.Result == agentpb.CheckExempt
	})

	out.Incomplete = !complete
	if out.Incomplete && blind == nil {
		blind = &base
	}

	out.Conclude(nil)
	switch {
	case out.Result != agentpb.CheckUnknown:
	case blind != nil && blind.Incomplete:
		out.Summary = blind.pod + ": " + blind.Summary
		out.Remedy = blind.Remedy
	case len(all) > 1 || !indexplan.IsDropCheck(base.Name): // the index plan knows what its drops wait for
		out.Remedy = "wait until the period reaches spec.inspection.unusedAfter"
	}
	if len(all) == 1 {
		out.Omitted = base.Omitted
	}
	return out
}

// mergeChanges also returns the oldest reading, and the time since which changes are listed.
func mergeChanges(readings []reading) (readAt, since time.Time, all []query.AuditChange) {
	// Members notice one change at different times.
	const together = 5 * time.Minute
	earlier := func(t time.Time, other time.Time) time.Time {
		return slices.MinFunc([]time.Time{cmp.Or(t, other), other}, time.Time.Compare)
	}
	for _, r := range readings {
		if r.reply == nil {
			continue
		}

		readAt = earlier(readAt, r.reply.GetTime().AsTime())
		if r.reply.Previous != nil {
			since = earlier(since, r.reply.GetPrevious().AsTime())
		}

		for _, c := range r.reply.GetChanges() {
			i := slices.IndexFunc(all, func(x query.AuditChange) bool {
				return x.Text == c.Text && x.Time.Sub(c.Time.AsTime()).Abs() < together && !slices.Contains(x.Members, r.Pod.Name)
			})
			if i < 0 {
				i = len(all)
				all = append(all, query.AuditChange{Time: c.Time.AsTime(), Group: c.Group, Text: c.Text})
			}
			all[i].Members = append(all[i].Members, r.Pod.Name)
		}
	}
	slices.SortStableFunc(all, func(a, b query.AuditChange) int { return a.Time.Compare(b.Time) })
	for i := range all {
		all[i].Members = unlessAll(all[i].Members, len(readings))
	}
	if cut := len(all) - maxItems; cut > 1 {
		all = all[cut-1:]
		all[0] = query.AuditChange{Time: all[0].Time, Group: agentpb.GroupSettings, Text: fmt.Sprintf("%d earlier changes are cut", cut)}
	}
	return readAt, since, all
}

var transition = regexp.MustCompile(`^[-a-z]+ went from [a-z/]+ to [a-z/]+$`)

// summarize removes the names of accounts, tables and statements for a user who may have no access to the namespace.
// It also keeps the reply for a large fleet small.
func summarize(a *query.Audit) {
	private := func(group, text string) bool {
		public := slices.Contains([]string{agentpb.GroupSettings, agentpb.GroupBackups, agentpb.GroupPlacement}, group)
		return !public || strings.Contains(text, agentpb.ForRole) || strings.Contains(text, agentpb.InDatabase)
	}
	a.Checks = slices.DeleteFunc(a.Checks, func(c query.AuditCheck) bool { return c.Result == query.CheckNotApplicable })
	for i := range a.Checks {
		c := &a.Checks[i]
		hidden := func(item query.AuditItem) bool { return private(c.Group, item.Object) }
		listed := len(c.Items)
		c.Items = slices.DeleteFunc(c.Items, hidden)
		c.Exempt = slices.DeleteFunc(c.Exempt, hidden)
		c.Omitted += listed - len(c.Items)
		if c.Result == query.CheckPassed {
			c.Evidence = []string{}
		}
	}

	a.Changes = slices.DeleteFunc(a.Changes, func(c query.AuditChange) bool {
		return private(c.Group, c.Text) && !transition.MatchString(c.Text)
	})
}
