package page

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// form reads the parameters of a page, and draws them again as they were typed, with what is wrong in them. It accepts
// each value in the forms in which the pages print it.
type form struct {
	values url.Values
	// problems has a message for each wrong field.
	problems map[string]string
}

func newForm(values url.Values) *form {
	return &form{
		values:   values,
		problems: map[string]string{},
	}
}

func (f *form) valid() bool { return len(f.problems) == 0 }

// reject keeps the first message about a field.
func (f *form) reject(name, message string) {
	f.problems[name] = cmp.Or(f.problems[name], message)
}

func (f *form) text(name string) string { return strings.TrimSpace(f.values.Get(name)) }

// name reads the name of an object. It ignores a kind before it, as in pod/NAME, and the namespace of the form.
func (f *form) name(field string) string {
	name := f.text(field)
	for _, prefix := range []string{field, field + "s", f.text("namespace")} {
		name = strings.TrimPrefix(name, prefix+"/")
	}
	return name
}

// preset fills in a field that is empty.
func (f *form) preset(name, value string) {
	if f.text(name) == "" && value != "" {
		f.values.Set(name, value)
	}
}

// namespace reads the field of that name.
func (f *form) namespace() string {
	name := f.name("namespace")
	if name != "" && validation.IsDNS1123Label(name) != nil {
		f.reject("namespace", fmt.Sprintf("%q is not the name of a namespace", name))
	}
	return name
}

// duration returns 0 for an empty or wrong field.
func (f *form) duration(name string) time.Duration {
	if f.text(name) == "" {
		return 0
	}

	d, ok := parseDuration(f.text(name))
	if !ok {
		f.reject(name, fmt.Sprintf("%q is not a duration: it needs a unit, as in 500 ms, 15 min or 7 d", f.text(name)))
	}
	return d
}

// time returns the zero value for an empty or wrong field. A time without a date is the last one up to latest, whose
// zone is the default.
func (f *form) time(name string, latest time.Time) time.Time {
	if f.text(name) == "" {
		return time.Time{}
	}

	t, ok := ParseTime(f.text(name), latest)
	if !ok {
		f.reject(name, fmt.Sprintf("%q is not a time such as %s", f.text(name), latest.Format(time.DateTime+" MST")))
	}
	return t
}

// input draws a text field. The hint is below it, so that it does not look like a value.
func (f *form) input(name, label, hint string, attributes ...g.Node) g.Node {
	field := h.Input(h.Name(name), h.Value(printable(f.values.Get(name))), f.validity(name), g.Group(attributes))
	return h.Label(g.Text(label), field, f.remark(name, hint))
}

// choice draws a list. unset is the label of the empty value.
func (f *form) choice(name, label, unset string, values ...string) g.Node {
	chosen := f.text(name)
	if chosen != "" && !slices.Contains(values, chosen) {
		values = append(slices.Clip(values), chosen)
	}

	option := func(value string) g.Node { return h.Option(g.If(value == chosen, h.Selected()), text(value)) }
	field := h.Select(h.Name(name), f.validity(name), h.Option(h.Value(""), g.Text(unset)), g.Map(values, option))
	return h.Label(g.Text(label), field, f.remark(name, ""))
}

func (f *form) validity(name string) g.Node {
	return g.If(f.problems[name] != "", g.Group{h.Aria("invalid", "true"), h.AutoFocus()})
}

func (f *form) remark(name, hint string) g.Node {
	if f.problems[name] != "" {
		return h.Small(h.Class("bad"), h.Role("alert"), text(sentence(f.problems[name])))
	}
	return g.If(hint != "", h.Small(g.Text(hint)))
}
