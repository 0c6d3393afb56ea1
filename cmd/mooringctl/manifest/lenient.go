package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"

	"github.com/mooring-dev/mooring/controller/api/crds"
)

// lenientKinds are the kinds for which the CLI has always accepted some spellings that the API server rejects. It sends
// the decoded object, in which they are corrected.
var lenientKinds = []string{"ChaosExperiment", "ChaosSchedule", "ChaosTemplate", "ChaosWorkflow", "InstanceResize"}

// normalize corrects the spellings that have only one meaning: a decimal quantity, a number or Boolean in place of a
// string, and the case of a field name. It modifies value, and leaves all other problems to checkShape.
func (d *Document) normalize(path string, value any, s *schema.Structural) any {
	if s == nil {
		return value
	}

	switch value := value.(type) {
	case []any:
		for i, item := range value {
			value[i] = d.normalize(fmt.Sprintf("%s[%d]", path, i), item, s.Items)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			name := key
			member := value[key]
			for known := range s.Properties {
				if _, present := value[known]; !present && strings.EqualFold(known, key) {
					name = known
				}
			}
			delete(value, key)
			field := strings.TrimPrefix(path+"."+key, ".")
			value[name] = d.normalize(field, member, memberSchema(field, name, s))
		}
	case bool, int64, float64:
		text := fmt.Sprint(value)
		if decimal, ok := value.(float64); ok {
			text = strconv.FormatFloat(decimal, 'f', -1, 64)
			if s.XIntOrString {
				return text
			}
		}
		// YAML reads 1.10 as 1.1 and yes as true, so the intended string is unknown for such values.
		if node, _ := locate(d.root, path); s.Type == "string" && !isDuration(s) && (node == nil || node.Value == text) {
			return text
		}
	}
	return value
}

// Warnings returns the spellings that Decode accepts but the API server rejects, with their positions. Call it only
// for a document that Decode has accepted.
func (d *Document) Warnings() []string {
	definition, err := crds.Load(d.Kind)
	if err != nil {
		return nil
	}
	object := maps.Clone(d.Object)
	delete(object, "status")
	var lines []string
	for _, p := range checkShape("", object, definition.Schema) {
		lines = append(lines, d.Position(p.field)+": "+p.String())
	}
	return lines
}
