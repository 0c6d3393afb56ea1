package exporter

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// turnsEach limits the concurrent scrapes from one client address.
	turnsEach = 2
	// turnTakes limits how long a client can take to read a response. If the network plugin masquerades
	// pods as their node, a slow client can share an address with Prometheus and delay it.
	turnTakes = 10 * time.Second
)

// turns queues scrapes by client address, so that a slow client cannot use all maxScrapes slots. Health
// checks are never queued.
type turns struct {
	http.Handler

	mu sync.Mutex
	by map[string]*queue
}

// queue tracks the scrapes of one client.
type queue struct {
	served chan struct{}
	all    int // running and waiting scrapes; guarded by scrapeLimiter.mu
}

// ServeHTTP implements http.Handler.
func (t *turns) ServeHTTP(w http.ResponseWriter, r *http.Request) {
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
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(turnTakes)) // shorter than the server's timeout
		t.Handler.ServeHTTP(w, r)
	case <-r.Context().Done():
	}
}

func (t *turns) join(client string) *queue {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.by[client]
	if q == nil {
		q = &queue{served: make(chan struct{}, turnsEach)}
		t.by[client] = q
	}
	q.all++
	return q
}

func (t *turns) leave(client string, q *queue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if q.all--; q.all == 0 {
		delete(t.by, client)
	}
}
