package server

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPagesBeyondTheLimitWaitAndAreThenRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var built, rejected atomic.Int64
		handle := newSlots(maxPages).limit(func(http.ResponseWriter, *http.Request) {
			built.Add(1)
			time.Sleep(slotWait * 2 / 3)
		})

		var requests sync.WaitGroup
		for range 3 * maxPages {
			requests.Go(func() {
				out := httptest.NewRecorder()
				handle(out, httptest.NewRequest(http.MethodGet, "/", nil))
				if out.Code == http.StatusServiceUnavailable {
					rejected.Add(1)
				}
			})
		}
		synctest.Wait()
		require.EqualValues(t, maxPages, built.Load())

		requests.Wait()
		require.EqualValues(t, 2*maxPages, built.Load())
		require.EqualValues(t, maxPages, rejected.Load())
	})
}
