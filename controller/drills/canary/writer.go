package canary

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxWritesPerServer and maxWritesInFlight bound the connections that wait for a commit.
	maxWritesPerServer = 4
	maxWritesInFlight  = 3 * maxWritesPerServer
	// maxLogins limits the pending logins that a server has responded to. maxSilent limits the pending
	// logins without any response.
	maxLogins = 3
	maxSilent = 20

	writeTimeout = 30 * time.Second
	loginTimeout = 20 * time.Second
	// suspectAfter is how long the writer waits for a response before it opens an additional connection.
	suspectAfter = time.Second
	// loginInterval is the delay before the next login after a server has accepted a connection. Each
	// login costs the server a process or a handshake, and ten per second can keep a busy new primary
	// from recovering.
	loginInterval = time.Second
	// drainTimeout is how long the last writes can take when the writer stops.
	drainTimeout = 5 * time.Second
)

// A loginEvent is a step in opening a session.
type loginEvent int

const (
	serverAccepted loginEvent = iota // the TCP handshake is complete
	serverSentData
	redirected // to another server
)

func ignoreLoginEvents(loginEvent) {}

// connectFunc opens a session and reports its progress.
type connectFunc func(ctx context.Context, notify func(loginEvent)) (session, error)

// A writer starts one write per interval from a small pool of connections. It does not wait for a connection that
// hangs, but opens others in the meantime. Its timeouts therefore do not add to the measured downtime.
type writer struct {
	connect connectFunc
	ledger  *ledger
	burst   *burst
	workers sync.WaitGroup

	mu         sync.Mutex
	idle       []session
	inFlight   map[string]int // by server
	connecting []*connection
	// notBefore delays the next login. Rapid logins could overload the server or, if denied, lock the account.
	notBefore time.Duration
}

// A connection is an attempt to open a session.
type connection struct {
	cancel context.CancelFunc
	// heard is when the server last sent data, as returned by ledger.now, or zero.
	heard atomic.Int64
}

// write runs a writer until ctx ends. When it returns, every write has an outcome.
func write(ctx context.Context, connect connectFunc, l *ledger, b *burst) {
	w := &writer{connect: connect, ledger: l, burst: b, inFlight: map[string]int{}}
	work, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		l.tick()
		w.next(work)
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}

	l.tick()
	w.mu.Lock()
	w.cancelConnecting()
	w.burst.left = 0
	w.mu.Unlock()
	defer time.AfterFunc(drainTimeout, abandon).Stop()
	w.workers.Wait()
	for _, s := range w.idle {
		s.close()
	}
}

// next starts a write on an idle session or on a new one.
func (w *writer) next(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.ledger.now()
	progress := w.ledger.progress()
	loggingIn := w.pruneConnecting(now)
	bursting := len(w.burst.sessions) > 0 && now-progress.steady.end < interval
	if bursting || progress.attempts >= w.ledger.limit {
		return
	}

	if last := len(w.idle) - 1; last >= 0 {
		s := w.idle[last]
		w.idle = w.idle[:last]
		w.send(ctx, s)
		return
	}

	total := 0
	for _, n := range w.inFlight {
		total += n
	}

	onlySlow := total >= maxWritesPerServer && now-progress.steady.end < suspectAfter
	if !loggingIn && !onlySlow && total < maxWritesInFlight && now >= w.notBefore {
		w.open(ctx, now)
	}
}

// pruneConnecting cancels excess connection attempts. It reports whether a login is making progress, in
// which case a new attempt would only slow the server down.
func (w *writer) pruneConnecting(now time.Duration) (loggingIn bool) {
	var kept, silent []*connection
	answered := 0
	for _, c := range w.connecting {
		heard := time.Duration(c.heard.Load())
		switch {
		case loggingIn, heard != 0 && answered == maxLogins:
			c.cancel()
			continue
		case heard == 0:
			silent = append(silent, c)
		default:
			answered++
			loggingIn = now-heard < suspectAfter
		}
		kept = append(kept, c)
	}

	if len(silent) >= maxSilent {
		// Keep the oldest attempt, in case the server is only very slow.
		silent[1].cancel()
		kept = slices.DeleteFunc(kept, func(c *connection) bool { return c == silent[1] })
	}

	w.connecting = kept
	return loggingIn || answered == maxLogins
}

func (w *writer) cancelConnecting() {
	for _, c := range w.connecting {
		c.cancel()
	}
	w.connecting = nil
}

// open connects in the background and then writes. The caller holds the lock.
func (w *writer) open(ctx context.Context, started time.Duration) {
	login, cancel := context.WithTimeout(ctx, loginTimeout)
	c := &connection{cancel: cancel}
	w.connecting = append(w.connecting, c)
	w.workers.Go(func() {
		defer cancel()
		s, err := w.connect(login, func(e loginEvent) {
			switch e {
			case serverAccepted:
				w.mu.Lock()
				defer w.mu.Unlock()
				// Ignore dials after the login. The PostgreSQL driver uses them to cancel a statement.
				if slices.Contains(w.connecting, c) {
					w.notBefore = w.ledger.now() + loginInterval
				}
			case serverSentData:
				c.heard.Store(int64(w.ledger.now()))
			case redirected:
				c.heard.Store(0)
			}
		})
		w.mu.Lock()
		defer w.mu.Unlock()
		i := slices.Index(w.connecting, c)
		switch {
		case i < 0 && err == nil:
			w.workers.Go(s.close)
		case i < 0: // a cancellation is not a failure of the database
		case err != nil:
			w.connecting = slices.Delete(w.connecting, i, i+1)
			w.ledger.connectFailed(started, err)
			if errors.Is(err, errDenied) {
				w.notBefore = w.ledger.now() + loginInterval
			}
		default:
			w.connecting = slices.Delete(w.connecting, i, i+1)
			if w.send(ctx, s) {
				w.cancelConnecting()
			}
		}
	})
}

// send starts a write in the background. If the server already has maxWritesPerServer pending writes,
// send closes the session and returns false. The caller holds the lock.
func (w *writer) send(ctx context.Context, s session) bool {
	server := s.server()
	if w.inFlight[server] >= maxWritesPerServer {
		w.workers.Go(s.close)
		return false
	}
	w.inFlight[server]++
	w.workers.Go(func() {
		err := w.commit(ctx, s)
		for err == nil && w.awaitBurst(s) {
			err = w.commit(ctx, s)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.burst.release(s)

		w.inFlight[server]--
		if w.inFlight[server] == 0 {
			delete(w.inFlight, server)
		}

		if err != nil || len(w.idle) >= maxWritesPerServer {
			w.workers.Go(s.close)
		} else {
			w.idle = append(w.idle, s)
		}
	})
	return true
}

// awaitBurst waits until the next write of the burst is due. It returns false if s has no such write.
func (w *writer) awaitBurst(s session) bool {
	w.mu.Lock()
	wait, ok := w.burst.reserve(s, w.ledger.now())
	w.mu.Unlock()
	time.Sleep(wait)
	return ok
}

// commit performs and records one write. It checks the server's role each time, because a session can outlive a
// switchover.
func (w *writer) commit(ctx context.Context, s session) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	number := w.ledger.begin()
	started := time.Now()
	err := s.checkPrimary(ctx)
	check := time.Since(started)
	if err != nil {
		err = classified{err, errRejected} // the write was not sent
	} else {
		err = s.write(ctx, number)
	}

	// The latency is that of the slower step. An application needs one round trip, but a stall can hit either.
	w.ledger.finish(number, s.server(), min(check, time.Since(started)-check), err)
	return err
}
