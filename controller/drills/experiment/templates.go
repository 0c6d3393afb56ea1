package experiment

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/crds"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/deploy"
)

// maxTemplateChecks limits the dry runs that one query has in progress, which mostly go to the same agents.
const maxTemplateChecks = 4

// CheckTemplates answers a query of type Templates, with the checks that a dry run of each template would have.
func (pl *Planner) CheckTemplates(ctx context.Context, namespace string, spec query.TemplatesRequest) ([]query.TemplateCheck, error) {
	_, _, no, err := pl.inventory.AcceptedPolicy(ctx, namespace, spec.Policy)
	if err != nil {
		return nil, err
	}
	if no != nil {
		return nil, errors.New(no.Message)
	}

	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()
	checks := make([]query.TemplateCheck, len(spec.Templates))
	kube.ParallelizeUpTo(maxTemplateChecks, len(checks), func(i int) {
		name := spec.Templates[i]
		runnable, reason := pl.checkTemplate(ctx, types.NamespacedName{Namespace: namespace, Name: name}, spec.Policy)
		checks[i] = query.TemplateCheck{Name: name, Runnable: runnable, Reason: kube.Clip(reason)}
	})
	return checks, nil
}

func (pl *Planner) checkTemplate(ctx context.Context, name types.NamespacedName, policy string) (query.Readiness, string) {
	t := &v1alpha1.ChaosTemplate{}
	err := pl.kube.Live.Get(ctx, name, t)
	if apierrors.IsNotFound(err) {
		t, err = builtinTemplate(name.Name)
	}
	if err != nil {
		return query.NotChecked, err.Error()
	}

	e := &v1alpha1.ChaosExperiment{Spec: t.Experiment(policy)}
	e.Namespace = name.Namespace
	e.Name = "template-check"
	e.UID = "template-check"
	e.Spec.DryRun = true

	no, err := pl.Validate(ctx, e)
	switch {
	case err != nil:
		return query.NotChecked, err.Error()
	case no == nil:
		return query.Runnable, ""
	case no.Transient || no.Busy || no.Reason == lifecycle.ReasonNotSteady:
		return query.NotNow, no.Message
	case len(t.Spec.Ask) > 0 && (no.Reason == "AgentRefused" || no.Reason == "InvalidFault"):
		return query.NotChecked, "with its example parameters, " + no.Message
	}
	return query.NotRunnable, no.Message
}

// builtinTemplate returns a template of the library, with the defaults that the API server would add.
func builtinTemplate(name string) (*v1alpha1.ChaosTemplate, error) {
	text, err := fs.ReadFile(deploy.Manifests(), "scenarios/"+name+".yaml")
	if err != nil {
		return nil, fmt.Errorf("the controller has no template %q", name)
	}
	var object map[string]any
	if err := yaml.Unmarshal(text, &object); err != nil {
		return nil, err
	}

	definition, err := crds.Load("ChaosTemplate")
	if err != nil {
		return nil, err
	}
	defaulting.Default(object, definition.Schema)

	t := &v1alpha1.ChaosTemplate{}
	return t, runtime.DefaultUnstructuredConverter.FromUnstructured(object, t)
}
