package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
)

// checkShape reports unknown fields, values of the wrong type and malformed durations. The API server's
// validators reject these too, but their messages do not say what to write instead.
func checkShape(path string, value any, s *schema.Structural) []problem {
	if value == nil || s == nil {
		return nil
	}
	if message := typeMismatch(value, s); message != "" {
		return []problem{{path, message}}
	}

	var problems []problem
	switch value := value.(type) {
	case []any:
		for i := 0; i < len(value) && len(problems) <= maxProblems; i++ {
			problems = append(problems, checkShape(fmt.Sprintf("%s[%d]", path, i), value[i], s.Items)...)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			field := strings.TrimPrefix(path+"."+key, ".")
			switch member := memberSchema(field, key, s); {
			case len(problems) > maxProblems:
				return problems
			case member != nil || s.AdditionalProperties != nil:
				problems = append(problems, checkShape(field, value[key], member)...)
			case s.Type == "object" && !s.XPreserveUnknownFields:
				problems = append(problems, problem{field, UnknownField(key, slices.Collect(maps.Keys(s.Properties)))})
			}
		}
	}
	return problems
}

// memberSchema returns the schema of a key of the mapping s, or nil if there is none. field is the key's path.
func memberSchema(field, key string, s *schema.Structural) *schema.Structural {
	switch property, known := s.Properties[key]; {
	case field == "metadata":
		return metadataSchema()
	case known:
		return &property
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties.Structural
	}
	return nil
}

func typeMismatch(value any, s *schema.Structural) string {
	shown := show(value)
	_, isText := value.(string)
	_, isInteger := value.(int64)
	_, isDecimal := value.(float64)
	_, isBool := value.(bool)
	_, isList := value.([]any)
	_, isObject := value.(map[string]any)
	switch {
	case isDuration(s):
		text := fmt.Sprint(value)
		if _, err := time.ParseDuration(text); err == nil && isText {
			return ""
		}
		if _, err := strconv.ParseFloat(text, 64); err == nil {
			return fmt.Sprintf("%s needs a unit, such as %ss", text, text)
		}
		return shown + " is not a duration: use the units ms, s, m and h, such as 90s or 1h30m"
	case s.XIntOrString && isDecimal:
		return fmt.Sprintf("%s must be in quotes because it is not a whole number: write %q", shown, shown)
	case s.XIntOrString && !isText && !isInteger:
		return shown + " must be a number or a string"
	case s.Type == "string" && !isText:
		if values := enumValues(s); len(values) > 0 {
			return notOneOf(value, values)
		}
		if isList || isObject {
			return shown + " is not allowed here: specify a single string"
		}
		return shown + " must be a string: put the value in quotes"
	case s.Type == "integer" && !isInteger:
		return shown + " must be a whole number, without quotes or a unit"
	case s.Type == "number" && !isInteger && !isDecimal:
		return shown + " must be a number, without quotes or a unit"
	case s.Type == "boolean" && !isBool:
		return shown + " must be true or false, without quotes"
	case s.Type == "array" && !isList:
		return shown + " is not allowed here: specify a list, with a dash before each item"
	case s.Type == "object" && !isObject:
		return shown + " is not allowed here: specify a mapping of fields, or {} for none"
	}
	return ""
}

// isDuration recognizes durations by their range rule. CRDs declare them as plain strings.
func isDuration(s *schema.Structural) bool {
	for _, rule := range s.XValidations {
		if strings.HasPrefix(strings.TrimLeft(rule.Rule, "("), "duration(self)") {
			return true
		}
	}
	return false
}

func enumValues(s *schema.Structural) []string {
	if s.ValueValidation == nil {
		return nil
	}
	var values []string
	for _, value := range s.ValueValidation.Enum {
		values = append(values, fmt.Sprint(value.Object))
	}
	return values
}
