package contract

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Shape lists the path and JSON type of each value in the first document of data, down to depth levels of fields.
// Each fact starts with name.
func Shape(t testing.TB, name string, data []byte, depth int) []string {
	t.Helper()
	var facts []string
	var visit func(path string, v any, depth int)
	visit = func(path string, v any, depth int) {
		kind := "" // a null promises only that the field exists
		switch v := v.(type) {
		case map[string]any:
			kind = " = object"
			for key, field := range v {
				if depth > 0 {
					visit(path+"."+key, field, depth-1)
				}
			}
		case []any:
			kind = " = array"
			for _, item := range v {
				visit(path+"[]", item, depth)
			}
		case json.Number:
			kind = " = number"
		case string, bool:
			kind = fmt.Sprintf(" = %T", v)
		}
		facts = append(facts, name+" "+path+kind)
	}
	visit("$", decode(t, data), depth)
	return facts
}

// AllLevels is the depth at which Shape lists every field.
const AllLevels = 100

// TypeShape is the Shape of a T in which every field is set, so it includes the fields that are omitted when empty.
func TypeShape[T any](t testing.TB, name string) []string {
	t.Helper()
	return Shape(t, name, encode(t, Filled[T]()), AllLevels)
}

// Whole fails the test if the JSON encoding of loaded lacks or changes a value of the stored JSON document.
// Paths in except, such as "$[0].seen", name values that the loader replaces on purpose.
func Whole(t testing.TB, stored []byte, loaded any, except ...string) {
	t.Helper()
	lost := lostValues("$", decode(t, stored), decode(t, encode(t, loaded)))
	lost = slices.DeleteFunc(lost, func(path string) bool { return slices.Contains(except, path) })
	if len(lost) > 0 {
		slices.Sort(lost)
		t.Errorf("loading dropped or changed these stored values:\n%s", strings.Join(lost, "\n"))
	}
}

func lostValues(path string, stored, loaded any) (lost []string) {
	switch stored := stored.(type) {
	case nil:
	case map[string]any:
		fields, _ := loaded.(map[string]any)
		for key, v := range stored {
			lost = append(lost, lostValues(path+"."+key, v, fields[key])...)
		}
	case []any:
		items, _ := loaded.([]any)
		if len(items) != len(stored) {
			return []string{path}
		}
		for i, v := range stored {
			lost = append(lost, lostValues(fmt.Sprintf("%s[%d]", path, i), v, items[i])...)
		}
	default:
		if stored != loaded {
			return []string{path}
		}
	}
	return lost
}

func decode(t testing.TB, data []byte) (v any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber() // a float64 would hide changes in large integers
	if err := d.Decode(&v); err != nil {
		t.Fatalf("decode JSON %q: %v", data, err)
	}
	return v
}

func encode(t testing.TB, v any) []byte {
	t.Helper()
	data, err := json.Marshal(v)
	must(t, err)
	return data
}
