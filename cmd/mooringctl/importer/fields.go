package importer

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// fields are the members of one object in a file. Reading a member removes it; those that remain are unknown.
type fields struct {
	d      *draft
	path   string
	unread map[string]any
	// known are the names that were looked up, for suggesting a spelling.
	known *[]string
}

// fields wraps an object for reading, and records it so that unread fields can be reported later.
func (d *draft) fields(path string, members map[string]any) fields {
	f := fields{d, path, maps.Clone(members), new([]string)}
	d.open = append(d.open, f)
	return f
}

func (f fields) at(name string) string {
	if f.path == "" {
		return name
	}
	return f.path + "." + name
}

func (f fields) take(name string) any {
	*f.known = append(*f.known, name)
	v := f.unread[name]
	delete(f.unread, name)
	return v
}

// skip discards the remaining members of an object that is already rejected or ignored as a whole.
func (f fields) skip() { clear(f.unread) }

// scalar formats a string, number or Boolean. It returns "" for nil, and false for other types.
func scalar(v any) (string, bool) {
	switch v := v.(type) {
	case nil:
		return "", true
	case string:
		return v, true
	case int64:
		return strconv.FormatInt(v, 10), true
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), true
	case bool:
		return strconv.FormatBool(v), true
	}
	return "", false
}

// text consumes a scalar field and returns it as a string.
func (f fields) text(name string) string {
	s, ok := scalar(f.take(name))
	if !ok {
		f.d.reject(f.at(name), "must be a single value")
	}
	return s
}

// integer consumes an integer field in the range low to high, and reports whether it was set.
func (f fields) integer(name string, low, high int64) (int64, bool) {
	s := f.text(name)
	if s == "" {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < low || n > high {
		f.d.reject(f.at(name), "%q must be a whole number from %d to %d", s, low, high)
	}
	return n, true
}

// texts consumes a list of scalars. It also accepts a single scalar.
func (f fields) texts(name string) []string {
	v := f.take(name)
	list, ok := v.([]any)
	if !ok && v != nil {
		list = []any{v}
	}

	var out []string
	for _, v := range list {
		s, ok := scalar(v)
		if !ok || v == nil {
			f.d.reject(f.at(name), "must be a list of single values")
			return nil
		}
		out = append(out, s)
	}
	return out
}

// object consumes a nested object. A missing object is treated as empty.
func (f fields) object(name string) fields {
	v := f.take(name)
	members, ok := v.(map[string]any)
	if !ok && v != nil {
		f.d.reject(f.at(name), "must be a mapping of fields")
	}
	return f.d.fields(f.at(name), members)
}

// list consumes a list of objects.
func (f fields) list(name string) []fields {
	v := f.take(name)
	items, ok := v.([]any)
	if !ok && v != nil {
		f.d.reject(f.at(name), "must be a list")
	}

	var out []fields
	for i, item := range items {
		path := fmt.Sprintf("%s[%d]", f.at(name), i)
		if members, ok := item.(map[string]any); ok {
			out = append(out, f.d.fields(path, members))
		} else {
			f.d.reject(path, "must be a mapping of fields")
		}
	}
	return out
}

// labels consumes a map of strings.
func (f fields) labels(name string) map[string]string {
	o := f.object(name)
	if len(o.unread) == 0 {
		return nil
	}

	out := map[string]string{}
	for _, key := range o.names() {
		switch o.unread[key].(type) {
		case bool, float64: // the original spelling, such as "on" or "1.10", is lost
			f.d.reject(o.at(key), "must be a string: put the value in quotes")
		}
		out[key] = o.text(key)
	}
	return out
}

// names returns the sorted names of the unread fields.
func (f fields) names() []string { return slices.Sorted(maps.Keys(f.unread)) }

// drop consumes known fields that are not converted, and warns about each one that has an effect.
func (f fields) drop(why string, names ...string) {
	for _, name := range names {
		if v := f.take(name); !blank(v) {
			f.d.note(f.at(name), "%s", why)
		}
	}
}

// rejectIfSet rejects the experiment if one of the named fields is set. These fields restrict the fault in a
// way that Mooring cannot express.
func (f fields) rejectIfSet(why string, names ...string) {
	for _, name := range names {
		// Even false or 0 can be a restriction.
		v := f.take(name)
		if s, single := scalar(v); single && s != "" || !single && !blank(v) {
			f.d.reject(f.at(name), "%s", why)
		}
	}
}

// blank reports whether a value is empty, zero or false.
func blank(v any) bool {
	switch v := v.(type) {
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	}
	s, _ := scalar(v)
	return slices.Contains([]string{"", "0", "0s", "0ms", "false"}, s)
}
