package manifest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxProblems limits the errors that are reported for one document.
const maxProblems = 20

// problem is a validation error of one field.
type problem struct{ field, message string }

// UnknownField returns the message for an unknown field. It suggests a similar name, or lists the known ones.
func UnknownField(name string, known []string) string {
	if match := closest(name, known); match != "" {
		return "unknown field: did you mean " + match + "?"
	}
	if len(known) == 0 {
		return "unknown field: remove it"
	}
	return "unknown field: the valid fields are " + strings.Join(slices.Compact(slices.Sorted(slices.Values(known))), ", ")
}

// closest returns the candidate that name is probably a misspelling of, or "".
func closest(name string, candidates []string) string {
	best := ""
	limit := min(3, 1+len(name)/3)
	for _, candidate := range slices.Sorted(slices.Values(candidates)) {
		if len(name) > 2*len(candidate) {
			continue
		}
		if distance := editDistance(strings.ToLower(name), strings.ToLower(candidate)); distance < limit {
			best = candidate
			limit = distance
		}
	}
	return best
}

func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}

	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

func quote(text string) string { return strconv.Quote(state.Truncate(text, 60, "...")) }

func show(value any) string {
	switch value := value.(type) {
	case nil:
		return "an empty value"
	case string:
		return quote(value)
	case []any:
		return "a list"
	case map[string]any:
		return "a mapping"
	}
	return fmt.Sprint(value)
}

func notOneOf(value any, values []string) string {
	for _, accepted := range values {
		if !strings.EqualFold(accepted, fmt.Sprint(value)) {
			continue
		}
		if accepted == strings.ToLower(accepted) {
			return fmt.Sprintf("%s must be %s, in lower case", show(value), accepted)
		}
		return fmt.Sprintf("%s must be %s, with this capitalization", show(value), accepted)
	}
	return fmt.Sprintf("%s must be one of %s", show(value), strings.Join(values, ", "))
}

const (
	nameForm     = "must consist of lower-case letters, digits and hyphens, such as slow-replica"
	quantityForm = "must be a quantity, such as 2, 500m or 4Gi"
)

// patternForms describes the CRDs' most common patterns, by a fragment of the pattern.
var patternForms = []struct{ fragment, form string }{
	{"[KMGTPE]i", quantityForm},
	{"[0-9a-fA-F.:]+(/", "must be an IP address or a CIDR range, such as 10.1.0.0/16"},
	{"[0-9a-fA-F.:]+$", "must be an IP address, such as 192.0.2.1"},
	{")%$", "must be a percentage from 0% to 100%, such as 5%"},
	{":[0-5][0-9]", "must be a time of day, such as 09:30"},
	{"@(hourly", `must be a cron expression with five fields, such as "0 3 * * 1-5", or a name such as @daily`},
	{"[-a-z0-9]*[a-z0-9])?$", nameForm},
}

var (
	// openAPIPrefix repeats the field's path.
	openAPIPrefix = regexp.MustCompile(`^\S* ?in body `)
	quotedWord    = regexp.MustCompile(`"([^"]*)"`)
)

// describe rewords an error of the API server's validators.
func (d *Document) describe(err *field.Error) problem {
	path := strings.TrimPrefix(err.Field, "<nil>")
	detail := openAPIPrefix.ReplaceAllString(err.Detail, "")
	// A rule that cannot be evaluated for a value still has a message that describes the accepted form.
	if _, message, found := strings.Cut(detail, "evaluating rule: "); found {
		detail = message
	}
	if pattern, found := strings.CutPrefix(detail, "should match "); found {
		for _, p := range patternForms {
			if strings.Contains(pattern, p.fragment) {
				detail = p.form
				break
			}
		}
	}

	if strings.HasPrefix(detail, "a lowercase RFC 1123") {
		detail = nameForm
	}

	detail = strings.Replace(detail, "should ", "must ", 1)
	switch err.Type {
	case field.ErrorTypeRequired:
		return problem{path, cmp.Or(detail, "this field is required")}
	case field.ErrorTypeDuplicate:
		return problem{path, "duplicates an earlier item: remove or rename it"}
	case field.ErrorTypeNotSupported:
		var values []string
		for _, match := range quotedWord.FindAllStringSubmatch(detail, -1) {
			values = append(values, match[1])
		}
		return problem{path, notOneOf(err.BadValue, values)}
	}

	node, _ := locate(d.root, path)
	if node == nil || node.Value == "" && node.ShortTag() != "!!str" {
		return problem{path, detail}
	}

	value := node.Value
	if node.ShortTag() == "!!str" {
		value = quote(value)
	}
	if strings.HasPrefix(detail, "must ") {
		return problem{path, value + " " + detail}
	}
	return problem{path, value + " is invalid: " + detail}
}
