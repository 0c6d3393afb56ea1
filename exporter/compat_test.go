package exporter

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatMetrics(t *testing.T) {
	e := New(new(holder), bounds())
	var facts []string
	for _, f := range append(e.families, family{metrics: e.self.metrics()}) {
		for _, m := range f.metrics {
			facts = append(facts, m.name+" "+m.typ)
			for _, label := range m.labels {
				facts = append(facts, m.name+" label "+label)
			}
		}
	}
	contract.Check(t, "metrics", facts)
}

func TestCompatRoutes(t *testing.T) {
	e := New(new(holder), bounds())
	paths := []string{"/metrics", "/healthz", "/readyz"}
	for _, f := range e.families {
		paths = append(paths, "/metrics/"+f.name)
	}

	var facts []string
	for _, path := range paths {
		reply := httptest.NewRecorder()
		e.Handler().ServeHTTP(reply, httptest.NewRequest(http.MethodGet, path, nil))
		require.NotContains(t, []int{http.StatusNotFound, http.StatusMethodNotAllowed}, reply.Code, path)
		facts = append(facts, "GET "+path)
	}
	contract.Check(t, "routes", facts)
}
