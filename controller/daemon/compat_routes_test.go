package daemon

import (
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/answers/web/server"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
	"github.com/mooring-dev/mooring/controller/resources/nodepool"
)

// The source suggests the routes; a route counts if a listener's handler matches it.
func TestCompatRoutes(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() {
		served <- wiring.ServeOn(t.Context(), listener, new(nodepool.Extender).Handler(func() bool { return false }))
	}()
	t.Cleanup(func() { require.NoError(t, <-served) })
	handlers := map[string]http.Handler{
		"--metrics": (&Controller{registry: prometheus.NewRegistry()}).handler(),
		"--page":    new(server.Server).Handler(),
	}
	sources, err := filepath.Glob("*.go")
	require.NoError(t, err)
	components, err := filepath.Glob("../*/*/*.go")
	require.NoError(t, err)
	pages, err := filepath.Glob("../answers/web/server/*.go")
	require.NoError(t, err)
	route := regexp.MustCompile(`\.Handle(?:Func)?\("(([A-Z]+) (/[^"]*))"`)
	var facts []string
	for _, source := range slices.Concat(sources, components, pages) {
		for _, m := range route.FindAllStringSubmatch(string(contract.Read(t, ".", source)), -1) {
			pattern := m[1]
			method := m[2]
			path := m[3]
			for flag, handler := range handlers {
				if compatPattern(handler, httptest.NewRequest(method, path, nil)) == pattern {
					facts = append(facts, flag+" "+pattern)
				}
			}

			request, err := http.NewRequestWithContext(t.Context(), method, "http://"+listener.Addr().String()+path, nil)
			require.NoError(t, err)
			reply, err := http.DefaultClient.Do(request)
			require.NoError(t, err)
			require.NoError(t, reply.Body.Close())
			if reply.StatusCode == http.StatusServiceUnavailable {
				facts = append(facts, "--extender "+pattern)
			}
		}
	}
	contract.Check(t, "routes", facts)
}

// compatPattern returns the pattern that routes the request.
func compatPattern(handler http.Handler, request *http.Request) (pattern string) {
	defer func() {
		_ = recover() // the handlers have no cluster behind them; the request has been routed by then
		pattern = request.Pattern
	}()
	handler.ServeHTTP(httptest.NewRecorder(), request)
	return request.Pattern
}
