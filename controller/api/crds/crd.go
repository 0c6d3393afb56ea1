// Package crds validates Mooring resources against the embedded CRDs with the API server's own validators. The CLI uses
// it without a cluster, and the controller uses it where the API server does not evaluate CEL rules.
package crds

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/deploy"
)

// Definition is a compiled CRD without its status.
type Definition struct {
	Schema  *schema.Structural
	openAPI validation.SchemaValidator
	rules   *cel.Validator
}

// definitions caches a func() (*Definition, error) per kind, because compiling the CEL rules is slow.
var definitions sync.Map

// Load returns the definition of a Mooring kind.
func Load(kind string) (*Definition, error) {
	load, _ := definitions.LoadOrStore(kind, sync.OnceValues(func() (*Definition, error) { return compile(kind) }))
	d, err := load.(func() (*Definition, error))()
	if err != nil {
		return nil, fmt.Errorf("load the CRD of %s: %w", kind, err)
	}
	return d, nil
}

func compile(kind string) (*Definition, error) {
	resource, _ := meta.UnsafeGuessKindToResource(v1alpha1.GroupVersion().WithKind(kind))
	text, err := fs.ReadFile(deploy.Manifests(), "crds/"+resource.Group+"_"+resource.Resource+".yaml")
	if err != nil {
		return nil, err
	}

	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.Unmarshal(text, &crd); err != nil {
		return nil, err
	}

	external := crd.Spec.Versions[0].Schema.OpenAPIV3Schema
	delete(external.Properties, "status")
	var props apiextensions.JSONSchemaProps
	err = apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(external, &props, nil)
	if err != nil {
		return nil, err
	}

	structural, err := schema.NewStructural(&props)
	if err != nil {
		return nil, err
	}

	openAPI, _, err := validation.NewSchemaValidator(&props)
	if err != nil {
		return nil, err
	}
	return &Definition{structural, openAPI, cel.NewValidator(structural, true, celconfig.PerCallLimit)}, nil
}

// Validate checks a defaulted object without a status. If old is not nil, it also checks the transition rules.
func (d *Definition) Validate(object, old map[string]any) field.ErrorList {
	errs := validation.ValidateCustomResource(nil, object, d.openAPI)
	errs = append(errs, listtype.ValidateListSetsAndMaps(nil, d.Schema, object)...)
	var previous any // the validator tests for an untyped nil
	if old != nil {
		previous = old
	}

	ruleErrs, _ := d.rules.Validate(context.Background(), nil, d.Schema, object, previous, celconfig.RuntimeCELCostBudget)
	if len(errs) > 0 {
		// Rules assume that required fields exist. The missing field is already reported.
		ruleErrs = slices.DeleteFunc(ruleErrs, func(err *field.Error) bool {
			return strings.Contains(err.Detail, "no such key")
		})
	}
	return append(errs, ruleErrs...)
}
