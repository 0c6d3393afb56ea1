package exporter

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// WithTexts selects the requests that get statement texts, user names and client addresses. By default, none does.
func WithTexts(allowed func(*http.Request) bool) Option {
	return func(e *Exporter) { e.textsAllowed = allowed }
}

// privateLabel is a label whose values only an authenticated caller may see.
type privateLabel struct {
	name string
	// public returns the value for other callers.
	public func(value string) string
}

var clientAddress = regexp.MustCompile(`\bclient [0-9a-f]*[.:][0-9a-f.:]*[0-9a-f]`)

// privateLabels is keyed by the name of the metric.
var privateLabels = map[string]privateLabel{
	"db_query_digest_info":                 {"query", func(string) string { return "" }},
	"db_server_session_load_seconds_total": {"name", func(string) string { return "other" }},
	"mooring_capability_info": {"detail", func(detail string) string {
		return clientAddress.ReplaceAllString(detail, "a client")
	}},
}

// serveByCaller serves g in full, or without the values of privateLabels. Each kind of caller has its own limit of
// concurrent scrapes, so that anonymous ones cannot crowd out Prometheus.
func (e *Exporter) serveByCaller(g prometheus.Gatherer) http.Handler {
	full := e.serve(g)
	public := e.serve(anonymous(g))

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e.textsAllowed(r) {
			full.ServeHTTP(w, r)
			return
		}
		public.ServeHTTP(w, r)
	})
}

// PublicText returns the metrics whose names have one of the prefixes, as a text scrape without a token has them.
func (e *Exporter) PublicText(prefixes []string) (string, error) {
	all, _ := anonymous(gatherer{e: e}).Gather() // as in a scrape, one invalid series does not fail the others

	var text strings.Builder
	for _, f := range all {
		if !slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(f.GetName(), p) }) {
			continue
		}
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return "", err
		}
	}
	return text.String(), nil
}

// anonymous returns the metrics of g with the public values of privateLabels.
func anonymous(g prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		all, err := g.Gather()
		for _, f := range all {
			label, private := privateLabels[f.GetName()]
			if private {
				label.hide(f)
			}
		}
		return all, err
	})
}

// hide replaces the label's values, and adds up the counters that then have the same labels.
func (p privateLabel) hide(f *dto.MetricFamily) {
	var kept []*dto.Metric
	byLabels := map[string]*dto.Metric{}

	for _, series := range f.Metric {
		series.Label = slices.Clone(series.Label) // other series share the slice and its pairs
		var key string
		for i, pair := range series.Label {
			if pair.GetName() == p.name {
				series.Label[i] = &dto.LabelPair{Name: pair.Name, Value: new(p.public(pair.GetValue()))}
			}
			key += series.Label[i].GetValue() + "\xff"
		}

		first := byLabels[key]
		if first == nil {
			byLabels[key] = series
			kept = append(kept, series)
		} else if first.Counter != nil {
			*first.Counter.Value += series.Counter.GetValue()
		}
	}
	f.Metric = kept
}
