package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const maxValue = 200

// comparison starts a check that compares the members of a database. It returns those that have what it compares.
func comparison(name, remedy string, peers []reading, has func(*agentpb.InspectReply) bool) (*agentpb.CheckResult, []reading) {
	c := &agentpb.CheckResult{Name: name, Group: agentpb.GroupSettings, Remedy: remedy}
	if len(peers) < 2 {
		c.Result = agentpb.CheckNotApplicable
		c.Summary = "the database has one member"
		c.Remedy = ""
		return c, nil
	}
	var known []reading
	var unread []string
	for _, r := range peers {
		if has(r.reply) {
			known = append(known, r)
		} else {
			unread = append(unread, r.Pod.Name)
		}
	}
	c.Summary = fmt.Sprintf("compared %d members", len(known))

	c.Incomplete = unread != nil
	if c.Incomplete {
		c.Summary += "; not read: " + join(unread)
	}
	if len(known) < 2 {
		c.Remedy = "let the agents inspect every member: run `kubectl mooring login POLICY --check`"
	}

	return c, known
}

// differing lists the members by value, the most common first. It returns "" if they agree.
func differing(members []reading, valueOf func(reading) (string, bool)) string {
	pods := map[string][]string{}
	for _, r := range members {
		if value, ok := valueOf(r); ok {
			pods[value] = append(pods[value], r.Pod.Name)
		}
	}
	if len(pods) < 2 {
		return ""
	}

	values := slices.SortedFunc(maps.Keys(pods), func(a, b string) int { return cmp.Or(len(pods[b])-len(pods[a]), cmp.Compare(a, b)) })
	var parts []string
	for _, value := range values[:min(len(values), maxListed)] {
		parts = append(parts, state.Truncate(cmp.Or(distinctive(value, values), "empty"), maxValue, "…")+" on "+join(pods[value]))
	}
	return "is " + strings.Join(parts, "; ")
}

// distinctive shortens a long list, such as optimizer_switch, to the elements that not all values have.
func distinctive(value string, all []string) string {
	if len(value) <= maxValue {
		return value
	}
	return "…" + strings.Join(slices.DeleteFunc(strings.Split(value, ","), func(element string) bool {
		return !slices.ContainsFunc(all, func(other string) bool { return !slices.Contains(strings.Split(other, ","), element) })
	}), ",")
}

func memberSettings(peers []reading) *agentpb.CheckResult {
	// Configuration servers have another job and size.
	peers = slices.DeleteFunc(slices.Clone(peers), func(r reading) bool { return operators.Of(r.Pod).ConfigServers.Match(r.Pod.Labels) })
	c, known := comparison("member-settings", "give all members the same value, so that a failover changes nothing", peers,
		func(r *agentpb.InspectReply) bool { return len(r.GetSettings()) > 0 })
	names := map[string]string{}
	for _, r := range known {
		maps.Copy(names, r.reply.GetSettings())
		if source := operators.Of(r.Pod).Administration.Sources["settings"]; source != "" {
			c.Remedy = "set one value in " + source + ", and check that every member has reloaded or restarted"
		}
	}

	for _, name := range slices.Sorted(maps.Keys(names)) {
		text := differing(known, func(r reading) (string, bool) {
			value, ok := r.reply.Settings[name] // another version may lack it
			return value, ok
		})
		if text != "" {
			c.Items = append(c.Items, &agentpb.CheckItem{Object: name, Evidence: text})
		}
	}
	return c
}

func memberVersions(peers []reading) *agentpb.CheckResult {
	c, known := comparison("member-versions", "finish the upgrade, so that all members run one image", peers,
		func(r *agentpb.InspectReply) bool { return r.GetVersion() != "" })
	if text := differing(known, func(r reading) (string, bool) { return r.reply.GetVersion(), true }); text != "" {
		c.Items = append(c.Items, &agentpb.CheckItem{Object: "version", Evidence: text})
	}
	return c
}
