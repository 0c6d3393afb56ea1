package exporter

import (
	"compress/gzip"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzhttp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxScrapes limits concurrent scrapes, separately for text and protobuf. Further requests get status
// 503. Two Prometheus servers and occasional manual requests stay well below it.
const maxScrapes = 8

// Source is where the snapshot comes from. Snapshot must not block and must be
// safe for concurrent use; it returns nil before the first tick.
type Source interface {
	Snapshot() *state.Snapshot
}

// deferringSource is a Source whose snapshots can have deferred details. Scrapes wait for a complete one.
type deferringSource interface {
	CompleteSnapshot() *state.Snapshot
}

func completeSnapshot(src Source) *state.Snapshot {
	if d, ok := src.(deferringSource); ok {
		return d.CompleteSnapshot()
	}
	return src.Snapshot()
}

// Option changes a default of New.
type Option func(*Exporter)

// Health is the state of the loop that publishes snapshots. Its methods must not block.
type Health interface {
	// Stale returns an error if the latest snapshot is too old to describe the present.
	Stale() error
	// Stuck returns an error if the loop makes no progress.
	Stuck() error
}

// WithHealth makes Live depend on the loop's progress, and withholds stale measurements.
func WithHealth(h Health) Option { return func(e *Exporter) { e.health = h } }

// WithCompact selects whether /metrics serves the compact set, which is described in docs/monitoring.md.
func WithCompact(on bool) Option {
	return func(e *Exporter) {
		if on {
			e.compact = &compactor{sparse: map[seriesKey]sparseState{}}
		}
	}
}

// WithLogger sets the logger that reports when a family fails or recovers. By default, nothing is
// logged.
func WithLogger(log *slog.Logger) Option {
	return func(e *Exporter) { e.log = log.With("component", "exporter") }
}

// WithProtocol sets the agent's protocol version for mooring_build_info. The default is 0.
func WithProtocol(version int) Option { return func(e *Exporter) { e.protocol = version } }

// WithClock replaces time.Now, for tests.
func WithClock(now func() time.Time) Option { return func(e *Exporter) { e.now = now } }

// Exporter serves one Source. It is safe for concurrent use and holds no
// resource that needs closing.
type Exporter struct {
	src      Source
	families []family
	self     selfMetrics
	registry *prometheus.Registry
	protocol int
	now      func() time.Time
	log      *slog.Logger
	health   Health     // may be nil
	compact  *compactor // nil for the full set
	digests  digestSelector

	textsAllowed func(*http.Request) bool

	mu      sync.Mutex
	failing map[string]bool // by family; guarded by mu
}

// New returns an exporter for src. classicBounds are the upper bounds of the buckets in
// state.Operation.Classic. New panics unless they are positive and ascending.
func New(src Source, classicBounds []time.Duration, opts ...Option) *Exporter {
	mustAscend(classicBounds)
	e := &Exporter{
		src:      src,
		self:     newSelfMetrics(),
		registry: prometheus.NewRegistry(),
		now:      time.Now,
		log:      slog.New(slog.DiscardHandler),
		failing:  make(map[string]bool),

		textsAllowed: func(*http.Request) bool { return false },
	}
	for _, opt := range opts {
		opt(e)
	}
	e.families = families(classicBounds, e.protocol)
	e.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return e
}

func mustAscend(bounds []time.Duration) {
	var before time.Duration
	for i, b := range bounds {
		if b <= before {
			panic(fmt.Sprintf("exporter: classic bound %d is %s, not above %s", i, b, before))
		}
		before = b
	}
}

// Handler serves /metrics, /healthz and /readyz. It negotiates text, OpenMetrics or protobuf; only
// protobuf includes native histograms. /metrics/NAME serves a single family without native histograms,
// for clients that need a few metrics from many agents.
func (e *Exporter) Handler() http.Handler {
	text := e.metrics(false)
	protobuf := e.metrics(true)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		switch expfmt.NegotiateAccept(r.Header, expfmt.DefaultOpenMetricsAcceptedFormats()...).FormatType() {
		case expfmt.TypeTextPlain, expfmt.TypeOpenMetrics:
			text.ServeHTTP(w, r)
		default:
			protobuf.ServeHTTP(w, r)
		}
	})
	for _, f := range e.families {
		mux.Handle("GET /metrics/"+f.name, e.serveByCaller(familyGatherer{e, f}))
	}

	mux.Handle("GET /healthz", health(e.Live))
	mux.Handle("GET /readyz", health(e.Ready))
	return &scrapeLimiter{Handler: mux, byClient: map[string]*queue{}}
}

// metrics returns the handler for one kind of format.
func (e *Exporter) metrics(native bool) http.Handler { return e.serveByCaller(gatherer{e, native}) }

func (e *Exporter) serve(g prometheus.Gatherer) http.Handler {
	return compressed(promhttp.HandlerFor(g, promhttp.HandlerOpts{
		// One invalid series must not fail the whole scrape.
		ErrorHandling:       promhttp.ContinueOnError,
		Registry:            e.registry,
		MaxRequestsInFlight: maxScrapes,
		EnableOpenMetrics:   true,
		DisableCompression:  true,
	}))
}

// compressed wraps a handler with the fastest gzip level. The client library's default takes nearly half
// of a scrape's time for a slightly smaller response.
var compressed = func() func(http.Handler) http.HandlerFunc {
	wrap, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(gzip.BestSpeed))
	if err != nil {
		panic(err) // the options are constant
	}
	return wrap
}()

// gatherer builds the metric messages for a scrape. It bypasses the registry, whose validation and
// sorting would take most of the time on a full node.
type gatherer struct {
	e *Exporter
	// native is true if the response format supports native histograms.
	native bool
}

// Gather returns one snapshot's series and those of the agent's process.
func (g gatherer) Gather() ([]*dto.MetricFamily, error) {
	all, err := g.e.collect(g.native)
	process, processErr := g.e.registry.Gather()
	all = append(all, process...)
	slices.SortFunc(all, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return all, errors.Join(err, processErr)
}

// familyGatherer gathers the metrics of a single family.
type familyGatherer struct {
	e *Exporter
	f family
}

// Gather returns one snapshot's series of the family.
func (a familyGatherer) Gather() ([]*dto.MetricFamily, error) {
	s := newScrape(completeSnapshot(a.e.src), a.e.now(), false)
	if s.snap == nil || a.e.stale() && a.f.expires() {
		return nil, nil
	}
	err := s.run(a.f)
	all, twice := s.result()
	return all, errors.Join(err, twice)
}

// collect runs all families sequentially on one snapshot, so that the series of a scrape are consistent.
func (e *Exporter) collect(native bool) ([]*dto.MetricFamily, error) {
	limit := math.MaxInt
	if e.compact != nil {
		limit = compactDigests
		defer e.compact.expire(e.now())
	}

	stale := e.stale()
	s := newScrape(e.digests.snapshot(e.src, limit), e.now(), native)
	s.compact = e.compact
	s.set(e.self.present, boolean(s.snap != nil))
	if s.snap == nil {
		return s.result()
	}

	s.set(e.self.stale, boolean(stale))
	for _, f := range e.families {
		if stale && f.expires() {
			continue
		}
		err := s.run(f)
		s.set(e.self.success, boolean(err == nil), f.name)
		e.report(f.name, err)
	}
	return s.result()
}

// report logs when a family starts to fail and when it recovers.
func (e *Exporter) report(name string, err error) {
	e.mu.Lock()
	was := e.failing[name]
	e.failing[name] = err != nil
	e.mu.Unlock()
	switch {
	case err != nil && !was:
		e.log.Warn("metric family incomplete", "err", err)
	case err == nil && was:
		e.log.Info("metric family complete again", "family", name)
	}
}

// selfMetrics are the metrics about the exporter itself.
type selfMetrics struct{ present, stale, success *metric }

func newSelfMetrics() selfMetrics {
	return selfMetrics{
		present: gauge("mooring_snapshot_present",
			"1 after the agent's first tick. While it is 0, no instance metrics are served."),
		stale: gauge("mooring_snapshot_stale",
			"1 if the snapshot is older than 30s and three ticks. Measurements are then omitted."),
		success: gauge("mooring_exporter_success",
			"1 if this scrape contains every series of the metric family, 0 if some were omitted.",
			"family"),
	}
}

func (s selfMetrics) metrics() []*metric { return []*metric{s.present, s.stale, s.success} }
