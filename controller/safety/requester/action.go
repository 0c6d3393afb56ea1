package requester

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// An action is one effect of a request.
type action struct {
	// reason is the reason of the event, and the action in the log.
	reason, detail string
	// key identifies the action to Registry.user.
	key string
}

const (
	reasonCreated  = "Created"
	reasonChanged  = "Changed"
	reasonDeleted  = "Deleted"
	reasonApproved = "Approved"
)

// controlFields are the fields whose changes are actions of their own.
var controlFields = []string{"spec.abort", "spec.chaos.halt", "spec.suspend", "spec.approved", "spec.reapproved"}

// actionsOf compares two versions of an object. was is nil for a creation, and is is nil for a deletion.
func actionsOf(was, is client.Object) []action {
	switch {
	case was == nil:
		return append([]action{{reasonCreated, summary(is), keyCreated}}, controlActions(&record{}, recordOf(is))...)
	case was.GetDeletionTimestamp() != nil:
		return nil
	case is == nil || is.GetDeletionTimestamp() != nil:
		deleted := action{reason: reasonDeleted, key: keyDeleted}
		if recordOf(was).Spec.Chaos.Halt {
			deleted.detail = "this turns the kill switch off"
		}
		return []action{deleted}
	}

	before := recordOf(was)
	now := recordOf(is)
	actions := controlActions(before, now)
	fields := changedFields("spec", specOf(was), specOf(is))
	if len(actions) > 0 {
		fields = slices.DeleteFunc(fields, func(f string) bool { return slices.Contains(controlFields, f) })
	}
	if len(fields) > 0 || len(actions) == 0 {
		actions = append(actions, action{reasonChanged, strings.Join(fields, ", "), soleChange(before, now)})
	}
	return actions
}

// soleChange returns the key of the request between two versions, or "" if there were several.
func soleChange(was, is *record) string {
	if is.Metadata.Generation > was.Metadata.Generation+1 {
		return ""
	}
	return is.changeKey()
}

func controlActions(was, is *record) (actions []action) {
	add := func(happened bool, reason, key string) {
		if happened {
			actions = append(actions, action{reason: reason, key: key})
		}
	}
	add(is.Spec.Abort && !was.Spec.Abort, "AbortRequested", keyAborted)
	add(is.Spec.Chaos.Halt && !was.Spec.Chaos.Halt, "HaltRequested", is.haltKey())
	add(was.Spec.Chaos.Halt && !is.Spec.Chaos.Halt, "HaltLifted", soleChange(was, is))
	add(is.Spec.Suspend && !was.Spec.Suspend, "SuspendRequested", soleChange(was, is))
	add(was.Spec.Suspend && !is.Spec.Suspend, "Resumed", soleChange(was, is))
	users := is.Metadata.Annotations
	for _, name := range slices.Sorted(slices.Values(is.Spec.Approved)) {
		if is.approvals(name) <= was.approvals(name) {
			continue
		}
		key, _ := is.storedApproval(name)
		sameUser := func(a action) bool { return a.reason == reasonApproved && users[a.key] == users[key] }
		if i := slices.IndexFunc(actions, sameUser); i >= 0 {
			actions[i].detail += ", " + name
		} else {
			actions = append(actions, action{reasonApproved, name, key})
		}
	}
	return actions
}

// summary says what a new experiment or resize asks for, because the log outlives it.
func summary(o client.Object) (text string) {
	dryRun := false
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		text = "policy " + o.Spec.Target.Policy
		dryRun = o.Spec.DryRun
	case *v1alpha1.InstanceResize:
		text = "policy " + o.Spec.Target.Policy
		dryRun = o.Spec.DryRun
		if o.Spec.NUMA != nil {
			text += ", " + query.DescribePin(o.Spec.NUMA)
		}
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
