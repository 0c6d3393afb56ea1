package page

import (
	"cmp"
	"context"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// comparisonPage answers whether a database, or the shard of a pod, is as good as before a change.
func (s Source) comparisonPage(ctx context.Context, r request) (Main, error) {
	v := view{
		namespace: r.part("namespace"),
		database:  r.part("database"),
		pod:       r.part("pod"),
		now:       r.now,
		export:    r.query.Has("export"),
	}
	title := "Comparison of " + cmp.Or(v.database, v.pod)

	f := newForm(r.query)
	spec := comparisonSpec(f, v)
	if !f.valid() {
		return invalidInput(title, comparisonForm(f, v)), nil
	}

	result, err := query.KindCompare.Ask(ctx, s.Queries, v.namespace, spec)
	if err != nil {
		return failedInput(title, comparisonForm(f, v), err), nil
	}

	p := newComparisonReport(v, result)
	if v.export {
		return Main{title: title, body: p.draw(nil, nil), File: p.fileName()}, nil
	}

	save := button(r.address(map[string]string{"export": "html"}), "Export", g.Attr("download"))
	body := p.draw(save, folded("Choose other periods or limits", comparisonForm(f, v)))
	return Main{title: title, body: body, static: true}, nil
}

// comparisonSpec selects the last recorded change if the form is empty.
func comparisonSpec(f *form, v view) query.CompareRequest {
	const maxLength = 7 * day

	r := &v1alpha1.ComparisonRequest{Kind: f.text("kind"), Guards: strings.Fields(f.text("guards"))}
	spec := query.CompareRequest{Database: v.database, Pod: v.pod, Compare: r}
	for _, guard := range r.Guards {
		if _, err := comparison.ParseGuard(guard); err != nil {
			f.reject("guards", strings.Replace(err.Error(), "--guard", "limit", 1))
		}
	}

	if hasTwoPeriods(f) {
		r.Kind = ""
		r.Before = requiredRange(f, "before", v.now)
		r.After = requiredRange(f, "after", v.now)
		return spec
	}

	change := f.time("change", v.now)
	if change.IsZero() {
		r.Kind = cmp.Or(r.Kind, comparison.AnyKind)
	} else {
		r.Change = &metav1.Time{Time: change}
	}

	length := f.duration("since")
	if f.text("since") != "" && (length < time.Minute || length > maxLength) {
		f.reject("since", "the length must be from 1 min to 7 d")
	}
	spec.WindowSeconds = int32(length.Seconds())

	if f.text("settle") != "" {
		r.SettleSeconds = new(int32(min(f.duration("settle"), maxPeriod).Seconds()))
	}
	return spec
}

func hasTwoPeriods(f *form) bool {
	return f.text("beforeFrom")+f.text("beforeTo")+f.text("afterFrom")+f.text("afterTo") != ""
}

func requiredRange(f *form, prefix string, now time.Time) *v1alpha1.TimeRange {
	for _, name := range []string{prefix + "From", prefix + "To"} {
		if f.text(name) == "" {
			f.reject(name, "two periods need all four times")
		}
	}
	return timeRange(f.time(prefix+"From", now), f.time(prefix+"To", now))
}

func comparisonForm(f *form, v view) g.Node {
	return h.Form(h.Class("search"), h.Action(v.comparisonPath()),
		f.input("change", "Start of the change", "Such as 02:00. Default: the last recorded one"),
		f.choice("kind", "Recorded as", "not recorded", comparison.RecordedKinds()...),
		f.input("since", "Length of the periods", "Default: 1 h"),
		f.input("settle", "Time to settle", "Default: until the last restart"),
		f.input("guards", "Limits", "Such as max-p99=150% min-rate=80%"),
		f.input("beforeFrom", "Or: before, from", ""),
		f.input("beforeTo", "Before, to", ""),
		f.input("afterFrom", "After, from", ""),
		f.input("afterTo", "After, to", ""),
		h.Button(g.Text("Compare")),
	)
}
