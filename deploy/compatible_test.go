package deploy

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "write what users count on from now on into testdata/promised-crds.yaml")

const whatToDo = `

By testdata/promised-crds.yaml that was good before. Somebody who has such an object, in a file or in the cluster, could not apply it any more,
and an older controller that is gone back to could not write its status: Helm leaves the definitions as they are.
Let the field be what it was, and refuse where it is used what cannot be done; what is to mean something else becomes a new field.
Where no release has had it yet, or where the break is meant and CHANGELOG.md tells users what to do:
go test ./deploy -run TestCRDsAreCompatibleWithReleases -update`

func TestCRDsAreCompatibleWithReleases(t *testing.T) {
	const file = "testdata/promised-crds.yaml"
	if *update {
		var all [][]byte
		for _, o := range kustomize(t, "crds") {
			b, err := yaml.Marshal(undescribed(map[string]any(o)))
			require.NoError(t, err)
			all = append(all, b)
		}
		require.NoError(t, os.WriteFile(file, bytes.Join(all, []byte("---\n")), 0o644))
	}

	b, err := os.ReadFile(file)
	require.NoError(t, err)
	now := map[string]*apiextensionsv1.CustomResourceDefinition{}
	for _, o := range kustomize(t, "crds") {
		now[o.name()] = typed(t, o).(*apiextensionsv1.CustomResourceDefinition)
	}

	var worse complaints
	for _, o := range split(t, b) {
		worse.definition(typed(t, o).(*apiextensionsv1.CustomResourceDefinition), now[o.name()])
	}
	if len(worse) > 0 {
		t.Fatal("custom resources take less than they did:\n" + strings.Join(worse, "\n") + whatToDo)
	}
}

// undescribed is a definition without its descriptions, which promise nothing.
func undescribed(o any) any {
	switch o := o.(type) {
	case map[string]any:
		if _, ok := o["description"].(string); ok {
			delete(o, "description")
		}
		for _, v := range o {
			undescribed(v)
		}
	case []any:
		for _, v := range o {
			undescribed(v)
		}
	}
	return o
}

// complaints are what was good by a definition and is not by the next one.
type complaints []string

func (c *complaints) say(path, format string, a ...any) {
	*c = append(*c, path+" "+fmt.Sprintf(format, a...))
}

func (c *complaints) definition(old, now *apiextensionsv1.CustomResourceDefinition) {
	kind := old.Spec.Names.Kind
	if now == nil {
		c.say(kind, "is gone")
		return
	}
	if now.Spec.Scope != old.Spec.Scope {
		c.say(kind, "is %s, and was %s", now.Spec.Scope, old.Spec.Scope)
	}

	for _, name := range old.Spec.Names.ShortNames {
		if !slices.Contains(now.Spec.Names.ShortNames, name) {
			c.say(kind, "is not called %s any more", name)
		}
	}

	for _, v := range old.Spec.Versions {
		i := slices.IndexFunc(now.Spec.Versions,
			func(n apiextensionsv1.CustomResourceDefinitionVersion) bool { return n.Name == v.Name && n.Served })
		if i < 0 {
			c.say(kind, "is not served as %s any more", v.Name)
			continue
		}
		c.schema(kind, v.Schema.OpenAPIV3Schema, now.Spec.Versions[i].Schema.OpenAPIV3Schema)
	}
}

func (c *complaints) schema(path string, old, now *apiextensionsv1.JSONSchemaProps) {
	if now == nil {
		c.say(path, "is gone")
		return
	}
	if now.Type != old.Type || now.XIntOrString != old.XIntOrString {
		c.say(path, "has another type")
		return
	}

	c.values(path, old, now)
	c.bounds(path, old, now)
	for _, name := range now.Required {
		if !slices.Contains(old.Required, name) && now.Properties[name].Default == nil {
			c.say(path+"."+name, "has to be given")
		}
	}

	for _, name := range slices.Sorted(maps.Keys(old.Properties)) {
		was := old.Properties[name]
		var is *apiextensionsv1.JSONSchemaProps
		if p, ok := now.Properties[name]; ok {
			is = &p
		}
		c.schema(path+"."+name, &was, is)
	}
	if old.Items != nil && now.Items != nil { // a list has them, by what the API server takes
		c.schema(path+"[]", old.Items.Schema, now.Items.Schema)
	}

	if old.AdditionalProperties != nil {
		var is *apiextensionsv1.JSONSchemaProps
		if now.AdditionalProperties != nil {
			is = now.AdditionalProperties.Schema
		}
		c.schema(path+"[]", old.AdditionalProperties.Schema, is)
	}
}

// values compares what a field's value may be.
func (c *complaints) values(path string, old, now *apiextensionsv1.JSONSchemaProps) {
	for _, v := range old.Enum {
		if len(now.Enum) > 0 && !slices.ContainsFunc(now.Enum, func(n apiextensionsv1.JSON) bool { return bytes.Equal(n.Raw, v.Raw) }) {
			c.say(path, "cannot be %s any more", v.Raw)
		}
	}
	if len(old.Enum) == 0 && len(now.Enum) > 0 {
		c.say(path, "has to be one of a few values")
	}
	if now.Pattern != "" && now.Pattern != old.Pattern {
		c.say(path, "has to match %s", now.Pattern)
	}

	if now.Format != "" && now.Format != old.Format {
		c.say(path, "has to be a %s", now.Format)
	}
	if old.Nullable && !now.Nullable {
		c.say(path, "cannot be null any more")
	}

	for _, r := range now.XValidations {
		known := slices.ContainsFunc(old.XValidations, func(o apiextensionsv1.ValidationRule) bool { return o.Rule == r.Rule })
		if !known && !grown(old, now) {
			c.say(path, "has a new rule: %s", r.Rule)
		}
	}
	if now.XListType != nil && (old.XListType == nil || *now.XListType != *old.XListType) {
		c.say(path, "is a list of type %s now", *now.XListType)
	}

	if !slices.Equal(now.XListMapKeys, old.XListMapKeys) {
		c.say(path, "has other keys: %v", now.XListMapKeys)
	}
}

// grown says that a field has parts that it had not: a new rule is most likely about them.
func grown(old, now *apiextensionsv1.JSONSchemaProps) bool {
	for name, is := range now.Properties {
		if was, ok := old.Properties[name]; !ok || grown(&was, &is) {
			return true
		}
	}
	return old.Items != nil && now.Items != nil && grown(old.Items.Schema, now.Items.Schema)
}

// bounds compares how large a field's value may be.
func (c *complaints) bounds(path string, old, now *apiextensionsv1.JSONSchemaProps) {
	upper(c, path, "maxLength", old.MaxLength, now.MaxLength)
	upper(c, path, "maxItems", old.MaxItems, now.MaxItems)
	upper(c, path, "maxProperties", old.MaxProperties, now.MaxProperties)
	upper(c, path, "maximum", old.Maximum, now.Maximum)
	lower(c, path, "minLength", old.MinLength, now.MinLength)
	lower(c, path, "minItems", old.MinItems, now.MinItems)
	lower(c, path, "minProperties", old.MinProperties, now.MinProperties)
	lower(c, path, "minimum", old.Minimum, now.Minimum)
}

func upper[T cmp.Ordered](c *complaints, path, name string, old, now *T) {
	if now != nil && (old == nil || *now < *old) {
		c.say(path, "has a lower %s: %v", name, *now)
	}
}

func lower[T cmp.Ordered](c *complaints, path, name string, old, now *T) {
	if now != nil && (old == nil || *now > *old) {
		c.say(path, "has a higher %s: %v", name, *now)
	}
}

func TestCRDBreaksAreDetected(t *testing.T) {
	const before = `{type: object, required: [name], properties: {
		name: {type: string, maxLength: 63, enum: [a, b]}, size: {x-kubernetes-int-or-string: true}, share: {type: integer, minimum: 1, maximum: 100},
		pods: {type: array, maxItems: 8, items: {type: string}}, set: {type: object, additionalProperties: {type: string}}}}`
	for name, tt := range map[string]struct{ old, now, want string }{
		"nothing":                       {"", "", ""},
		"a field is new":                {"name: {", "more: {type: string, pattern: ^a$}, name: {", ""},
		"a field has more room":         {"maxItems: 8", "maxItems: 9", ""},
		"a limit is gone":               {"minimum: 1, ", "", ""},
		"a value is new":                {"[a, b]", "[a, b, c]", ""},
		"a field is gone":               {"share: {type: integer, minimum: 1, maximum: 100},", "", "X.share is gone"},
		"a field has another type":      {"x-kubernetes-int-or-string: true", "type: string", "X.size has another type"},
		"a field has another name":      {"pods: {", "instances: {", "X.pods is gone"},
		"a value is gone":               {"[a, b]", "[a]", `X.name cannot be "b" any more`},
		"a field has less room":         {"maxItems: 8", "maxItems: 7", "X.pods has a lower maxItems: 7"},
		"a field is limited from below": {"minimum: 1", "minimum: 2", "X.share has a higher minimum: 2"},
		"a text has a pattern":          {"items: {type: string}", "items: {type: string, pattern: ^a$}", "X.pods[] has to match ^a$"},
		"values of a map have a limit": {
			"additionalProperties: {type: string}", "additionalProperties: {type: string, maxLength: 3}",
			"X.set[] has a lower maxLength: 3",
		},
		"a field has to be given": {"[name]", "[name, share]", "X.share has to be given"},
		"a rule is new": {
			"required", `x-kubernetes-validations: [{rule: "self.share > 5"}], required`, "X has a new rule: self.share > 5",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var old, now apiextensionsv1.JSONSchemaProps
			require.NoError(t, yaml.UnmarshalStrict([]byte(before), &old))
			require.NoError(t, yaml.UnmarshalStrict([]byte(strings.Replace(before, tt.old, tt.now, 1)), &now))
			var got complaints
			got.schema("X", &old, &now)
			require.Equal(t, tt.want, strings.Join(got, "\n"))
		})
	}
}
