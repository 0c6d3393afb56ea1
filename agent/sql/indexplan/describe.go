package indexplan

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// Step is one statement with its purpose.
type Step struct {
	Label     string
	Statement string
}

// Title returns the table with the keys.
func (a Addition) Title() string { return a.TableName() + " (" + strings.Join(a.Keys, ", ") + ")" }

// Effect describes the estimates. load is that of the plan.
func (a Addition) Effect(load float64) string {
	text := fmt.Sprintf("saves about %s per second", units.Seconds(a.Saved))
	if load > 0 {
		text += fmt.Sprintf(" (%s of the statements' time)", units.Percent(a.Saved/load))
	}

	if len(a.Writes) == 0 {
		text += "; no tracked write maintains it"
	} else {
		text += fmt.Sprintf("; writes lose about %s per second", units.Seconds(a.Cost))
	}
	if a.Bytes > 0 {
		text += "; size about " + units.Bytes(a.Bytes)
	}
	if a.Confirmed {
		text += "; confirmed by the server's planner"
	}
	return text + onShards(a.Shards)
}

// Steps returns the statements in the order in which they are used.
func (a Addition) Steps() (steps []Step) {
	for _, statement := range a.Create {
		steps = append(steps, Step{"Create", a.InDatabase(statement)})
	}
	if a.Undo != "" {
		steps = append(steps, Step{"Undo", a.InDatabase(a.Undo)})
	}
	return steps
}

// Reason returns the evidence with the size.
func (d Drop) Reason() string {
	text := d.Evidence
	switch {
	case d.Bytes > 0:
		text += "; size " + units.Bytes(d.Bytes)
	case d.Drop != "":
		text += "; size unknown"
	}
	return text
}

// Steps returns the statements in the order in which they are used.
func (d Drop) Steps() (steps []Step) {
	all := []Step{{"Hide", d.Hide}, {"Unhide", d.Show}, {"Save", d.Save}, {"Drop", d.Drop}, {"Undo", d.Undo}}
	for _, step := range all {
		if step.Statement != "" {
			steps = append(steps, Step{step.Label, d.InDatabase(step.Statement)})
		}
	}
	return steps
}

// Description returns the reason with the shards, if not all of them have the index.
func (d Drop) Description() string { return d.Reason() + onShards(d.Shards) }

func onShards(shards []string) string {
	if len(shards) == 0 {
		return ""
	}
	return "; only on shard " + listed(shards)
}

// Description returns the gap with its members and its remedy. members is the number of all members.
func (g Gap) Description(members int) string {
	text := g.Reason
	if len(g.Members) > 0 && len(g.Members) < members {
		text = listed(g.Members) + ": " + text
	}
	if g.Remedy != "" {
		text += ". To fix that, " + g.Remedy
	}
	return text
}

func listed(names []string) string {
	const maxListed = 8
	return units.Abbreviate(names, maxListed)
}

// AddSummary introduces the additions.
func (p *Plan) AddSummary() string {
	switch {
	case len(p.Add) > 0:
		return "Add " + units.Counted(len(p.Add), "index") + ", starting with the largest gain."
	case p.AddIncomplete:
		return "No index to add was found, but Mooring could not examine all statements."
	}
	return "No index is worth adding for the tracked statements."
}

// DropSummary introduces the drops.
func (p *Plan) DropSummary() string {
	if len(p.Drop) == 0 && p.DropIncomplete {
		return "No index is known to be unneeded, but Mooring could not judge all indexes."
	}
	if len(p.Drop) == 0 {
		return "No index is unused or a duplicate."
	}

	text := "Drop " + units.Counted(len(p.Drop), "index") + ". Check first that no rare job or hint needs one."
	if p.Drop[0].Show != "" {
		text += " Hide an index for a while before you drop it: Unhide takes effect immediately, but Undo has to build it again."
	}
	for _, d := range p.Drop {
		if d.Save != "" {
			return text + " Where Mooring has not read a definition, keep the output of Save to undo the drop."
		}
	}
	return text
}
