package exporter

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// maxScrapesPerClient limits the concurrent scrapes from one client address.
	maxScrapesPerClient = 2
	// scrapeWriteTimeout limits how long a client can take to read a response. If the network plugin masquerades
	// pods as their node, a slow client can share an address with Prometheus and delay it.
	scrapeWriteTimeout = 10 * time.Second
)

// scrapeLimiter queues scrapes by client address, so that a slow client cannot use all maxScrapes slots. Health
// checks are never queued.
type scrapeLimiter struct {
	http.Handler

	mu       sync.Mutex
	byClient map[string]*queue
}

// queue tracks the scrapes of one client.
type queue struct {
	served   chan struct{}
	requests int // running and waiting scrapes; guarded by scrapeLimiter.mu
}

// ServeHTTP implements http.Handler.
func (t *scrapeLimiter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/metrics") {
		t.Handler.ServeHTTP(w, r)
		return
	}

	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	q := t.join(client)
	defer t.leave(client, q)
	select {
	case q.served <- struct{}{}:
		defer func() { <-q.served }()
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(scrapeWriteTimeout)) // shorter than the server's timeout
		t.Handler.ServeHTTP(w, r)
	case <-r.Context().Done():
	}
}

func (t *scrapeLimiter) join(client string) *queue {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.byClient[client]
	if q == nil {
		q = &queue{served: make(chan struct{}, maxScrapesPerClient)}
		t.byClient[client] = q
	}
	q.requests++
	return q
}

func (t *scrapeLimiter) leave(client string, q *queue) {
	t.mu.Lock()
	defer t.mu.Unlock()

	q.requests--
	if q.requests == 0 {
		delete(t.byClient, client)
	}
}
