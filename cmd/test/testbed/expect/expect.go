// Package expect describes what a scenario requires of the agent's decisions. Scenarios save these results beside their
// captures, and the agent's TestReplay checks them again.
package expect

import "time"

// File is the name of a recording's results, which has one in JSON per line.
const File = "expected.jsonl"

// View is one kind of decision about an instance, as lines of text.
type View string

// The views.
const (
	// Diagnosis has a line for each finding that a DBA gets: "SEVERITY KIND: TITLE EVIDENCE NEXT".
	Diagnosis View = "diagnosis"
	// Explanation is the same for the node's administrator, who also sees the names of neighbors.
	Explanation View = "explanation"
	// Alerts has "SEVERITY KIND" for each active finding of the continuous diagnosis. SEVERITY can be "silenced".
	Alerts View = "alerts"
	// Sizes has "cpu|memory|volume grow|shrink|keep REASON: EVIDENCE", before the policy's bounds and mode apply.
	Sizes View = "sizes"
	// Neighbors has "suspected|named|capped|resolved NAMESPACE/POD for the RESOURCE".
	Neighbors View = "neighbors"
)

// Result is one requirement. It has either a View with a pattern, or an Incident.
type Result struct {
	// Case is the subtest.
	Case string `json:"case,omitempty"`
	// Pod is empty for all instances.
	Pod  string `json:"pod,omitempty"`
	View View   `json:"view,omitempty"`
	// Shows must match the view at some tick of the period, and Never at none.
	Shows string `json:"shows,omitempty"`
	Never string `json:"never,omitempty"`
	// Incident judges the diagnosis of the whole period, at its end. A healthy control must also have had no warning
	// at any earlier tick.
	Incident *Incident `json:"incident,omitempty"`
	// Missed explains why the result does not hold yet. A replay reports it, and fails once it does hold.
	Missed string `json:"missed,omitempty"`
	// From is zero for the start of the scenario.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
}
