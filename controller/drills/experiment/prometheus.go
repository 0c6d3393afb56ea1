package experiment

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Querier returns the single value of a PromQL query.
type Querier func(ctx context.Context, query string) (float64, error)

// NewQuerier returns a Querier for the Prometheus server at url, or nil if url is empty. The two files are
// optional. It does not contact the server.
func NewQuerier(url, tokenFile, caFile string) (Querier, error) {
	if url == "" {
		return nil, nil
	}

	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSHandshakeTimeout: kube.RequestTimeout, IdleConnTimeout: time.Minute}
	if caFile != "" {
		pem, err := os.ReadFile(caFile)
		if err != nil {
			return nil, fmt.Errorf("read Prometheus CA file: %w", err)
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("read Prometheus CA file: %s contains no certificate", caFile)
		}
		transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	}

	c, err := api.NewClient(api.Config{Address: url, RoundTripper: withToken{transport, tokenFile}})
	if err != nil {
		//lint:ignore ST1005 Prometheus is a proper name.
		return nil, fmt.Errorf("Prometheus at %q: %w", url, err)
	}

	prometheus := promv1.NewAPI(c)
	return func(ctx context.Context, query string) (float64, error) {
		v, _, _, err := prometheus.Query(ctx, query, time.Time{}) // evaluated at the server's current time
		if err != nil {
			return 0, err
		}
		return singleValue(v)
	}, nil
}

// singleValue returns the single value of a query result.
func singleValue(v model.Value) (float64, error) {
	switch v := v.(type) {
	case *model.Scalar:
		return float64(v.Value), nil
	case model.Vector:
		if len(v) == 1 && v[0].Histogram == nil {
			return float64(v[0].Value), nil
		}
		if len(v) == 0 {
			return 0, errors.New("the query returned no result")
		}
		return 0, fmt.Errorf("the query returned %d series instead of one: aggregate them, for example with sum()", len(v))
	}
	return 0, fmt.Errorf("the query returned a %s instead of a single value", v.Type())
}

// withToken adds a bearer token, which it reads from a file for each request.
type withToken struct {
	next http.RoundTripper
	file string
}

// RoundTrip implements http.RoundTripper.
func (w withToken) RoundTrip(r *http.Request) (*http.Response, error) {
	if w.file != "" {
		token, err := os.ReadFile(w.file)
		if err != nil {
			return nil, fmt.Errorf("read token for Prometheus: %w", err)
		}
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	return w.next.RoundTrip(r)
}

// queryAll runs the queries concurrently, because lease renewals wait for them.
func queryAll(ctx context.Context, prometheus Querier, all []v1alpha1.MetricGuard) ([]float64, []error) {
	values := make([]float64, len(all))
	errs := make([]error, len(all))
	ctx, cancel := context.WithTimeout(ctx, renewEvery/2)
	defer cancel()
	kube.Parallelize(len(all), func(i int) { values[i], errs[i] = prometheus(ctx, all[i].Query) })
	return values, errs
}

// metricLimit is the bound that a metric must stay within.
type metricLimit struct {
	bound  float64
	isMin  bool
	window time.Duration
}

func limitOf(m *v1alpha1.MetricGuard) (metricLimit, error) {
	l := metricLimit{isMin: m.Min != "", window: guard.MinWindow}
	var err error

	l.bound, err = strconv.ParseFloat(cmp.Or(m.Min, m.Max), 64)
	if err != nil {
		return l, fmt.Errorf("the limit %q is not a number", cmp.Or(m.Min, m.Max))
	}

	if m.For != nil {
		l.window, err = m.For.Parse()
	}
	return l, err
}

// String formats the limit for the status.
func (l metricLimit) String() string {
	if l.isMin {
		return ">= " + plain(l.bound)
	}
	return "<= " + plain(l.bound)
}

// holds reports whether a value is within the limit. It is false for NaN.
func (l metricLimit) holds(v float64) bool {
	if l.isMin {
		return v >= l.bound
	}
	return v <= l.bound
}

func (l metricLimit) worse(a, b float64) float64 {
	if l.isMin {
		return min(a, b)
	}
	return max(a, b)
}

func plain(v float64) string { return strconv.FormatFloat(v, 'g', 6, 64) }

// setMetrics queries each metric once, and rejects one that is unavailable or already violates its limit.
func (pl *Planner) setMetrics(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) *kube.Rejection {
	if len(e.Spec.Metrics) == 0 {
		return nil
	}
	if pl.prometheus == nil {
		return kube.Reject("NotMeasured", "spec.metrics requires Prometheus: start the controller with --prometheus")
	}
	if kind, _ := faultspec.Of(&e.Spec.Fault); !hasDuration(kind) {
		return kube.Reject("InvalidGuard", "%s completes immediately, so a metric cannot stop it: remove spec.metrics", kind)
	}

	values, errs := queryAll(ctx, pl.prometheus, e.Spec.Metrics)
	for i := range e.Spec.Metrics {
		m := &e.Spec.Metrics[i]
		l, err := limitOf(m)
		if err != nil {
			return kube.Reject("InvalidGuard", "metric %q: %s", m.Name, err)
		}
		if least := l.window + guardLate; e.Spec.Duration.Duration < least {
			return kube.Reject("InvalidGuard",
				"metric %q can never trigger: it needs %v to detect a violation, but the fault lasts only %v", m.Name, least,
				e.Spec.Duration.Duration)
		}

		switch {
		case errs[i] != nil:
			return kube.RejectTransient("NotMeasured", "failed to query metric %q: %s", m.Name, errs[i])
		case !l.holds(values[i]):
			return kube.Reject(lifecycle.ReasonNotSteady, "metric %q is %s before the fault, but must be %s", m.Name, plain(values[i]), l)
		}
		p.metrics = append(p.metrics, v1alpha1.MetricStatus{Name: m.Name, Limit: l.String()})
	}
	return nil
}

// watchMetrics queries the metrics again. It returns the violations and how many metrics have ever had a value.
func (gm *guardMonitor) watchMetrics(ctx context.Context, t *run, heard map[string]time.Time) (broken []string, known int) {
	st := &t.e.Status
	n := min(len(st.Metrics), len(t.e.Spec.Metrics))
	if gm.prometheus == nil || n == 0 {
		if n > 0 {
			broken = append(broken, "this controller runs without --prometheus")
		}
		return broken, 0
	}
	values, errs := queryAll(ctx, gm.prometheus, t.e.Spec.Metrics[:n])
	for i := range n {
		m := &st.Metrics[i]
		about := "metric " + strconv.Quote(st.Metrics[i].Name)
		if _, seen := heard[about]; !seen {
			heard[about] = t.now
		}
		l, err := limitOf(&t.e.Spec.Metrics[i])
		if err != nil {
			broken = append(broken, about+": "+err.Error())
			continue
		}
		if errs[i] != nil {
			m.Broken = t.now.Sub(heard[about]) >= guard.MaxSilence
			if m.Broken {
				broken = append(broken, fmt.Sprintf("%s was unavailable for %v: %s", about, guard.MaxSilence, errs[i]))
			}

			continue
		}
		heard[about] = t.now
		if worst := values[i]; !math.IsNaN(worst) {
			if was, err := strconv.ParseFloat(m.Worst, 64); err == nil {
				worst = l.worse(was, worst)
			}
			m.Worst = plain(worst)
		}
		switch {
		case l.holds(values[i]):
			m.OutSince = nil
		case m.OutSince == nil:
			m.OutSince = kube.MicroTime(t.now)
		case t.now.Sub(m.OutSince.Time) >= l.window:
			m.Broken = true
			broken = append(broken, fmt.Sprintf("%s is %s, but must be %s", about, plain(values[i]), l))
		}
	}
	for i := range n {
		if st.Metrics[i].Worst != "" {
			known++
		}
	}
	return broken, known
}
