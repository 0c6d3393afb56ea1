package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

// statusSchemas are what the definitions in deploy/crds want of a status, by Go type.
var statusSchemas = sync.OnceValues(func() (map[string]validation.SchemaValidator, error) {
	paths, err := filepath.Glob("../../../deploy/crds/mooring.dev_*.yaml")
	all := map[string]validation.SchemaValidator{}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var crd apiextensionsv1.CustomResourceDefinition
		if err := yaml.Unmarshal(b, &crd); err != nil {
			return nil, err
		}
		var status apiextensions.JSONSchemaProps
		v1 := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"]
		if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(&v1, &status, nil); err != nil {
			return nil, err
		}

		all["*v1alpha1."+crd.Spec.Names.Kind], _, err = validation.NewSchemaValidator(&status)
		if err != nil {
			return nil, err
		}
	}
	return all, err
})

// statusTaken returns what the API server would have against an object's status.
func statusTaken(o client.Object) error {
	all, err := statusSchemas()
	judge := all[fmt.Sprintf("%T", o)]
	if err != nil || judge == nil {
		return err
	}

	b, err := json.Marshal(o)
	if err != nil {
		return err
	}

	var is struct{ Status map[string]any }
	if err := json.Unmarshal(b, &is); err != nil {
		return err
	}

	var errs []error
	for _, e := range validation.ValidateCustomResource(nil, is.Status, judge) {
		if e.BadValue != "null" { // a list that a test has left out
			errs = append(errs, e)
		}
	}
	return errors.Join(errs...)
}
