package exporter

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestSlowReadersTakeNoOthersPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := New(hold(snapshot()), bounds()).Handler()
		letGo := make(chan struct{})
		var slow sync.WaitGroup
		for range 2 * maxScrapes {
			client := &stuck{ResponseRecorder: httptest.NewRecorder(), answered: make(chan struct{}), letGo: letGo}
			slow.Go(func() {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)
				r.RemoteAddr = "10.0.0.9:40000"
				h.ServeHTTP(client, r)
			})
		}

		synctest.Wait()
		require.Equal(t, http.StatusOK, get(t, h, "/metrics", "").Code)
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/healthz", nil)
		health := httptest.NewRecorder()
		r.RemoteAddr = "10.0.0.9:40001"
		h.ServeHTTP(health, r)
		require.Equal(t, http.StatusOK, health.Code)
		close(letGo)
		slow.Wait()
		require.Empty(t, h.(*scrapeLimiter).byClient)
	})
}
