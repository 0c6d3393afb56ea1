package importer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxSteps is the limit of a ChaosWorkflow. It also bounds templates that are reused many times.
const maxSteps = 32

// step is a group of experiments and a pause that start together.
type step struct {
	name  string
	run   []*draft
	pause time.Duration
}

func (s step) length() time.Duration {
	length := s.pause
	for _, d := range s.run {
		length = max(length, d.duration)
	}
	return length
}

// workflow flattens the template tree of a Chaos Mesh Workflow into a sequence of steps.
type workflow struct {
	parent    *draft
	templates map[string]fields
	// converted holds the steps of each template. The value is nil while the template's children are read.
	converted map[string]*[]step
	steps     []step
}

func (d *draft) meshWorkflow(spec fields) {
	d.path = spec.path
	w := &workflow{parent: d, templates: map[string]fields{}, converted: map[string]*[]step{}}
	d.workflow = w
	var names []string
	for _, template := range spec.list("templates") {
		name := template.text("name")
		if _, duplicate := w.templates[name]; duplicate || name == "" {
			d.reject(template.at("name"), "each template must have a unique name")
			template.skip()
			continue
		}
		w.templates[name] = template
		names = append(names, name)
	}

	w.steps = w.convert(spec.at("entry"), spec.text("entry"))
	for _, name := range names {
		if _, used := w.converted[name]; !used {
			d.note(w.templates[name].path, "ignored: the workflow never runs template %q", name)
			w.templates[name].skip()
		}
	}

	d.note(spec.path, "after each experiment, the workflow waits about two minutes for its verdict, "+
		"and stops if the databases did not recover")
}

// convert returns the steps of the named template, which path refers to.
func (w *workflow) convert(path, name string) []step {
	d := w.parent
	template, defined := w.templates[name]
	known, seen := w.converted[name]
	switch {
	case !defined:
		d.reject(path, "there is no template named %q", name)
		return nil
	case seen && known == nil:
		d.reject(path, "template %q contains itself", name)
		return nil
	case seen:
		return *known
	}

	w.converted[name] = nil
	deadline := d.parseDuration(template.at("deadline"), template.text("deadline"))
	template.drop("ignored: it applies only to a StatusCheck", "abortWithStatusCheck")
	var steps []step
	switch kind := template.text("templateType"); kind {
	case "Serial", "Parallel":
		steps = w.children(template, name, kind, deadline)
	case "Suspend":
		if deadline == 0 {
			d.reject(template.at("deadline"), "a Suspend template requires a deadline, such as 30s")
		}
		steps = []step{{name: name, pause: deadline}}
	default:
		steps = []step{{name: name, run: []*draft{w.experiment(template, name, kind, deadline)}}}
	}

	w.converted[name] = &steps
	return steps
}

func (w *workflow) children(template fields, name, kind string, deadline time.Duration) []step {
	d := w.parent
	path := template.at("children")
	var steps []step
	together := step{name: name}
	for _, child := range template.texts("children") {
		part := w.convert(path, child)
		switch {
		case kind == "Serial":
			steps = append(steps, part...)
		case len(part) > 1:
			d.reject(path, "the sequence %q cannot run in parallel with other steps: move it to a Serial template", child)
		case len(part) == 1:
			together.run = append(together.run, part[0].run...)
			together.pause = max(together.pause, part[0].pause)
			steps = []step{together}
		}

		if len(steps) > maxSteps || len(together.run) > maxSteps {
			d.reject(path, "a ChaosWorkflow has at most %d steps: split the workflow", maxSteps)
			return nil
		}
	}

	var length time.Duration
	for _, s := range steps {
		length += s.length()
	}
	if deadline > 0 && length > deadline {
		d.reject(template.at("deadline"), "%v would interrupt steps that take %v, but Mooring runs each step in full: "+
			"shorten the steps or extend the deadline", deadline, length)
	} else if deadline > 0 {
		d.note(template.at("deadline"), "ignored: each step has its own duration")
	}
	return steps
}

// experiment reads a template that injects a fault.
func (w *workflow) experiment(template fields, name, kind string, deadline time.Duration) *draft {
	d := &draft{report: w.parent.report, options: w.parent.options, name: name, sourceNamespace: w.parent.sourceNamespace}
	d.deadline = deadline
	d.durationPath = template.at("deadline")
	if kind != "Schedule" {
		d.meshEmbedded(template, "templateType", kind)
		return d
	}

	schedule := template.object("schedule")
	text := schedule.text("schedule")
	// Any other schedule may not be due before the deadline, in which case the original injects nothing.
	if interval, err := time.ParseDuration(strings.TrimPrefix(text, "@every ")); err != nil || interval >= deadline {
		d.reject(schedule.at("schedule"), "%q must be an @every interval that is shorter than the template's deadline", text)
	}

	d.note(schedule.at("schedule"), "the experiment runs once instead of %s, because a step cannot repeat", text)
	schedule.drop("ignored: the experiment runs once", "concurrencyPolicy", "historyLimit", "startingDeadlineSeconds")
	d.meshEmbedded(schedule, "type", schedule.text("type"))
	return d
}

// workflowObjects returns a ChaosTemplate per fault, followed by the ChaosWorkflow or its ChaosSchedule.
func (d *draft) workflowObjects(names map[string]bool) []runtime.Object {
	var all []runtime.Object
	var spec v1alpha1.ChaosWorkflowSpec
	local := map[string]bool{}
	experiments := map[*draft][]string{}
	for _, s := range d.workflow.steps {
		var run []string
		for _, child := range s.run {
			if _, done := experiments[child]; !done {
				if len(experiments) > 0 && child.namespace != d.namespace {
					d.reject(child.path, "all steps must select pods in one namespace, but found %q and %q", d.namespace, child.namespace)
				}

				d.namespace = child.namespace
				experiments[child] = nil
				for _, x := range child.specs() {
					name := uniqueName(shortName(child.name), "experiments", local)
					template := d.template(x, d.objectMeta(d.name+"-"+name, names).Name)
					all = append(all, template)
					experiments[child] = append(experiments[child], name)
					addExperiment(&spec, name, template.Name, x)
				}
			}
			run = append(run, experiments[child]...)
		}
		spec.Steps = append(spec.Steps, workflowStep(s, run, local))
	}

	if len(d.reasons) == 0 && len(all) == 0 {
		d.reject(d.path, "the workflow injects no fault")
	}
	if len(d.reasons) > 0 {
		return nil
	}

	meta := d.objectMeta(d.name, names)
	if meta.Name != d.name {
		d.note("metadata.name", "the workflow is named %s", meta.Name)
	}
	if d.schedule == nil {
		return append(all, &v1alpha1.ChaosWorkflow{TypeMeta: typeOf("ChaosWorkflow"), ObjectMeta: meta, Spec: spec})
	}

	d.schedule.Workflow = &spec
	return append(all, &v1alpha1.ChaosSchedule{TypeMeta: typeOf("ChaosSchedule"), ObjectMeta: meta, Spec: *d.schedule})
}

func (d *draft) template(x v1alpha1.ChaosExperimentSpec, name string) *v1alpha1.ChaosTemplate {
	t := &v1alpha1.ChaosTemplate{TypeMeta: typeOf("ChaosTemplate")}
	t.Name = name
	t.Namespace = d.namespace
	kind, _ := faultspec.Of(&x.Fault)
	t.Spec.Guidance = v1alpha1.Guidance{
		Proves:    fmt.Sprintf("The database recovers from %s (imported from %s).", kind, d.source),
		Expect:    "The database recovers after the fault ends.",
		Emergency: []string{"Stop all experiments with `kubectl mooring chaos halt`."},
	}
	t.Spec.Experiment = v1alpha1.TemplateExperiment{
		Target: v1alpha1.TemplateTarget{Count: x.Target.Count}, Fault: x.Fault, Duration: x.Duration,
	}
	return t
}

// addExperiment adds an experiment to a workflow, and declares the permissions that its fault requires.
func addExperiment(spec *v1alpha1.ChaosWorkflowSpec, name, template string, x v1alpha1.ChaosExperimentSpec) {
	spec.Experiments = append(spec.Experiments, v1alpha1.WorkflowExperiment{
		Name: name, Template: template, Policy: x.Target.Policy, Selector: x.Target.Selector, Pods: x.Target.Pods,
	})
	var rights v1alpha1.WorkflowRights
	if spec.Rights != nil {
		rights = *spec.Rights
	}

	rights.DeletePods = rights.DeletePods || x.Fault.PodKill != nil
	if t := faultspec.Traffic(&x.Fault); t != nil && t.PeerNamespace != "" && !slices.Contains(rights.ListPodsIn, t.PeerNamespace) {
		rights.ListPodsIn = append(rights.ListPodsIn, t.PeerNamespace)
	}
	if rights.DeletePods || len(rights.ListPodsIn) > 0 {
		spec.Rights = &rights
	}
}

func workflowStep(s step, run []string, local map[string]bool) v1alpha1.WorkflowStep {
	name := func(base string) string { return uniqueName(shortName(base), "steps", local) }
	out := v1alpha1.WorkflowStep{Name: name(s.name)}
	switch pause := new(crdtypes.DurationOf(s.pause)); {
	case s.pause == 0:
		out.Run = run
	case len(run) == 0:
		out.Pause = pause
	default:
		out.Parallel = []v1alpha1.ParallelStep{{Name: name("faults"), Run: run}, {Name: name("pause"), Pause: pause}}
	}
	return out
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// shortName returns a valid step or experiment name that is short enough for a numeric suffix.
func shortName(name string) string {
	name = notInName.ReplaceAllString(strings.ToLower(name), "-")
	return strings.Trim(name[:min(len(name), 29)], "-")
}
