package agentpb

import (
	"cmp"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Values of CheckResult.Result.
const (
	CheckFailed        = "failed"
	CheckUnknown       = "unknown"
	CheckPassed        = "passed"
	CheckExempt        = "exempt"
	CheckNotApplicable = "n/a"
)

// Values of CheckResult.Group.
const (
	GroupSettings  = "settings"
	GroupAccounts  = "accounts"
	GroupSchema    = "schema"
	GroupWorkload  = "workload"
	GroupBackups   = "backups"
	GroupPlacement = "placement"
)

// These join a setting's name with the role or database for which it is set, in CheckItem.Object.
const (
	ForRole    = " for role "
	InDatabase = " in database "
)

// InspectionRepeatedWithin is how soon a second inspection lists the changes of the first again, because a double click
// discards the first answer.
const InspectionRepeatedWithin = 10 * time.Second

// Conclude moves the items that are exempt, and sets the result from the remaining ones.
func (c *CheckResult) Conclude(exemptions []*CheckExemption) {
	var kept []*CheckItem
	failed := false
	for _, item := range c.Items {
		if e := exemptionOf(exemptions, c.Name, item.Object); e != nil {
			item.Reason = e.Reason
			item.Remedy = ""
			c.Exempt = append(c.Exempt, item)
			continue
		}
		kept = append(kept, item)
		failed = failed || !item.Tentative
	}

	c.Items = kept
	open := len(kept) > 0 || c.Incomplete
	if e := exemptionOf(exemptions, c.Name, ""); e != nil && c.Incomplete {
		c.Exempt = append(c.Exempt, &CheckItem{Object: "*", Reason: e.Reason})
		open = false
	}

	switch {
	case failed:
		c.Result = CheckFailed
	case open:
		c.Result = CheckUnknown
	case len(c.Exempt) > 0:
		c.Result = CheckExempt
		c.Remedy = ""
	default:
		c.Result = CheckPassed
		c.Remedy = ""
	}
}

func exemptionOf(all []*CheckExemption, check, object string) *CheckExemption {
	for _, e := range all {
		if e.Check == check && state.MatchWildcard(cmp.Or(e.Object, "*"), object) {
			return e
		}
	}
	return nil
}
