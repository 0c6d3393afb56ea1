package inspection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// maxChanges limits the log, and maxAlike the lines of one kind that one reading adds to it.
	maxChanges = 500
	maxAlike   = 10
	maxValue   = 200
	// versionKey is not the name of a setting.
	versionKey = "the version"
)

func (r *record) log(group string, now time.Time, lines []string) {
	if more := len(lines) - maxAlike; more > 1 {
		lines = append(lines[:maxAlike:maxAlike], fmt.Sprintf("and %d more changes", more))
	}
	for _, text := range lines {
		r.Changes = append(r.Changes, &agentpb.InspectionChange{Time: timestamppb.New(now), Group: group, Text: text})
	}
	if excess := len(r.Changes) - maxChanges; excess > 0 {
		r.Lost = r.Changes[excess-1].GetTime().AsTime()
		r.Changes = r.Changes[excess:]
	}
}

// addCoverage tells a reply how much is known of the changes since a time.
func (r *record) addCoverage(reply *agentpb.InspectReply, since time.Time) {
	reply.KnownSince = timestamppb.New(slices.MaxFunc([]time.Time{r.Created, r.Lost}, time.Time.Compare))
	reply.ChangesLost = r.Lost.After(since)
}

// takeSettings describes the settings that have another value than at the previous reading.
func (r *record) takeSettings(facts *catalog.Facts, now time.Time) (lines []string) {
	if _, incomplete := facts.Gaps[catalog.Settings]; incomplete {
		return nil
	}

	values := map[string]string{versionKey: facts.Version}
	for name, s := range facts.Settings {
		values[name] = s.Value
	}

	shown := func(value string) string { return state.Truncate(cmp.Or(value, "empty"), maxValue, "…") }
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if was, known := r.Settings[name]; known && was != values[name] {
			lines = append(lines, fmt.Sprintf("%s changed from %s to %s", name, shown(was), shown(values[name])))
		}
	}

	r.Settings = values
	r.log(agentpb.GroupSettings, now, lines)
	return lines
}

// takeResult logs how a result differs from the previous one, and replaces that. One that a user has requested lists the
// changes since the previous request, so that the daily inspections hide none from them.
func (r *record) takeResult(result *agentpb.InspectReply, facts *catalog.Facts, requested bool) {
	now := result.GetTime().AsTime()
	r.takeAccounts(facts, now)
	for _, check := range result.GetChecks() {
		before := r.Result.GetChecks()
		if i := slices.IndexFunc(before, func(c *agentpb.CheckResult) bool { return c.Name == check.Name }); i >= 0 && !check.EveryMember {
			r.log(check.Group, now, differences(before[i], check))
		}
	}

	switch {
	case requested && now.Sub(r.Requested) < agentpb.InspectionRepeatedWithin:
		result.Previous = cmp.Or(r.Result.GetPrevious(), r.Result.GetTime())
	case requested && !r.Requested.IsZero():
		result.Previous = timestamppb.New(r.Requested)
	default:
		result.Previous = r.Result.GetTime()
	}

	if requested {
		r.Requested = now
	}

	r.Result = result
}

func differences(was, is *agentpb.CheckResult) (lines []string) {
	if was.Result != is.Result {
		lines = append(lines, fmt.Sprintf("%s went from %s to %s", is.Name, was.Result, is.Result))
	}

	// What a cut list lacks may still exist.
	lacks := func(c *agentpb.CheckResult, item *agentpb.CheckItem) bool {
		same := func(x *agentpb.CheckItem) bool { return x.Object == item.Object }
		return !item.Tentative && !c.Incomplete && c.Omitted == 0 && !slices.ContainsFunc(c.Items, same)
	}
	for _, item := range is.Items {
		if lacks(was, item) {
			lines = append(lines, fmt.Sprintf("%s now reports %s", is.Name, item.Object))
		}
	}

	for _, item := range was.Items {
		if lacks(is, item) {
			lines = append(lines, fmt.Sprintf("%s no longer reports %s", is.Name, item.Object))
		}
	}
	return lines
}

func (r *record) takeAccounts(facts *catalog.Facts, now time.Time) {
	if _, incomplete := facts.Gaps[catalog.Accounts]; incomplete {
		return
	}
	accounts := map[string]string{}
	was := r.Accounts
	for _, a := range facts.Accounts {
		switch id := storedName(a.ID()); {
		case !a.CanLogin:
			accounts[id] = "a role that cannot log in"
		case a.Superuser:
			accounts[id] = "a superuser"
		default:
			accounts[id] = "an ordinary account"
		}
	}

	r.Accounts = accounts
	if was == nil {
		return
	}

	var lines []string
	for id, kind := range accounts {
		if was[id] == "" {
			lines = append(lines, fmt.Sprintf("%s was created, as %s", id, kind))
		} else if was[id] != kind {
			lines = append(lines, fmt.Sprintf("%s changed from %s to %s", id, was[id], kind))
		}
	}
	for id := range was {
		if accounts[id] == "" {
			lines = append(lines, id+" was dropped")
		}
	}
	slices.Sort(lines)
	r.log(agentpb.GroupAccounts, now, lines)
}
