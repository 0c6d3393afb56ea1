package importer

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// defaultTimeout is the duration of a fault that acts once, if the file has none.
const defaultTimeout = 5 * time.Minute

// draft is one experiment during conversion.
type draft struct {
	*report
	options Options
	name    string
	// sourceNamespace is the namespace of the original resource, and namespace that of the selected pods.
	sourceNamespace, namespace string
	paused                     bool
	// several is true if the resource defines more than one experiment.
	several bool
	target  v1alpha1.ChaosTarget
	// deadline limits the duration of a workflow step.
	duration, deadline time.Duration
	// These are the field paths of the experiment, its duration and its target count, for use in
	// messages. countPath is set only if the count may exceed the default safety limit.
	path, durationPath, countPath string
	// faults become one experiment each.
	faults   []fault
	schedule *v1alpha1.ChaosScheduleSpec
	workflow *workflow
}

// fault is a fault kind from package chaos, with its parameters.
type fault struct {
	kind   string
	params map[string]string
}

// add appends a fault. Empty parameters keep their defaults.
func (d *draft) add(kind string, params map[string]string) {
	maps.DeleteFunc(params, func(_, value string) bool { return value == "" })
	if k, _ := chaos.Find(kind); d.options.AcceptDamage && k.MayDamage() != "" && !k.WholeNode() {
		params = maps.Collect(maps.All(params)) // it can be nil
		params["accept"] = "damage"
	}
	d.faults = append(d.faults, fault{kind, params})
}

// pauseAnnotation pauses an experiment in Chaos Mesh.
const pauseAnnotation = "experiment.chaos-mesh.org/pause"

// metadata reads the name, namespace and pause annotation. It ignores the fields that the API server
// sets.
func (d *draft) metadata(m fields) {
	d.name = cmp.Or(m.text("name"), strings.TrimSuffix(m.text("generateName"), "-"))
	d.sourceNamespace = m.text("namespace")
	for _, name := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "finalizers", "selfLink",
		"deletionTimestamp", "deletionGracePeriodSeconds"} {
		m.take(name)
	}
	a := m.object("annotations")
	a.take("kubectl.kubernetes.io/last-applied-configuration")
	d.paused = a.text(pauseAnnotation) == "true"
	a.drop("not copied", a.names()...)
	m.drop("not copied", "labels", "ownerReferences")
}

// inNamespace chooses the experiment's namespace from those in the selector.
func (d *draft) inNamespace(path string, all ...string) {
	slices.Sort(all)
	all = slices.Compact(all)
	want := d.options.Namespace
	switch {
	case len(all) == 0:
		d.namespace = cmp.Or(want, d.sourceNamespace)
	case want != "" && !slices.Contains(all, want):
		d.reject(path, "the file selects pods in namespace %s, but --namespace is %s", strings.Join(all, ", "), want)
	case want == "" && len(all) > 1:
		d.reject(path, "an experiment targets pods in one namespace: choose one of %s with --namespace", strings.Join(all, ", "))
	case len(all) > 1:
		d.note(path, "only the pods in namespace %s are targeted", want)
		d.namespace = want
	default:
		d.namespace = all[0]
	}
}

// setDuration sets the fault's duration. It stays 0 if neither the file nor the options specify one.
func (d *draft) setDuration(path, text string) {
	d.durationPath = cmp.Or(d.durationPath, path)
	d.duration = cmp.Or(d.parseDuration(path, text), d.deadline, d.options.Duration)
	if d.deadline > 0 {
		d.duration = min(d.duration, d.deadline)
	}
}

// parseDuration returns 0 for an empty text.
func (d *draft) parseDuration(path, text string) time.Duration {
	if text == "" {
		return 0
	}
	t, err := time.ParseDuration(text)
	if err != nil || t < time.Second {
		d.reject(path, "%q must be a duration of at least 1s, with a unit, such as 30s or 5m", text)
	}
	return max(t, time.Second)
}

// withSeconds adds the unit to a plain number of seconds.
func withSeconds(text string) string {
	if _, err := strconv.ParseUint(text, 10, 31); err == nil {
		return text + "s"
	}
	return text
}

// inContainer rejects any container other than the one that --container names.
func (d *draft) inContainer(path string, names []string) {
	for _, name := range names {
		if name != d.options.Container {
			d.reject(path, "Mooring affects only the database container: if that is %s, pass --container %s", name, name)
		}
	}
}

// count sets the number of targets. unit is "%" for a percentage, or empty.
func (d *draft) count(path, value, unit string) {
	n, err := strconv.ParseUint(value, 10, 31)
	most := uint64(1_000_000)
	if unit == "%" {
		most = 100
	}
	if err != nil || n < 1 || n > most {
		d.reject(path, "%q must be a whole number from 1 to %d", value, most)
		return
	}

	switch {
	case unit == "" && n > 1:
		d.note(path, "the experiment is rejected if fewer than %d instances match", n)
	case unit == "%" && n < 100:
		d.note(path, "%d%% is rounded down, to a minimum of one instance", n)
	}
	if unit == "" && n > 1 || unit == "%" && n >= 50 {
		d.countPath = path
	}

	c := intstr.Parse(strconv.FormatUint(n, 10) + unit)
	d.target.Count = &c
}
