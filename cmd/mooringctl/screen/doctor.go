package screen

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// Capability is the result of one of the agent's probes.
type Capability struct {
	Name   string
	OK     bool
	Detail string
}

// Problem is something on a node that needs attention.
type Problem struct{ Subject, Detail string }

// Checkup is what the doctor commands found on a node.
type Checkup struct {
	Capabilities []Capability
	// Problems are in addition to failed capabilities.
	Problems []Problem
	// Incomplete is set if some checks could not run.
	Incomplete bool
}

// SwitchedOff reports whether the capability is unavailable because of the agent's configuration. The agent has no
// field for this, but the detail of such a capability names the setting that controls it.
func (c Capability) SwitchedOff() bool {
	settings := []string{"--probe=off", "--node-faults", "--commands", "--records", "--tls-text"}
	if c.Name == "runtime" {
		settings = []string{"switched off", "disabled"}
	}
	return !c.OK && slices.ContainsFunc(settings, func(s string) bool { return strings.Contains(c.Detail, s) })
}

// optional reports whether the node works as intended without the named capability.
func (c Checkup) optional(name string) bool {
	kubernetes := slices.ContainsFunc(c.Capabilities, func(k Capability) bool { return k.Name == "limits-of-pods" })
	switch name {
	case "statements-fentry": // the agent falls back to tracepoints
		return slices.ContainsFunc(c.Capabilities, func(k Capability) bool { return k.OK && k.Name == "statements-tracepoint" })
	case "service-stop": // only for databases that run as systemd services
		return kubernetes
	case "tls-text-support": // statements are still timed
		return true
	case "runtime": // only for pods
		return !kubernetes
	}
	return false
}

// WriteCheckup prints the capabilities by state, then the problems, then a verdict.
func WriteCheckup(w io.Writer, c Checkup) error {
	var available, off, optional, problems [][]string
	for _, k := range c.Capabilities {
		row := []string{k.Name, k.Detail}
		switch {
		case k.OK:
			available = append(available, row)
		case k.SwitchedOff():
			off = append(off, row)
		case c.optional(k.Name):
			optional = append(optional, row)
		}
	}

	for _, p := range c.AllProblems() {
		problems = append(problems, []string{p.Subject, p.Detail})
	}

	var b strings.Builder
	writeSection(&b, "Available", available)
	writeSection(&b, "Switched off", off)
	writeSection(&b, "Unavailable, but not required on this node", optional)
	writeSection(&b, "Problems", problems)
	verdict := "no problems found"
	switch {
	case len(problems) > 0 && c.Incomplete:
		verdict = units.Counted(len(problems), "problem") + " found, and some checks could not run"
	case len(problems) > 0:
		verdict = units.Counted(len(problems), "problem") + " found"
	case c.Incomplete || len(c.Capabilities) == 0:
		verdict = "unknown, because some checks could not run"
	}

	if len(off) > 0 {
		verdict += "; " + units.Counted(len(off), "option") + " switched off"
	}

	fmt.Fprintf(&b, "Verdict: %s\n", verdict)
	_, err := io.WriteString(w, b.String())
	return err
}

func writeSection(b *strings.Builder, title string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	t := table{head: []string{"", ""}, left: map[int]bool{0: true, 1: true}}
	for _, r := range rows {
		t.add("  "+r[0], strings.ReplaceAll(r[1], "\n", "; "))
	}
	fmt.Fprintf(b, "%s:\n%s\n\n", title, strings.Join(t.lines()[1:], "\n"))
}
