package importer

import (
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// objects returns the draft's validated resources, or nil if it is rejected. names holds the names in use.
func (d *draft) objects(names map[string]bool) []runtime.Object {
	d.rejectUnknown()
	var all []runtime.Object
	if d.workflow != nil {
		all = d.workflowObjects(names)
	} else {
		all = d.experimentObjects(names)
	}

	for _, object := range all {
		if err := manifest.Validate(object); err != nil {
			d.reject("", "the converted %s is invalid: %s", object.GetObjectKind().GroupVersionKind().Kind, oneLine(err))
		}
	}
	if len(d.reasons) > 0 {
		return nil
	}
	return all
}

func (d *draft) experimentObjects(names map[string]bool) []runtime.Object {
	var all []runtime.Object
	specs := d.specs()
	for i, spec := range specs {
		name := d.name
		if len(specs) > 1 || d.several {
			name += "-" + d.faults[i].kind
		}

		meta := d.objectMeta(name, names)
		if meta.Name != d.name {
			d.note("metadata.name", "the %s experiment is named %s", d.faults[i].kind, meta.Name)
		}
		if d.schedule == nil {
			all = append(all, &v1alpha1.ChaosExperiment{TypeMeta: typeOf("ChaosExperiment"), ObjectMeta: meta, Spec: spec})
			continue
		}

		s := d.schedule.DeepCopy()
		s.Experiment = &spec
		all = append(all, &v1alpha1.ChaosSchedule{TypeMeta: typeOf("ChaosSchedule"), ObjectMeta: meta, Spec: *s})
	}
	return all
}

func typeOf(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion().String(), Kind: kind}
}

func (d *draft) objectMeta(name string, names map[string]bool) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: uniqueName(name, d.namespace, names), Namespace: d.namespace}
}

// uniqueName reserves a name within a scope, and appends a number if it is taken.
func uniqueName(name, scope string, names map[string]bool) string {
	out := name
	for n := 2; names[scope+"/"+out]; n++ {
		out = fmt.Sprintf("%s-%d", name, n)
	}
	names[scope+"/"+out] = true
	return out
}

// specs returns one experiment per fault, or nil if the draft is rejected.
func (d *draft) specs() []v1alpha1.ChaosExperimentSpec {
	d.target.Policy = d.options.Policy
	slices.Sort(d.target.Pods)
	d.target.Pods = slices.Compact(d.target.Pods)
	if _, err := metav1.LabelSelectorAsSelector(d.target.Selector); err != nil {
		d.reject(d.path, "invalid selector: %s", oneLine(err))
	}

	var specs []v1alpha1.ChaosExperimentSpec
	for _, f := range d.faults {
		specs = append(specs, d.spec(f))
	}
	if len(d.reasons) > 0 {
		return nil
	}
	if d.countPath != "" && len(d.target.Pods) != 1 {
		d.note(d.countPath, "by default, Mooring rejects a fault on half or more of a database cluster: "+
			"set chaos.maxAffected in the DatabasePolicy to allow %s", d.target.Count)
	}
	return specs
}

func (d *draft) spec(f fault) v1alpha1.ChaosExperimentSpec {
	s := v1alpha1.ChaosExperimentSpec{Target: *d.target.DeepCopy(), Duration: metav1.Duration{Duration: d.duration}}
	k, err := chaos.Find(f.kind)
	if err != nil {
		d.reject(d.path, "%s", err)
		return s
	}

	switch {
	case d.duration == 0 && k.Lasts():
		d.reject(d.durationPath, "a duration is required: add one, or pass --duration, such as --duration 60s")
	case d.duration == 0:
		s.Duration.Duration = min(defaultTimeout, k.MaxDuration)
		d.note(d.durationPath, "not specified, so the timeout of %s is %v; pass --duration to change it", k.Name, s.Duration.Duration)
	case d.duration > k.MaxDuration:
		d.note(d.durationPath, "shortened from %v to %v, the maximum for %s", d.duration, k.MaxDuration, k.Name)
		s.Duration.Duration = k.MaxDuration
	}

	if len(d.reasons) > 0 {
		// Parameters may be missing for a reason that is already reported.
		return s
	}

	params := maps.Clone(f.params)
	// The controller resolves these to addresses, so package chaos does not know them.
	delete(params, "peer-pods")
	delete(params, "peer-namespace")
	err = chaos.Validate(chaos.Spec{UID: "new", Instance: "any", Kind: f.kind, Params: params, Duration: s.Duration.Duration})
	if err == nil {
		var set []string
		for _, name := range slices.Sorted(maps.Keys(f.params)) {
			set = append(set, name+"="+f.params[name])
		}
		s.Fault, err = d.options.Fault(f.kind, set)
	}

	if err != nil {
		d.reject(d.path, "%s", oneLine(err))
	}
	if prerequisite := k.Prerequisite(); prerequisite != "" {
		d.note(d.path, "a default installation cannot run %s: it requires %s", k.Name, prerequisite)
	}
	return s
}
