package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/templates"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// explainFile validates and describes every resource in a file.
func explainFile(ctx context.Context, c *plugin.Client, fs *pflag.FlagSet, f options) ([]Explanation, error) {
	documents, err := plugin.ReadDocuments(f.file)
	if err != nil {
		return nil, err
	}
	if d := documents[0]; !slices.ContainsFunc(documents, (*manifest.Document).IsMooring) {
		return nil, plugin.Invalidf("%s: %s of %s is not a Mooring resource%s", d.Position(""), d, d.APIVersion, plugin.ImportHint(d))
	}
	objects := make([]runtime.Object, len(documents))
	var templates []*v1alpha1.ChaosTemplate
	var errs []error
	for i, d := range documents {
		if !d.IsMooring() {
			continue
		}

		objects[i], err = d.Decode()
		if err != nil {
			errs = append(errs, err)
		} else if t, ok := objects[i].(*v1alpha1.ChaosTemplate); ok {
			templates = append(templates, t)
		} else if err := plugin.OnlyFlags(fs, "file"); err != nil {
			return nil, err
		}
	}
	if len(errs) > 0 {
		return nil, plugin.Invalidf("%w", errors.Join(errs...))
	}
	stories := make([]Explanation, len(documents))
	for i, d := range documents {
		stories[i], err = explainDocument(ctx, c, d, objects[i], templates, f)
		if failure := (*plugin.Failure)(nil); errors.As(err, &failure) {
			return nil, err
		} else if err != nil {
			return nil, plugin.Invalidf("%s: %w", d.Position(""), err)
		}
		if objects[i] != nil {
			for _, warning := range d.Warnings() {
				fmt.Fprintln(c.ErrOut, screen.OneLine("Warning: kubectl apply rejects "+warning))
			}
		}
	}
	return stories, nil
}

// explainDocument describes one document. object is nil if the document is not a Mooring resource.
func explainDocument(
	ctx context.Context, c *plugin.Client, d *manifest.Document, object runtime.Object, templates []*v1alpha1.ChaosTemplate, f options,
) (Explanation, error) {
	s := Explanation{Name: d.Title()}
	switch o := object.(type) {
	case *v1alpha1.ChaosExperiment:
		return explainExperiment(s.Name, &o.Spec)
	case *v1alpha1.ChaosTemplate:
		return explainTemplate(o, f)
	case *v1alpha1.ChaosSchedule:
		return explainSchedule(ctx, c, o, templates)
	case *v1alpha1.ChaosWorkflow:
		return explainWorkflow(ctx, c, s.Name, o, templates)
	case nil:
		s.addf("Not checked: %s of %s is not a Mooring resource%s", d.Kind, d.APIVersion, plugin.ImportHint(d))
	default:
		s.addf("Validation: passed the schema and rules of the CRD; not checked against a cluster")
	}
	return s, nil
}

// workflowTemplate prefers a template in the workflow's file, which replaces the cluster's when it is applied.
func workflowTemplate(
	ctx context.Context, c *plugin.Client, w *v1alpha1.ChaosWorkflow, name string, inFile []*v1alpha1.ChaosTemplate,
) (*v1alpha1.ChaosTemplate, error) {
	for _, t := range slices.Backward(inFile) {
		if t.Name != name {
			continue
		}
		own := cmp.Or(t.Namespace, c.Namespace)
		workflow := cmp.Or(w.Namespace, c.Namespace)
		if own == workflow {
			return t, nil
		}
		if own == "" || workflow == "" {
			return nil, fmt.Errorf("only one of the workflow and its template %q has a namespace: pass --namespace", name)
		}
	}

	s, err := c.Open()
	if err != nil {
		return nil, err
	}

	placed := w.DeepCopy()
	if err := c.SetNamespace(s, placed); err != nil {
		return nil, err
	}
	return templates.GetInstalled(ctx, c, s.In(placed.Namespace), name)
}
