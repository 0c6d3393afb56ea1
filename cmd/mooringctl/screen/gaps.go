package screen

import "slices"

// Gaps returns the sorted names of the capabilities that the node lacks and of those that the agent's configuration
// switches off. Like the verdict of WriteCheckup, it ignores capabilities that the node does not need.
func (c Checkup) Gaps() (missing, switchedOff []string) {
	for _, k := range c.Capabilities {
		switch {
		case k.SwitchedOff():
			switchedOff = append(switchedOff, k.Name)
		case !k.OK && !c.optional(k.Name):
			missing = append(missing, k.Name)
		}
	}
	slices.Sort(missing)
	slices.Sort(switchedOff)
	return missing, switchedOff
}

// AllProblems returns the required capabilities that the node lacks, followed by its other problems.
func (c Checkup) AllProblems() []Problem {
	var all []Problem
	for _, k := range c.Capabilities {
		if !k.OK && !k.SwitchedOff() && !c.optional(k.Name) {
			all = append(all, Problem{k.Name, k.Detail})
		}
	}
	return append(all, c.Problems...)
}
