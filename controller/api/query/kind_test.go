package query

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestEveryTypeOfTheCRDIsInTheTable(t *testing.T) {
	source, err := os.ReadFile("../v1alpha1/diagnosticquery.go")
	require.NoError(t, err)

	var types []v1alpha1.QueryType
	for name := range strings.SplitSeq(string(regexp.MustCompile(`Enum=(.*)`).FindSubmatch(source)[1]), ";") {
		types = append(types, v1alpha1.QueryType(name))
	}

	require.ElementsMatch(t, types, slices.Collect(maps.Keys(decoders)))
}

func fieldsOf(t *testing.T, value any) map[string]any {
	encoded, err := json.Marshal(value)
	require.NoError(t, err)

	var fields map[string]any
	require.NoError(t, json.Unmarshal(encoded, &fields))

	return fields
}

// A field of a request that the spec lacks would be lost on its way, and one that no request has would be ignored.
func TestRequestsHaveTheFieldsOfTheSpec(t *testing.T) {
	var full v1alpha1.DiagnosticQuerySpec
	require.NoError(t, json.Unmarshal([]byte(`{"pod": "a", "policy": "a", "database": "a", "templates": ["a"], "node": "a",
		"digest": "a", "refresh": true, "changesSince": "2026-01-01T00:00:00Z", "at": "2026-01-01T00:00:00Z", "windowSeconds": 30,
		"records": {}, "compare": {}, "metrics": {}, "pool": "a", "fit": {}, "without": "a"}`), &full))

	unused := jsonNames(reflect.TypeOf(full))
	for _, envelope := range []string{"type", "allNamespaces", "publicKey"} {
		delete(unused, envelope)
	}

	for name, decode := range decoders {
		call, err := decode(full)
		require.NoError(t, err)

		spec, err := call.Spec()
		require.NoError(t, err)
		require.Equal(t, name, spec.Type)

		sent := fieldsOf(t, spec)
		for field := range jsonNames(reflect.TypeOf(call.Request)) {
			require.Contains(t, sent, field, name)
			delete(unused, field)
		}
	}

	require.Empty(t, unused)
}

func jsonNames(of reflect.Type) map[string]bool {
	names := map[string]bool{}
	for _, field := range reflect.VisibleFields(of) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !field.Anonymous && name != "-" {
			names[name] = true
		}
	}

	return names
}
