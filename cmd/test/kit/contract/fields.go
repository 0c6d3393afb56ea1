package contract

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Ignored maps the path of a struct, such as "Instances.Resources", to field names separated by spaces.
// The path of the outermost struct is "". Ignoring a field also ignores the fields inside it.
type Ignored map[string]string

// UsesEveryField tests a function that copies or hashes a struct field by field. It clears each exported field of
// sample in turn, and fails the test unless exactly the fields that are not ignored change the JSON of f's result.
// The sample should come from Filled, so that it includes fields that are added later.
func UsesEveryField[T any](t testing.TB, sample *T, f func(*T) any, ignored Ignored) {
	t.Helper()
	original := encode(t, f(sample))
	used := map[string]bool{}
	eachLeaf("", reflect.ValueOf(sample), func(path string, field reflect.Value) {
		saved := reflect.New(field.Type()).Elem()
		saved.Set(field)
		field.SetZero()
		used[path] = !bytes.Equal(original, encode(t, f(sample)))
		field.Set(saved)
	})
	var problems []string
	for parent, names := range ignored {
		for name := range strings.FieldsSeq(names) {
			name := fieldPath(parent, name)
			before := len(used)
			for path := range used {
				if strings.HasPrefix(path+".", name+".") {
					if used[path] {
						problems = append(problems, path+" is ignored but has an effect")
					}
					delete(used, path)
				}
			}

			if len(used) == before {
				problems = append(problems, name+" is ignored but does not exist")
			}
		}
	}

	for path := range used {
		if !used[path] {
			problems = append(problems, path+" has no effect")
		}
	}
	if len(problems) > 0 {
		slices.Sort(problems)
		t.Errorf("the tested function must use each field of %T, unless this test ignores it; "+
			"an enum also needs a valid, non-default value in the test's sample:\n%s", sample, strings.Join(problems, "\n"))
	}
}

// eachLeaf visits the innermost exported fields of v, and only the first item of a list.
// A struct of another module, such as a time, counts as one field.
func eachLeaf(path string, v reflect.Value, visit func(string, reflect.Value)) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer && !v.IsNil():
		eachLeaf(path, v.Elem(), visit)
	case (kind == reflect.Slice || kind == reflect.Array) && v.Len() > 0 && v.Type().Elem().Kind() != reflect.String:
		eachLeaf(path, v.Index(0), visit) // a list of strings is cleared as a whole, because "" is often invalid
	case kind == reflect.Struct && strings.HasPrefix(v.Type().PkgPath(), "github.com/mooring-dev/"):
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous && field.Type.Kind() == reflect.Struct {
				eachLeaf(fieldPath(path, field.Name), value, visit)
			}
		}
	default:
		visit(path, v)
	}
}

func fieldPath(parent, name string) string { return strings.TrimPrefix(parent+"."+name, ".") }
