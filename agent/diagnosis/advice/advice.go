// Package advice has the next steps of findings as values, and words them for an engine and a reader. It is apart from
// the rest of the wording, because the detectors choose the values.
package advice

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Step is one thing to do about a finding. Stored incidents contain it, so an action keeps its name.
type Step struct {
	Action string
	// Argument depends on the action. It is an error code, a size, a kind of lock, a pod or a command.
	Argument string `json:",omitempty"`
}

// Advice lists steps in the order in which to take them.
type Advice []Step

// templates has the text of each action. Reader.expand knows their variables.
var templates = map[string]string{}

func action(name, template string) Advice {
	if templates[name] != "" {
		panic("duplicate action " + name)
	}
	templates[name] = template
	return Advice{{Action: name}}
}

// With returns advice of one step with an argument.
func (a Advice) With(argument any) Advice { return Advice{{a[0].Action, fmt.Sprint(argument)}} }

// Then returns a, followed by more.
func (a Advice) Then(more Advice) Advice { return slices.Concat(a, more) }

// Reader is who reads about which instance.
type Reader struct {
	Engine state.Engine
	ID     string
	Owner  trendbook.Owner
	// Kubectl is true if the reader has no shell on the node.
	Kubectl bool
}

// Command returns how the reader runs top, sessions, instances, status or doctor.
func (r Reader) Command(name string) string {
	switch {
	case !r.Kubectl:
		return "mooringctl " + name
	case name == "instances":
		name += " -o wide"
	}
	return "kubectl mooring " + name
}

// Next words advice. It returns "" if there is none, or if it has an action of a later release.
func (r Reader) Next(a Advice) string {
	var text, separator string
	for _, step := range a {
		template, known := templates[step.Action]
		if !known {
			return ""
		}
		template = cmp.Or(wireTemplates[r.Engine.Wire()][step.Action], template)
		text += separator + os.Expand(template, func(name string) string { return r.expand(name, step.Argument) })
		separator = "; "
		if strings.HasSuffix(template, " ") { // it introduces the next step
			separator = ""
		}
	}
	return text
}

func (r Reader) expand(variable, argument string) string {
	switch engine := r.Engine.Description(); variable {
	case "argument":
		return argument
	case "top", "sessions", "instances", "doctor":
		return r.Command(variable)
	case "probes":
		if r.Kubectl {
			return r.Command("instances")
		}
		return r.Command("instances --long")
	case "pin":
		return r.change("pin", "")
	case "resizeCPU":
		return r.change("resize", " --cpu "+argument+"m")
	case "resizeMemory":
		return r.change("resize", " --memory SIZE")
	case "plan":
		return "check its plan (" + cmp.Or(engine.PlanCommand, "EXPLAIN") + ")"
	case "queryPlan":
		if r.Kubectl {
			return fmt.Sprintf("%s -n %s %s %s", r.Command("query-plan"), r.Owner.Namespace, r.Owner.Pod, argument)
		}
		return fmt.Sprintf("%s %s %s", r.Command("query-plan"), r.ID, argument)
	case "replication":
		return engine.ReplicationViews
	case "afterKill":
		if engine.AfterKill == "" {
			return ""
		}
		return " (" + engine.AfterKill + ")"
	case "locks":
		return lockViews(r.Engine, argument)
	case "cache":
		return cmp.Or(cacheSettings[r.Engine], "the memory limit")
	case "pool":
		return cmp.Or(poolSettings[r.Engine], "the size of the pool")
	case "usableCPUs":
		return r.Engine.Sizing().CPUAdvice
	case "error":
		code := r.Engine.ErrorCode(argument)
		return cmp.Or(code.Advice, errorAdvice[code.Class])
	case "remedy":
		return state.GapReason(argument).Remedy(r.Command("doctor"))
	}
	return "$" + variable
}

// change says how to resize or pin the instance. The agent does not write the limits that the kubelet manages.
func (r Reader) change(verb, flags string) string {
	namespace, policy, selected := strings.Cut(r.Owner.Policy, "/")
	switch {
	case !r.Owner.Kubelet && !r.Kubectl:
		return fmt.Sprintf("mooringctl %s %s%s", verb, r.ID, flags)
	case verb == "resize" && selected && r.Owner.Pod != "":
		return fmt.Sprintf("kubectl mooring resize -n %s --policy %s --pods %s%s", namespace, policy, r.Owner.Pod, flags)
	case verb == "resize" && r.Owner.Kubelet:
		return "the kubelet manages it, so change the pod's manifest, or select the pod with a DatabasePolicy and use " +
			"kubectl mooring resize"
	}
	return "select the pod with a DatabasePolicy to " + verb + " it"
}
