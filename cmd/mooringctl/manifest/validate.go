package manifest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // Workstations without a zone database must accept the same schedules as the controller.

	"github.com/robfig/cron/v3"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/mooring-dev/mooring/controller/api/crds"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// resources returns an empty object of each Mooring kind.
func resources() map[string]runtime.Object {
	return map[string]runtime.Object{
		"ChaosExperiment": &v1alpha1.ChaosExperiment{}, "ChaosSchedule": &v1alpha1.ChaosSchedule{},
		"ChaosTemplate": &v1alpha1.ChaosTemplate{}, "ChaosWorkflow": &v1alpha1.ChaosWorkflow{},
		"DatabasePolicy": &v1alpha1.DatabasePolicy{}, "InstanceResize": &v1alpha1.InstanceResize{},
		"MooringConfig": &v1alpha1.MooringConfig{}, "NodePool": &v1alpha1.NodePool{},
	}
}

// IsMooring reports whether the document is meant to be a Mooring resource, even if its kind or API version is
// misspelled. Other projects also define kinds such as NodePool, so the kind alone does not decide.
func (d *Document) IsMooring() bool {
	group, _, qualified := strings.Cut(d.APIVersion, "/")
	return strings.HasPrefix(strings.ToLower(group), "mooring") ||
		resources()[d.Kind] != nil && (!qualified || closest(group, []string{v1alpha1.GroupName}) != "")
}

// Decode validates a Mooring resource as the API server does on creation, and returns it as a pointer to its
// v1alpha1 type. The result has no status and no defaults. The error has one line per problem.
// Decode also accepts the spellings that Warnings reports.
func (d *Document) Decode() (runtime.Object, error) {
	object, problems, err := d.validate()
	if err != nil || len(problems) == 0 {
		return object, err
	}

	omitted := len(problems) > maxProblems
	problems = problems[:min(len(problems), maxProblems)]
	slices.SortStableFunc(problems, func(a, b problem) int {
		_, lineA := locate(d.root, a.field)
		_, lineB := locate(d.root, b.field)
		return cmp.Or(cmp.Compare(lineA, lineB), cmp.Compare(a.field, b.field))
	})
	var lines []string
	for _, p := range slices.Compact(problems) {
		lines = append(lines, d.Position(p.field)+": "+p.String())
	}

	if omitted {
		lines = append(lines, d.Position("")+": further errors are not shown")
	}
	return nil, errors.New(strings.Join(lines, "\n"))
}

// Validate applies the checks of Decode to a generated resource. Its errors have no positions.
func Validate(object runtime.Object) error {
	text, err := json.Marshal(object)
	if err != nil {
		return err
	}

	documents, err := Parse("generated resource", text)
	if err != nil {
		return err
	}

	_, problems, err := documents[0].validate()
	for _, p := range problems {
		err = errors.Join(err, errors.New(p.String()))
	}
	return err
}

func (p problem) String() string { return strings.TrimPrefix(p.field+": "+p.message, ": ") }

func (d *Document) validate() (runtime.Object, []problem, error) {
	if version := v1alpha1.GroupVersion().String(); d.APIVersion != version {
		return nil, []problem{{"apiVersion", quote(d.APIVersion) + " must be " + version}}, nil
	}

	typed := resources()[d.Kind]
	if typed == nil {
		kinds := slices.Sorted(maps.Keys(resources()))
		return nil, []problem{{"kind", notOneOf(d.Kind, kinds)}}, nil
	}

	definition, err := crds.Load(d.Kind)
	if err != nil {
		return nil, nil, err
	}

	object := runtime.DeepCopyJSON(d.Object)
	delete(object, "status")
	if slices.Contains(lenientKinds, d.Kind) {
		d.normalize("", object, definition.Schema)
	}
	if problems := checkShape("", object, definition.Schema); len(problems) > 0 {
		return nil, problems, nil
	}

	defaulting.PruneNonNullableNullsWithoutDefaults(object, definition.Schema)
	// Defaults are left to the cluster, whose CRDs can be of another version.
	text, err := json.Marshal(object)
	if err != nil {
		return nil, nil, err
	}

	defaulting.Default(object, definition.Schema)
	var problems []problem
	errs := checkMetadata(&unstructured.Unstructured{Object: object})
	for _, err := range append(errs, definition.Validate(object, nil)...) {
		problems = append(problems, d.describe(err))
		if len(problems) > maxProblems {
			break
		}
	}

	if len(problems) > 0 {
		return nil, problems, nil
	}
	if err := json.Unmarshal(text, typed); err != nil {
		return nil, []problem{{"", err.Error()}}, nil
	}
	if schedule, ok := typed.(*v1alpha1.ChaosSchedule); ok {
		problems = checkSchedule(&schedule.Spec)
	}
	return typed, problems, nil
}

// checkMetadata also generates the name if necessary, because rules refer to it.
func checkMetadata(object *unstructured.Unstructured) field.ErrorList {
	path := field.NewPath("metadata")
	nameField := path.Child("name")
	if object.GetName() == "" {
		if object.GetGenerateName() == "" {
			return field.ErrorList{field.Required(nameField, "")}
		}
		nameField = path.Child("generateName")
		object.SetName(object.GetGenerateName() + "xxxxx")
	}

	var errs field.ErrorList
	for _, message := range apivalidation.NameIsDNSSubdomain(object.GetName(), false) {
		errs = append(errs, field.Invalid(nameField, object.GetName(), message))
	}
	if namespace := object.GetNamespace(); namespace != "" {
		for _, message := range apivalidation.ValidateNamespaceName(namespace, false) {
			errs = append(errs, field.Invalid(path.Child("namespace"), namespace, message))
		}
	}

	errs = append(errs, metav1validation.ValidateLabels(object.GetLabels(), path.Child("labels"))...)
	return append(errs, apivalidation.ValidateAnnotations(object.GetAnnotations(), path.Child("annotations"))...)
}

// checkSchedule finds what the CRD accepts but the controller cannot run.
func checkSchedule(s *v1alpha1.ChaosScheduleSpec) []problem {
	var problems []problem
	if _, err := cron.ParseStandard(s.Schedule); err != nil {
		problems = append(problems, problem{"spec.schedule", fmt.Sprintf("%q is not a valid cron expression: %v", s.Schedule, err)})
	}
	if _, err := time.LoadLocation(s.TimeZone); err != nil {
		problems = append(problems, problem{"spec.timeZone", quote(s.TimeZone) + " must be an IANA time zone, such as Europe/Berlin"})
	}
	return problems
}
