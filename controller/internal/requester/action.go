package requester

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// An action is one effect of a request.
type action struct {
	// reason is the reason of the event, and the action in the log.
	reason, detail string
	// keys are where the Registry keeps the user. An approval has one for each step or pod.
	keys []string
}

const reasonCreated, reasonChanged, reasonDeleted = "Created", "Changed", "Deleted"

// StopKey identifies the abort of an object, or the activation of the kill switch.
func StopKey(o client.Object) string { return string(o.GetUID()) + "/stop" }

func deleteKey(o client.Object) string { return string(o.GetUID()) + "/delete" }

// nameKey identifies the creation of an object that has no UID yet.
func nameKey(o client.Object) string {
	return fmt.Sprintf("%T/%s/%s", o, o.GetNamespace(), o.GetName())
}

// ChangeKey identifies the request that gave an object its current spec.
func ChangeKey(o client.Object) string {
	return fmt.Sprintf("%s/%d/%x", o.GetUID(), o.GetGeneration(), sha256.Sum256(fmt.Append(nil, specOf(o))))
}

// ApprovalKey identifies the latest approval of a workflow's step or a resize's pod.
func ApprovalKey(o client.Object, name string) string {
	return fmt.Sprintf("%s/approve/%s/%d", o.GetUID(), name, controlsOf(o).approvals[name])
}

// controls are the fields of a spec whose changes are actions of their own.
type controls struct {
	abort, halt, suspend bool
	// approvals counts how often each step or pod was approved.
	approvals map[string]int
}

var controlFields = []string{"spec.abort", "spec.chaos.halt", "spec.suspend", "spec.approved", "spec.reapproved"}

func controlsOf(o client.Object) controls {
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		return controls{abort: o.Spec.Abort, suspend: o.Spec.Suspend}
	case *v1alpha1.ChaosWorkflow:
		return controls{abort: o.Spec.Abort, suspend: o.Spec.Suspend, approvals: count(o.Spec.Approved, o.Spec.Reapproved)}
	case *v1alpha1.InstanceResize:
		return controls{abort: o.Spec.Abort, suspend: o.Spec.Suspend, approvals: count(o.Spec.Approved, o.Spec.Reapproved)}
	case *v1alpha1.ChaosSchedule:
		return controls{suspend: o.Spec.Suspend}
	case *v1alpha1.MooringConfig:
		return controls{halt: o.Spec.Chaos.Halt}
	}
	return controls{}
}

func count(approved, reapproved []string) map[string]int {
	counts := map[string]int{}
	for _, name := range approved {
		counts[name] = 1
	}
	for _, name := range reapproved {
		if counts[name] > 0 {
			counts[name]++
		}
	}
	return counts
}

// actionsOf compares two versions of an object. was is nil for a creation, and is is nil for a deletion.
func actionsOf(was, is client.Object) []action {
	switch {
	case was == nil:
		created := action{reasonCreated, summary(is), []string{string(is.GetUID()), ChangeKey(is)}}
		return append([]action{created}, controlActions(controls{}, is)...)
	case was.GetDeletionTimestamp() != nil:
		return nil
	case is == nil || is.GetDeletionTimestamp() != nil:
		deleted := action{reason: reasonDeleted, keys: []string{deleteKey(was)}}
		if controlsOf(was).halt {
			deleted.detail = "this turns the kill switch off"
		}
		return []action{deleted}
	}
	actions, fields := controlActions(controlsOf(was), is), changedFields("spec", specOf(was), specOf(is))
	if len(actions) > 0 {
		fields = slices.DeleteFunc(fields, func(f string) bool { return slices.Contains(controlFields, f) })
	}
	if len(fields) > 0 || len(actions) == 0 && was.GetGeneration() != is.GetGeneration() {
		actions = append(actions, action{reasonChanged, strings.Join(fields, ", "), []string{ChangeKey(is)}})
	}
	return actions
}

func controlActions(was controls, o client.Object) (actions []action) {
	is := controlsOf(o)
	add := func(happened bool, reason string, key func(client.Object) string) {
		if happened {
			actions = append(actions, action{reason: reason, keys: []string{key(o)}})
		}
	}
	add(is.abort && !was.abort, "AbortRequested", StopKey)
	add(is.halt && !was.halt, "HaltRequested", StopKey)
	add(was.halt && !is.halt, "HaltLifted", ChangeKey)
	add(is.suspend && !was.suspend, "SuspendRequested", ChangeKey)
	add(was.suspend && !is.suspend, "Resumed", ChangeKey)
	var names, keys []string
	for _, name := range slices.Sorted(maps.Keys(is.approvals)) {
		if is.approvals[name] > was.approvals[name] {
			names, keys = append(names, name), append(keys, ApprovalKey(o, name))
		}
	}
	if names != nil {
		actions = append(actions, action{"Approved", strings.Join(names, ", "), keys})
	}
	return actions
}

// summary says what a new experiment or resize asks for, because the log outlives it.
func summary(o client.Object) (text string) {
	dryRun := false
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		text, dryRun = "policy "+o.Spec.Target.Policy, o.Spec.DryRun
	case *v1alpha1.InstanceResize:
		text, dryRun = "policy "+o.Spec.Target.Policy, o.Spec.DryRun
		if cpu := o.Spec.Resources.CPU; cpu != nil {
			text += ", cpu " + new(cpu.DeepCopy()).String() // String writes to its receiver, which is in the cache
		}
		if memory := o.Spec.Resources.Memory; memory != nil {
			text += ", memory " + new(memory.DeepCopy()).String()
		}
	}
	if dryRun {
		text += ", dry run"
	}
	return text
}

// project decodes the fields of an object that T has. The object came from JSON, so this cannot fail.
func project[T any](o client.Object) (part T) {
	data, _ := json.Marshal(o)
	_ = json.Unmarshal(data, &part)
	return part
}

func specOf(o client.Object) any { return project[struct{ Spec any }](o).Spec }

// changedFields returns the paths at which two JSON values differ. It omits the values, which can contain literals.
func changedFields(path string, was, is any) (paths []string) {
	if reflect.DeepEqual(was, is) {
		return nil
	}
	a, _ := was.(map[string]any)
	b, _ := is.(map[string]any)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		paths = append(paths, changedFields(path+"."+key, a[key], b[key])...)
	}
	if paths == nil {
		return []string{path}
	}
	return paths
}
