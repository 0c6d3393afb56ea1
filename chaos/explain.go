package chaos

import (
	"fmt"
	"slices"
	"strings"
)

// endings describes each Ending for users.
var endings = map[Ending]string{
	SelfExpiring:  "The kernel stops the fault at its deadline, even if the agent, the controller and the API server are down.",
	LifetimeBound: "A Mooring helper process runs the fault. It exits at the deadline, or earlier if the agent exits, and releases all its resources.",
	Guarded:       "A watchdog is armed before the fault starts. It rolls the change back even if the agent, the controller and the API server are down.",
	OneShot:       "The fault is a single action and cannot be rolled back. Recovery depends on the supervisor that restarts the server.",
	SelfStarting:  "The node and its databases start automatically, even if the agent, the controller and the API server are down.",
}

// Explanation describes a fault for users.
type Explanation struct {
	// Does describes the effect, Whom the affected instances, and Ends the duration and how the fault
	// ends.
	Does, Whom, Ends string
	// Then describes the check after the fault, and Beside lists conflicting faults. Either can be
	// empty.
	Then, Beside string
}

// String returns the non-empty fields, one per line.
func (e Explanation) String() string {
	all := []string{e.Does, e.Whom, e.Ends, e.Then, e.Beside}
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), "\n")
}

// Explain describes a fault's effect, target, end and conflicts. chosen has descriptions for parameters
// whose values are known only when the fault starts. Unlike Plan, Explain does not consider the node. It
// returns the same errors as Validate.
func Explain(spec Spec, chosen map[string]string) (Explanation, error) {
	k, _, err := parseSpec(spec)
	if err != nil {
		return Explanation{}, err
	}

	var how []string
	for _, p := range k.Params {
		value := p.Default
		if given, ok := spec.Params[p.Name]; ok {
			value = given
		}
		if words, ok := chosen[p.Name]; ok {
			value = words
		}
		how = append(how, p.Name+" "+value)
	}

	e := Explanation{
		Does: k.Help,
		Whom: fmt.Sprintf("The fault affects only %s.", spec.Instance),
		Ends: endings[k.Ending],
	}
	if spec.Params["accept"] == damage {
		e.Does += " " + k.MayDamage()
	}
	if len(how) > 0 {
		e.Does += fmt.Sprintf(" Parameters: %s.", strings.Join(how, ", "))
	}

	if k.Lasts() {
		e.Ends = fmt.Sprintf("The fault lasts %v. ", spec.Duration) + e.Ends
		e.Then = "Afterwards, the agent verifies that everything the fault could have changed is restored."
	}
	if k.Family == Custom {
		e.Whom = fmt.Sprintf("The command receives %s as its target. Mooring cannot restrict or observe what the command does: ask the administrator who allowed it on the node.", spec.Instance)
		e.Then = "Afterwards, the agent verifies only that the revert command succeeded."
	}
	if k.WholeNode() {
		e.Whom = fmt.Sprintf("The fault affects the whole node of %s, including every instance on it.", spec.Instance)
		e.Beside = "No other fault can run on that node at the same time."
		return e, nil
	}

	if k.Recoverable() {
		e.Beside = k.describeConflicts()
	}
	return e, nil
}

// describeConflicts describes which faults cannot run on an instance at the same time as k.
func (k Kind) describeConflicts() string {
	var never, apart, all []string
	for _, other := range Kinds() {
		switch {
		case other.WholeNode() || other.Name == k.Name:
		case k.Excludes(other):
			never = append(never, other.Name)
		case k.Meets(other):
			apart = append(apart, other.Name)
		}
	}

	if len(never) > 0 {
		all = append(all, fmt.Sprintf("These faults cannot run on the same instance at the same time: %s.", strings.Join(never, ", ")))
	}
	if len(apart) > 0 {
		all = append(all,
			fmt.Sprintf("These faults can run at the same time only on different packets or files: %s.", strings.Join(apart, ", ")))
	}
	return strings.Join(all, " ")
}
