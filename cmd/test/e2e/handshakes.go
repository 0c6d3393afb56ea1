package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// injectedDelay is the network delay of all experiments here. A faster handshake proves that no delay was
// active. A slower one proves nothing, because the machine may be busy.
const injectedDelay = 300 * time.Millisecond

// handshakes connects to one server repeatedly and records the fast handshakes.
type handshakes struct {
	stop context.CancelFunc

	mu   sync.Mutex
	fast []time.Time // start times, in order
}

// watchHandshakes connects until stop is called. It pauses in between, because PostgreSQL forks for each connection.
func watchHandshakes(ctx context.Context, address string) *handshakes {
	ctx, stop := context.WithCancel(ctx)
	h := &handshakes{stop: stop}
	go func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			start := time.Now()
			if took, err := handshake(address); err == nil && took < injectedDelay {
				h.mu.Lock()
				h.fast = append(h.fast, start)
				h.mu.Unlock()
			}
		}
	}()
	return h
}

// fastBefore counts the fast handshakes that started before t.
func (h *handshakes) fastBefore(t time.Time) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n, _ := slices.BinarySearchFunc(h.fast, t, time.Time.Compare)
	return n
}

// fastAfter waits for the first fast handshake that starts after t and returns its start time.
func (h *handshakes) fastAfter(ctx context.Context, t time.Time) (time.Time, error) {
	for end := time.Now().Add(cluster.Timeout); ctx.Err() == nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		h.mu.Lock()
		fast := h.fast
		h.mu.Unlock()
		if i, _ := slices.BinarySearchFunc(fast, t, time.Time.Compare); i < len(fast) {
			return fast[i], nil
		}
	}
	return time.Time{}, errors.Join(errors.New("handshakes are still delayed"), ctx.Err())
}

// undelayed waits for one fast handshake with a server.
func undelayed(ctx context.Context, address string) error {
	h := watchHandshakes(ctx, address)
	defer h.stop()
	_, err := h.fastAfter(ctx, time.Time{})
	return err
}

// requireDelayed fails if a handshake with a server is not delayed.
func requireDelayed(address string) error {
	took, err := handshake(address)
	if err == nil && took < injectedDelay {
		return errors.New("the delay is not active: a handshake took " + took.String())
	}
	return err
}
