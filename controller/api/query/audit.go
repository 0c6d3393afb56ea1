package query

import (
	"fmt"
	"strings"
	"time"
)

// CheckExempt is the outcome of a check whose violations the policy accepts.
const CheckExempt CheckResult = "exempt"

// Audit is the result of the checks of a cluster's settings, accounts, schemas, workload, backups and placement.
type Audit struct {
	// Score is computed like that of the cluster, from these checks alone.
	Score int `json:"score"`
	// ReadAt is when the oldest of the members' results was read.
	ReadAt time.Time    `json:"readAt,omitzero"`
	Checks []AuditCheck `json:"checks"`
	// Changes has what was noticed after Since, the oldest first. Since is zero at the first inspection.
	Since   time.Time     `json:"since,omitzero"`
	Changes []AuditChange `json:"changes,omitempty"`
	// EarlierUnknown is true if Since is later than requested, because a member was not observed before.
	EarlierUnknown bool `json:"earlierUnknown,omitempty"`
	// ChangesLost is true if an agent has lost changes of the requested period.
	ChangesLost bool `json:"changesLost,omitempty"`
}

// AuditCheck is the result of one check of an Audit.
type AuditCheck struct {
	InspectionCheck
	Group string `json:"group"`
	// Items violate the check. Omitted is the least number of those that are not listed.
	Items   []AuditItem `json:"items,omitempty"`
	Omitted int         `json:"omitted,omitempty"`
	Exempt  []AuditItem `json:"exempt,omitempty"`
}

// AuditItem is a setting, account, table, index or digest.
type AuditItem struct {
	// Object is its name in exemptions.
	Object   string `json:"object"`
	Evidence string `json:"evidence,omitempty"`
	// Members is empty if it applies to all.
	Members []string `json:"members,omitempty"`
	// Statement is the text of a digest, without literals.
	Statement string `json:"statement,omitempty"`
	Remedy    string `json:"remedy,omitempty"`
	// Undecided is true if the evidence is not enough for the check to fail.
	Undecided bool `json:"undecided,omitempty"`
	// Reason is that of its exemption.
	Reason string `json:"reason,omitempty"`
}

// AuditChange is a difference between two readings.
type AuditChange struct {
	Time    time.Time `json:"time"`
	Group   string    `json:"group"`
	Text    string    `json:"text"`
	Members []string  `json:"members,omitempty"`
}

func onMembers(members []string) string {
	if len(members) == 0 {
		return ""
	}
	return " (on " + strings.Join(members, ", ") + ")"
}

// Description is the item without its name.
func (i AuditItem) Description() string {
	text := i.Evidence + onMembers(i.Members)
	if i.Undecided {
		text += " (undecided)"
	}
	if i.Reason != "" {
		text = strings.TrimPrefix(text+"; exempt: "+i.Reason, "; ")
	}
	return text
}

// Description names the members, unless all have changed.
func (c AuditChange) Description() string { return c.Text + onMembers(c.Members) }

// More describes the items that are not listed, or is empty.
func (c AuditCheck) More() string {
	switch {
	case c.Omitted == 0:
		return ""
	case len(c.Items) == 0:
		return fmt.Sprintf("%d found; inspect the namespace to list them", c.Omitted)
	}
	return fmt.Sprintf("and %d more", c.Omitted)
}

// ChecksWith joins the names of the checks with a result. a may be nil.
func (a *Audit) ChecksWith(result CheckResult) string {
	var c InspectedCluster
	for i := 0; a != nil && i < len(a.Checks); i++ {
		c.Checks = append(c.Checks, a.Checks[i].InspectionCheck)
	}
	return c.ChecksWith(result)
}

// ChangesTitle introduces the changes.
func (a *Audit) ChangesTitle() string {
	since := a.Since.UTC().Format(time.RFC3339)
	switch {
	case a.ChangesLost:
		since += " (earlier ones were lost)"
	case a.EarlierUnknown:
		since += " (earlier ones are unknown)"
	}

	switch {
	case a.Since.IsZero() && len(a.Changes) == 0:
		return "No earlier inspection is known"
	case a.Since.IsZero():
		return "Changes"
	case len(a.Changes) == 0:
		return "No changes since " + since
	default:
		return "Changes since " + since
	}
}
