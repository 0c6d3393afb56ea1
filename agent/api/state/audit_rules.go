package state

import "encoding/json"

// AuditRule records the statements that name certain tables.
type AuditRule struct {
	Name string `json:"name"`
	// Tables are patterns as in sqltext.TableUse.Matches.
	Tables []string `json:"tables"`
	// Access has some of AuditRead, AuditWrite and AuditDDL.
	Access Audit `json:"access"`
	// An empty Users means all.
	Users       []string `json:"users,omitempty"`
	ExceptUsers []string `json:"exceptUsers,omitempty"`
	// Alert is false if a match causes only a record.
	Alert bool `json:"alert,omitempty"`
}

// AuditRules is a list of rules in JSON, so that it can be compared with ==.
type AuditRules string

// NewAuditRules returns "" for no rules.
func NewAuditRules(rules ...AuditRule) AuditRules {
	if len(rules) == 0 {
		return ""
	}
	text, _ := json.Marshal(rules) // it has nothing that cannot be encoded
	return AuditRules(text)
}

// List returns the rules.
func (r AuditRules) List() []AuditRule {
	var rules []AuditRule
	_ = json.Unmarshal([]byte(r), &rules) // "" has none
	return rules
}

// RuleMatches counts the statements that an audit rule has matched.
type RuleMatches struct {
	Rule string
	// Alerting ones have raised a finding, and Quiet ones only a record.
	Alerting, Quiet uint64
}
