package page

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	day = 24 * time.Hour
	// minPeriod and maxPeriod are the limits of a query.
	minPeriod     = 30 * time.Second
	defaultPeriod = time.Hour
	maxPeriod     = 14 * day
)

// comparisons has the distance of each period with which a view can be compared.
var comparisons = map[string]time.Duration{"day": day, "week": 7 * day}

// view is what the URL of a database, instance or statement page selects. The script keeps the tab and the sort order in
// the URL's fragment.
type view struct {
	namespace, pod, digest string
	// database is set instead of pod.
	database string
	// server chooses among the servers that the pod has or had.
	server        string
	now, from, to time.Time
	compare       string
	// finding has the kind and start of the incident that was opened, which then comes first.
	finding string
	// search has the parameters of the page of records, and is nil on others.
	search map[string]string
	// A live view ends now. An exported one has no links or controls.
	live, export bool
	// requested is the title of the period that the user chose, if a wider one is shown.
	requested string
}

// view returns what the address of a database, an instance or a statement selects. Failure turns its error into a page
// with the period's form.
func (r request) view() (view, error) {
	f := newForm(r.query)
	v := view{
		namespace: r.part("namespace"),
		database:  r.part("database"),
		pod:       r.part("pod"),
		digest:    r.part("digest"),
		now:       r.now,
		export:    r.query.Has("export"),
	}
	if v.pod != "" {
		v.server = f.text("server")
		v.compare = f.text("compare")
	}

	if comparisons[v.compare] == 0 && v.compare != "" {
		return v, fmt.Errorf("%w: compare=%q must be day or week", errInvalid, v.compare)
	}

	v = v.withPeriod(f, defaultPeriod)
	if !f.valid() {
		form := h.Section(h.Class("card"), h.Form(h.Class("search"), h.Action(r.path), periodInputs(f),
			hidden("server", v.server), hidden("compare", v.compare), h.Button(g.Text("Show"))))
		return v, inputError{errInvalid, invalidInput(cmp.Or(v.pod, v.database), form)}
	}

	if v.pod != "" {
		v.finding = f.text("finding")
	}
	return v, nil
}

// withPeriod reads the fields since, or from and to. If they are empty or wrong, the view has the usual length.
func (v view) withPeriod(f *form, usual time.Duration) view {
	if f.text("from") == "" && f.text("to") == "" {
		length := f.duration("since")
		if length >= minPeriod && length <= maxPeriod {
			return v.last(length)
		}
		if f.text("since") != "" {
			f.reject("since", "choose a duration from 30 s to 14 d")
		}
		return v.last(usual)
	}

	from := f.time("from", v.now)
	to := f.time("to", cmp.Or(from, v.now).Add(day))
	if f.text("to") == "" {
		to = v.now
	}

	switch {
	case f.text("from") == "":
		f.reject("from", "enter the start of the period")
	case from.IsZero() || to.IsZero():
	case !from.Before(v.now):
		f.reject("from", "choose a period that starts in the past")
	case !from.Before(to):
		f.reject("to", "choose a period that ends after its start")
	case to.Sub(from) > maxPeriod:
		f.reject("to", "choose a period of up to 14 days")
	default:
		return v.between(from, to)
	}
	return v.last(usual)
}

// periodInputs has the period as it was typed.
func periodInputs(f *form) g.Node {
	if f.problems["since"] != "" {
		return f.input("since", "Last", "")
	}
	return g.Group{f.input("from", "From", ""), f.input("to", "To", "")}
}

func (v view) main(title string, body g.Node) Main {
	m := Main{
		title: title,
		body:  body,
		// An open tab must not keep the agent reading days of history.
		static: !v.live || v.length() > day,
	}
	if v.export {
		m.File = title + "-" + v.from.Format("20060102-1504") + ".html"
	}
	return m
}

func (v view) length() time.Duration { return v.to.Sub(v.from) }

func (v view) last(length time.Duration) view {
	v = v.between(v.now.Add(-length), v.now)
	v.live = true
	return v
}

// between returns the valid period that is closest to the given one.
func (v view) between(from, to time.Time) view {
	if to.After(v.now) {
		to = v.now
	}
	v.to = to.In(v.now.Location())
	v.finding = ""
	v.from = v.to.Add(-min(max(to.Sub(from), minPeriod), maxPeriod))
	v.live = false
	return v
}

// widenedTo returns the view of the period that the agents have answered for, in whole seconds.
func (v view) widenedTo(from, to time.Time) view {
	wider := v.between(from.Truncate(time.Second), to.Add(time.Second-1).Truncate(time.Second))
	wider.finding = v.finding
	wider.requested = v.title()
	return wider
}

func (v view) wideningNote() g.Node {
	return g.If(v.requested != "", h.P(h.B(g.Text("Wider period: ")),
		g.Textf("only longer intervals are left of %s, so this page shows %s.", v.requested, v.title())))
}

// moved shifts the start and the end. A view that reaches the present becomes live.
func (v view) moved(start, end time.Duration) view {
	if !v.to.Add(end).Before(v.now) {
		return v.last(v.length() - start + end)
	}
	return v.between(v.from.Add(start), v.to.Add(end))
}

// compared returns the earlier period. It has the same clock time, also across a change to or from summer time.
func (v view) compared() view {
	to := v.to.AddDate(0, 0, -int(comparisons[v.compare]/day))
	return v.between(to.Add(-v.length()), to)
}

func (v view) spec() query.PeriodRequest {
	spec := query.PeriodRequest{Pod: v.pod, Database: v.database, Digest: v.digest, WindowSeconds: int32(v.length().Seconds())}
	if !v.live {
		spec.At = &metav1.Time{Time: v.to}
	}
	return spec
}

func (v view) path() string {
	if v.search != nil {
		return recordsPath
	}
	path := instancePath(&query.InstanceState{Namespace: v.namespace, Pod: v.pod})
	if v.database != "" {
		path = "databases/" + url.PathEscape(v.namespace) + "/" + url.PathEscape(v.database)
	}
	if v.digest != "" {
		path += "/statements/" + url.PathEscape(v.digest)
	}
	return path
}

// periodParameters omits the default period, except beside a trace ID, where another applies.
func (v view) periodParameters() map[string]string {
	q := map[string]string{}
	if !v.live {
		q["from"] = v.from.UTC().Format(time.RFC3339)
		q["to"] = v.to.UTC().Format(time.RFC3339)
	} else if v.length() != defaultPeriod || v.search["trace"] != "" {
		q["since"] = strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(v.length().Round(time.Second).String())
	}
	return q
}

func (v view) url() string {
	q := map[string]string{"server": v.server, "compare": v.compare, "finding": v.finding}
	maps.Copy(q, v.search)
	maps.Copy(q, v.periodParameters())
	if v.export {
		q["export"] = "html"
	}
	return withQuery(v.path(), q)
}

// withQuery appends the parameters that are not empty.
func withQuery(path string, parameters map[string]string) string {
	q := url.Values{}
	for name, value := range parameters {
		if value != "" {
			q.Set(name, value)
		}
	}
	return strings.TrimSuffix(path+"?"+q.Encode(), "?")
}

// link leads to the view. In an exported page, it is an anchor without a target.
func (v view) link(content ...g.Node) g.Node {
	return h.A(g.If(!v.export, h.Href(v.url())), g.Group(content))
}

func (v view) fleetLink() g.Node {
	return g.If(!v.export, h.A(h.Href(withQuery("./", map[string]string{"namespace": v.namespace})), text(v.namespace)))
}

func (v view) databaseLink(name string) g.Node {
	return g.If(name != "" && !v.export, v.ofDatabase(name).ofDigest("").link(text(name)))
}

func (v view) ofDatabase(name string) view {
	v.database = name
	v.server = ""
	v.compare = ""
	v.finding = ""
	return v
}

func (v view) ofDigest(id string) view {
	v.digest = id
	return v
}

func (v view) exportLink(label string) g.Node {
	if v.export {
		return nil
	}
	v.export = true
	v.live = false
	return h.A(h.Class("button"), h.Href(v.url()), g.Attr("download"), g.Text(label))
}

// clock formats a time, with the date unless the whole view is on that day.
func (v view) clock(t time.Time) string {
	t = t.In(v.now.Location())
	if t.YearDay() == v.from.YearDay() && t.YearDay() == v.to.YearDay() {
		return t.Format(time.TimeOnly)
	}

	return t.Format("Jan 2 15:04:05")
}

func (v view) title() string {
	return v.from.Format("Jan 2, 2006, 15:04:05") + " to " + v.clock(v.to) + v.to.Format(" MST")
}

// toolbar renders the controls that select the period.
func (v view) toolbar() g.Node {
	if v.export {
		return h.Div(h.Class("toolbar"), h.B(g.Text(v.title())))
	}
	preset := func(length time.Duration) g.Node {
		label := seconds(length.Seconds())
		if length > day {
			label = strconv.Itoa(int(length/day)) + " d"
		} else if length == time.Hour {
			label = "1 h"
		}
		return v.last(length).link(current(v.live && v.length() == length), g.Text(label))
	}
	move := func(start, end time.Duration, symbol, label string) g.Node {
		return v.moved(start, end).link(h.Title(label), h.Aria("label", label), g.Text(symbol))
	}
	compare := func(with, label string) g.Node {
		other := v

		other.compare = with
		if v.compare == with {
			other.compare = ""
		}

		return other.link(current(v.compare == with), g.Text(label))
	}
	half := v.length() / 2
	return h.Div(h.Class("toolbar"),
		h.Div(h.Class("choices"),
			g.Map([]time.Duration{15 * time.Minute, time.Hour, 6 * time.Hour, day, 7 * day, maxPeriod}, preset)),
		h.Div(h.Class("choices"),
			move(-half, -half, "‹", "Earlier"), move(-half, half, "−", "Zoom out"), move(half, half, "›", "Later")),
		v.periodForm(),
		v.recordsButton(),
		g.If(v.database == "" && v.search == nil,
			h.Div(h.Class("choices"), h.Span(g.Text("Compare")), compare("day", "Day before"), compare("week", "Week before"))),
	)
}

func (v view) periodForm() g.Node {
	input := func(name string, t time.Time) g.Node {
		return h.Label(g.Text(capitalized(name)),
			h.Input(h.Name(name), h.Value(t.Format(time.DateTime+" MST")), g.Attr("size", "24")))
	}
	return h.Details(h.Class("period"), h.Summary(g.Text(v.title())), h.Form(h.Action(v.path()),
		input("from", v.from), input("to", v.to), hidden("server", v.server), hidden("compare", v.compare),
		g.Map(slices.Sorted(maps.Keys(v.search)), func(name string) g.Node { return hidden(name, v.search[name]) }),
		h.Button(g.Text("Show")),
	))
}

func current(is bool) g.Node { return g.If(is, h.Aria("current", "true")) }

func hidden(name, value string) g.Node {
	return g.If(value != "", h.Input(h.Type("hidden"), h.Name(name), h.Value(value)))
}
