package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// A result lists at most maxItems. The lists that the controller intersects have to be longer.
	maxItems  = 100
	maxUnused = 1000
	maxText   = 1024
)

// Judge returns the result of every rule that applies to the engine, in the order of the table.
func Judge(in *Input) (results []*agentpb.CheckResult) {
	for _, x := range table {
		if slices.Contains(x.engines, in.Engine) {
			results = append(results, x.apply(in))
		}
	}
	return results
}

func (x *rule) apply(in *Input) *agentpb.CheckResult {
	r := &result{CheckResult: &agentpb.CheckResult{Name: x.name, Group: x.group}, in: in}
	r.needs(x.needs...)

	x.judge(in, r)
	if r.Result == agentpb.CheckNotApplicable {
		return r.CheckResult
	}

	slices.SortStableFunc(r.Items, func(a, b *agentpb.CheckItem) int { return cmp.Compare(a.Object, b.Object) })
	r.Conclude(in.Policy.GetExemptions())
	if r.gap != nil && r.Result == agentpb.CheckUnknown {
		r.Summary = r.gap.Reason
		r.Remedy = r.gap.Remedy
	} else if r.gap != nil {
		r.Summary += "; " + r.gap.Reason
	}
	limit := maxItems
	if r.EveryMember {
		limit = maxUnused
	}
	r.Omitted = int32(max(0, len(r.Items)-limit))
	r.Items = slices.Clone(r.Items[:min(len(r.Items), limit)])
	r.Exempt = slices.Clone(r.Exempt[:min(len(r.Exempt), maxItems)])
	return r.CheckResult
}

// result collects what one rule finds.
type result struct {
	*agentpb.CheckResult
	in  *Input
	gap *catalog.Gap
}

// describe says what was examined, and how to pass in general.
func (r *result) describe(remedy, format string, args ...any) {
	r.Summary = fmt.Sprintf(format, args...)
	r.Remedy = remedy
}

func (r *result) notApplicable(why string) {
	r.Result = agentpb.CheckNotApplicable
	r.Summary = why
	r.Remedy = ""
	r.Incomplete = false
}

// needs reports whether the parts are complete. Otherwise the rule cannot pass.
func (r *result) needs(parts ...catalog.Part) (complete bool) {
	for _, part := range parts {
		if gap, missing := r.in.Gaps[part]; missing {
			r.lacks(gap)
			return false
		}
	}
	return true
}

func (r *result) lacks(gap catalog.Gap) {
	r.gap = cmp.Or(r.gap, &gap)
	r.Incomplete = true
}

// add records a violation.
func (r *result) add(object, remedy, format string, args ...any) *agentpb.CheckItem {
	if len(remedy) > maxText { // a part of a script can do harm
		remedy = ""
	}
	item := &agentpb.CheckItem{Object: clean(object), Evidence: clean(fmt.Sprintf(format, args...)), Remedy: clean(remedy)}
	r.Items = append(r.Items, item)
	return item
}

// addUnused records something that has not been used since a time.
func (r *result) addUnused(object, remedy, what string, since time.Time) {
	idle := max(0, r.in.Now.Sub(since))
	item := r.add(object, remedy, "%s in the %s observed", what, period(idle))
	item.Idle = durationpb.New(idle)
	item.Tentative = idle < r.in.Policy.GetUnusedAfter().AsDuration()
}

func clean(text string) string { return state.Truncate(strings.ToValidUTF8(text, "?"), maxText, "…") }

func period(d time.Duration) string { return duration.HumanDuration(max(0, d)) }

func size(bytes int64) string { return units.RoundedBytes(bytes, 1) }
