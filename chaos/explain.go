package chaos

import (
	"fmt"
	"slices"
	"strings"
)

// endings says in a sentence how a fault of each ending comes to its end.
var endings = map[Ending]string{
	SelfExpiring:  "The kernel ends it by its own clock, also where agent, controller and API server are gone.",
	LifetimeBound: "It is the work of a process of Mooring's own that ends by itself then, or with the agent if that goes first, and all it used is free again.",
	Guarded:       "Before it begins somebody else is charged with putting back what was there, who does so also where agent, controller and API server are gone.",
	OneShot:       "It is over at once and cannot be taken back: what becomes of the server is for whoever restarts it.",
	SelfStarting:  "The machine starts by itself and its databases with it, also where agent, controller and API server are gone.",
}

// Explanation says in sentences what a fault does.
type Explanation struct {
	// Does is what happens, Whom to whom, and Ends for how long and what ends it.
	Does, Whom, Ends string
	// Then is what is done at the end, and Beside what cannot be done until then. Either may be
	// empty.
	Then, Beside string
}

// String has a line for each.
func (e Explanation) String() string {
	all := []string{e.Does, e.Whom, e.Ends, e.Then, e.Beside}
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), "\n")
}

// Explain says what a fault does, to whom, how it ends, and what cannot be done beside
// it. chosen has words for parameters that are known only when it begins. It knows nothing
// of the node; Plan does. The error is that of Validate.
func Explain(spec Spec, chosen map[string]string) (Explanation, error) {
	k, _, err := read(spec)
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
		Whom: fmt.Sprintf("It is done to %s and to no other instance.", spec.Instance),
		Ends: endings[k.Ending],
	}
	if spec.Params["accept"] == damage {
		e.Does += " " + k.MayDamage()
	}
	if len(how) > 0 {
		e.Does += fmt.Sprintf(" Here: %s.", strings.Join(how, ", "))
	}
	if k.Lasts() {
		e.Ends = fmt.Sprintf("It lasts %v. ", spec.Duration) + e.Ends
		e.Then = "Afterwards everything it may have changed is compared with how it was before."
	}
	if k.Family == Custom {
		e.Whom = fmt.Sprintf("The command is told of %s. What it does, and to whom, Mooring neither confines nor sees: ask who has allowed it on the node.", spec.Instance)
		e.Then = "Afterwards it is checked that the command which takes it back has succeeded, and nothing else."
	}
	if k.WholeNode() {
		e.Whom = fmt.Sprintf("It is done to the whole node of %s, and so to every instance there.", spec.Instance)
		e.Beside = "Until then there can be no other fault on that node."
		return e, nil
	}
	if k.Recoverable() {
		e.Beside = k.beside()
	}
	return e, nil
}

// beside says which faults cannot be on an instance while one of kind k is.
func (k Kind) beside() string {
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
		all = append(all, fmt.Sprintf("Until then none of these can be on the same instance: %s.", strings.Join(never, ", ")))
	}
	if len(apart) > 0 {
		all = append(all, fmt.Sprintf("Until then these can only be for other packets or files of it: %s.", strings.Join(apart, ", ")))
	}
	return strings.Join(all, " ")
}
