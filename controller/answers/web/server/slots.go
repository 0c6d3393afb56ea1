package server

import (
	"context"
	"errors"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// maxPages and maxUpdates limit the pages that are built at a time, for requests and for live updates.
	maxPages   = 8
	maxUpdates = 4
	// slotWait is how long a request waits for its slot, and slotTime how long a slow client may keep that.
	slotWait = 20 * time.Second
	slotTime = time.Minute
)

var errBusy = errors.New("the controller is building too many pages: try again in a moment")

// slots limits the memory for pages, each of which has its own bound.
type slots struct{ free *semaphore.Weighted }

func newSlots(n int64) slots { return slots{semaphore.NewWeighted(n)} }

// take returns errBusy if no slot becomes free in time.
func (s slots) take(ctx context.Context) (release func(), _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, slotWait, errBusy)
	defer cancel()

	err := s.free.Acquire(ctx, 1)
	if err != nil {
		return nil, context.Cause(ctx)
	}

	return func() { s.free.Release(1) }, nil
}

// limit makes a handler keep a slot until its page is sent.
func (s slots) limit(handle http.HandlerFunc) http.HandlerFunc {
	return func(out http.ResponseWriter, in *http.Request) {
		release, err := s.take(in.Context())
		if err != nil {
			http.Error(out, err.Error(), http.StatusServiceUnavailable)
			return
		}
		defer release()

		// The server clears the deadline after the response. Without support for one, the page is sent anyway.
		_ = http.NewResponseController(out).SetWriteDeadline(time.Now().Add(slotTime))
		handle(out, in)
	}
}
