package state

import "time"

// MaxTop is the maximum value of StatementsPolicy.Top.
const MaxTop = 500

// StatementsPolicy configures statement monitoring for an instance. It can be compared with ==.
type StatementsPolicy struct {
	// Set is true if a policy specifies these settings. Otherwise the agent's defaults apply.
	Set bool `json:"set"`
	// DigestsOff disables per-digest statistics.
	DigestsOff bool `json:"digestsOff,omitempty"`
	// Top is the number of digests to report, ranked by total time. The range is 0 to MaxTop.
	Top int `json:"top"`
	// NoText omits normalized statement text from all output.
	NoText bool `json:"noText,omitempty"`
	// TLSText enables reading statements in TLS connections.
	TLSText bool `json:"tlsText,omitempty"`
	// TLSTextByDefault enables TLSText if both the agent's defaults and the instance's policy, if any, have it. A
	// policy has it unless it sets tlsText to false.
	TLSTextByDefault bool `json:"tlsTextByDefault,omitempty"`
	// FoldNumberedTables gives SQL statements one digest if they differ only in the numbers of their tables.
	FoldNumberedTables bool `json:"foldNumberedTables,omitempty"`
	// Slow is the threshold for counting and recording slow statements. 0 disables both.
	Slow time.Duration `json:"slow"`
	// Audit selects the classes that are recorded regardless of duration.
	Audit Audit `json:"audit,omitempty"`
	// KeepAgentAudit makes the agent's audit settings a minimum. In the agent's defaults, it applies to all policies.
	KeepAgentAudit bool `json:"keepAgentAudit,omitempty"`
	// Tags and AuditRules have no effect if DigestsOff is set.
	Tags       TagPolicy  `json:"tags,omitzero"`
	AuditRules AuditRules `json:"auditRules,omitempty"`
	// Omitted has the fields that a policy leaves to the agent's defaults.
	Omitted OmittedFields `json:"omitted,omitzero"`

	// Relaxable, in the agent's defaults, lets a policy show more or audit less than they do.
	Relaxable bool `json:"-"`
	// TLSTextForbidden, in the agent's defaults, overrides the TLSText of every policy.
	TLSTextForbidden bool `json:"-"`
}

// OmittedFields names fields of a StatementsPolicy.
type OmittedFields struct {
	Top                bool `json:"top,omitempty"`
	Slow               bool `json:"slow,omitempty"`
	Text               bool `json:"text,omitempty"`
	Audit              bool `json:"audit,omitempty"`
	FoldNumberedTables bool `json:"foldNumberedTables,omitempty"`
}

// PodPolicies has the settings of the policies that select a pod but do not declare its instance. The strictest apply.
type PodPolicies struct {
	PodUID     string             `json:"podUid"`
	Statements []StatementsPolicy `json:"statements,omitempty"`
	Sessions   []SessionsPolicy   `json:"sessions,omitempty"`
}

// Audit is a set of classes of statements and sessions.
type Audit uint8

// The audit classes. AuditAll includes statements that belong to no other class.
const (
	AuditSession Audit = 1 << iota
	AuditRead
	AuditWrite
	AuditDDL
	AuditAll
)

// AuditClasses returns the classes by their user-facing names.
func AuditClasses() map[string]Audit {
	return map[string]Audit{
		"session": AuditSession, "read": AuditRead, "write": AuditWrite, "ddl": AuditDDL, "all": AuditAll,
	}
}
