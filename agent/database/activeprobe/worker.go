package activeprobe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// worker probes one instance. Only its own goroutine uses the fields that mu does not guard.
type worker struct {
	prober *Prober
	cancel context.CancelFunc
	done   chan struct{}
	// soon triggers the next probe immediately.
	soon chan struct{}
	// inspectNow triggers the optional queries that are due.
	inspectNow chan struct{}
	own        *ownDigests

	// target is the current target. conn and session are nil while the worker is disconnected. call is
	// the request in flight.
	target  Target
	conn    *limitedConn
	session session
	call    *call
	// began is when the request in flight was sent. secret is the fingerprint of the most recently read
	// secret.
	began  time.Time
	secret string
	// attempt says which of that secret's passwords is in use.
	attempt attempt
	// loggedIn is true once the latest login has succeeded.
	loggedIn *atomic.Bool
	// timeouts and fails count consecutive timeouts and failures.
	timeouts, fails int
	// slowSockets counts the logins that ended with errSlowSocket since the socket last worked.
	slowSockets atomic.Int32
	// encrypt is Target.Encrypt for the current server process.
	encrypt atomic.Bool
	// encrypted is true once that process has completed a TLS handshake of the connect probe.
	encrypted bool
	// hungReads and hungWrites count the connections that were closed with an unanswered request, since
	// this server process last answered. Those sessions may still exist, because a blocked server thread
	// does not notice a disconnect.
	hungReads, hungWrites int
	// writeAt is when the next heartbeat is due. writeFails counts consecutive failed heartbeats.
	writeAt    time.Time
	writeFails int
	// understoodPID is the server process that last answered a read.
	understoodPID int
	// processSeen is when the worker first saw the current server process.
	processSeen time.Time
	// overTCP is true if the latest attempt to connect has opened a TCP connection.
	overTCP bool
	ports   portSearch
	stalled *stalledQuery
	// wasOnTime is true if the previous reading showed no high lag.
	wasOnTime bool

	mu     sync.Mutex
	wanted Target
	// verifiedSecret is the fingerprint of the secret of the last successful login. relogin requests a new login,
	// because a caller of Lend needs the current secret to be verified.
	verifiedSecret string
	relogin        bool
	active         state.Active
	failures       map[string]map[string]uint64
	inspection     inspection
	// watchUntil is the end of WatchPromotion.
	watchUntil time.Time
	// logins counts the logins that have succeeded or were rejected.
	logins int
}

// retarget sets the target for the next probe.
func (w *worker) retarget(t Target) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wanted = t
}

// result returns a copy of the latest result.
func (w *worker) result() *state.Active {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := w.active
	a.Probes = slices.Clone(a.Probes)
	for i := range a.Probes {
		a.Probes[i].Failures = maps.Clone(w.failures[a.Probes[i].Kind])
	}
	return &a
}

// run probes periodically until ctx ends. A random initial delay spreads the probes of a node's
// instances over the period.
func (w *worker) run(ctx context.Context) {
	defer close(w.done)
	defer w.disconnect()
	defer w.closeStalled()
	wait := time.Duration(w.prober.jitter() * float64(w.target.Spec.Read))
	t := time.NewTimer(wait)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		case <-w.soon:
			w.fails = 0
		case <-w.inspectNow:
			w.inspect(ctx)
			continue
		}

		wait = w.probe(ctx)
		t.Reset(time.Duration(float64(wait) * (0.9 + 0.2*w.prober.jitter())))
		w.inspect(ctx)
	}
}

// probe waits for the request in flight or sends a new one. It returns the delay until the next call.
func (w *worker) probe(ctx context.Context) time.Duration {
	w.mu.Lock()
	next := w.wanted
	relogin := w.relogin
	w.relogin = false
	if next.Spec.Write != state.WriteReplicated {
		w.forgetWrite()
	}

	w.mu.Unlock()
	if relogin && w.call == nil {
		w.disconnect()
	}
	if needsReconnect(w.target, next) {
		w.disconnect()
		w.fails = 0
		w.timeouts = 0
	}

	if w.target.PID != next.PID {
		w.processSeen = time.Now()
		w.encrypt.Store(false)
		w.encrypted = false
		w.hungReads = 0
		w.hungWrites = 0
		w.slowSockets.Store(0)
	}

	w.target = next
	w.setAsideStalled()
	if w.call != nil {
		return w.await(ctx)
	}
	if w.session == nil {
		return w.login(ctx)
	}

	s := w.session
	w.begin(state.ProbeRead, func() outcome {
		r, err := s.Read()
		return outcome{reading: r, session: s, err: err}
	})
	return w.await(ctx)
}

// needsReconnect reports whether switching from target a to b requires a new connection.
func needsReconnect(a, b Target) bool {
	return a.PID != b.PID || a.Engine != b.Engine || a.Namespace != b.Namespace || a.LoginID != b.LoginID || a.Spec != b.Spec
}

// login connects, logs in and reads for the first time.
func (w *worker) login(ctx context.Context) time.Duration {
	if w.sparesServer() {
		return w.target.Spec.Read
	}

	e := w.prober.engines[w.target.Engine]
	greeted := e.greet != nil
	if greeted {
		if f := w.connect(ctx, e); f != nil {
			return w.backoff()
		}
	}

	l, f := w.credentials(ctx)
	if f != nil {
		w.cannotLogIn(f, greeted)
		return max(w.backoff(), authPause)
	}
	if wait, stopped := w.retryDelay(); stopped || wait > 0 {
		l.wipe()
		w.cannotLogIn(nil, greeted)
		return authPause
	}

	t := w.withEncryption(w.target)
	t.awaitSocket = w.slowSockets.Load() < maxSlowSockets
	conn, err := w.open(ctx, t)
	if err != nil {
		l.wipe()
		f := asFailure(err)
		if f == errSlowSocket {
			w.slowSockets.Add(1)
			w.cannotLogIn(f, greeted)
			return w.backoff()
		}
		if f.Reason == ReasonSecret {
			w.cannotLogIn(f, greeted)
			return max(w.backoff(), authPause)
		}

		w.failed(state.ProbeRead, 0, f)
		w.down()
		return w.backoff()
	}

	if unixSocket(conn) {
		w.slowSockets.Store(0)
	}

	w.conn = conn
	loggedIn := &atomic.Bool{}
	w.loggedIn = loggedIn
	t.own = w.own
	conn.onWrite = func(request []byte) {
		if loggedIn.Load() {
			t.own.recordCommand(t, request)
		}
	}
	w.begin(state.ProbeRead, func() outcome {
		defer l.wipe()
		s, err := e.login(conn, t, l)
		if err != nil {
			return outcome{err: err}
		}
		loggedIn.Store(true)
		l.wipe()
		r, err := s.Read()
		return outcome{reading: r, session: s, err: err}
	})
	return w.await(ctx)
}

// open connects to the server within the request timeout.
func (w *worker) open(ctx context.Context, t Target) (*limitedConn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	t.TCP = t.TCP || w.prober.refusals.usesTCP(t.ID)
	conn, err := w.prober.dial(ctx, w.ports.narrow(t))
	w.overTCP = err == nil && !unixSocket(conn)
	if err != nil {
		return nil, err
	}
	w.prober.exits.note(w.target, contactOpened)
	return newLimitedConn(conn), nil
}

// connect runs the connect probe, which does not log in.
func (w *worker) connect(ctx context.Context, e engine) *Failure {
	began := time.Now()
	err := w.greet(ctx, e)
	if err != nil && ctx.Err() == nil {
		f := asFailure(err)
		w.failed(state.ProbeConnect, time.Since(began), f)
		switch {
		case w.triesAnotherPort(f):
		case f.Reason == ReasonTLS:
			w.tlsFailed(f == errPlainServer || f == errNeedsClient)
		case f.Reason == ReasonError:
			w.serverFailed(f)
		case f.Reason == ReasonProtocol:
			w.protocolFailed()
		default:
			w.down()
		}
		return f
	}

	w.portReplied()
	w.succeeded(state.ProbeConnect, time.Since(began))
	return nil
}

// credentials reads the secret.
func (w *worker) credentials(ctx context.Context) (*Login, *Failure) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l, err := w.prober.login(ctx, w.target)
	if err != nil {
		return nil, &Failure{Reason: ReasonSecret, Detail: err.Error()}
	}
	w.secret = w.prober.refusals.fingerprint(l)
	w.choosePassword(l)
	return l, nil
}

// begin starts a request in the background.
func (w *worker) begin(kind string, f func() outcome) {
	w.conn.allow(maxReply)
	w.began = time.Now()
	w.call = start(kind, f)
}

// await waits for the request in flight, up to the timeout, and handles its result.
func (w *worker) await(ctx context.Context) time.Duration {
	t := time.NewTimer(timeout)
	defer t.Stop()
	select {
	case <-w.call.done:
	case <-ctx.Done():
		return 0
	case <-t.C:
		w.noteOutcome(context.DeadlineExceeded)
		return w.timedOut()
	}

	c := w.call
	if c.optional {
		w.finishOptional()
		return 0
	}

	w.call = nil
	if c.kind == state.ProbeWrite {
		w.wrote(c)
		return w.target.Spec.Read
	}
	if c.out.err != nil {
		w.noteOutcome(c.out.err)
	} else {
		w.prober.exits.note(w.target, contactLoggedIn)
	}

	if c.out.session != nil {
		if w.session == nil {
			w.loginSucceeded()
			w.portReplied()
		}
		w.session = c.out.session
	}
	if c.out.err != nil {
		return w.readFailed(ctx, c)
	}

	w.answered(c)
	if !w.writeDue() {
		return w.readPeriod(c)
	}

	s := w.session
	t2 := w.target
	w.begin(state.ProbeWrite, func() outcome { return outcome{session: s, err: s.Write(t2.ID)} })
	return w.await(ctx)
}

// readFailed records a failed login or read.
func (w *worker) readFailed(ctx context.Context, c *call) time.Duration {
	f := asFailure(c.out.err)
	if w.switchesToTLS(ctx, f) || w.switchesToTCP(f) {
		w.disconnect()
		return w.target.Spec.Read
	}
	if w.switchesPassword(f) {
		w.disconnect()
		return 0
	}

	w.failed(c.kind, c.took, f)
	if w.triesAnotherPort(f) {
		return w.backoff()
	}

	login := w.session == nil
	if !f.Answered || login || f.Reason == ReasonAuth {
		w.disconnect()
	}

	switch f.Reason {
	case ReasonAuth:
		// An authentication error in an existing session does not show that the secret is invalid. The
		// next login checks that.
		if login {
			w.loginRejected(f)
		}
		w.timeouts = 0
		w.cannotLogIn(nil, w.prober.engines[w.target.Engine].greet != nil)
		if w.attempt.pending {
			return w.backoff()
		}
		return max(w.backoff(), authPause)
	case ReasonDenied, ReasonSchema:
		w.prober.refusals.accept(w.target.ID)
		w.mu.Lock()
		w.clearStatus()
		up := true
		w.active.Up = &up
		w.mu.Unlock()
		return w.backoff()
	case ReasonSecret:
		w.cannotLogIn(nil, w.prober.engines[w.target.Engine].greet != nil)
		return max(w.backoff(), authPause)
	case ReasonTLS:
		w.tlsFailed(w.prober.engines[w.target.Engine].greet != nil)
		return w.backoff()
	case ReasonProtocol:
		w.protocolFailed()
		return w.backoff()
	case ReasonTimeout:
		w.down()
		return w.afterTimeout(c.kind)
	case ReasonError, ReasonReadOnly:
		w.serverFailed(f)
		return w.backoff()
	}

	if f.ownLimit {
		w.unknown("the server limits the connections of the probe's account or host, so its state is unknown")
	} else {
		w.down()
	}
	return w.backoff()
}

// serverFailed records an error that has no reason of its own. Most such errors concern only the probe.
func (w *worker) serverFailed(f *Failure) {
	switch {
	case f.outage:
		w.down()
	case w.target.Engine == state.OceanBase && f.Detail == tenantElsewhere:
		w.unknown("the server has no unit of the probe's tenant")
		w.mu.Lock()
		defer w.mu.Unlock()
		w.active.Up = new(true)
		w.active.Copy = state.CopyNoData
	default:
		w.unknown("the server answers the probe with an error, so its state is unknown")
	}
}

// answered records the result of a successful read.
func (w *worker) answered(c *call) {
	w.fails = 0
	w.timeouts = 0
	w.hungReads = 0
	w.understoodPID = w.target.PID
	w.succeeded(c.kind, c.took)
	r := c.out.reading
	if r.partial != nil {
		w.failed(c.kind, c.took, r.partial)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	up := true
	a := &w.active
	a.Up = &up
	a.Stopped = ""
	a.Note = r.note
	if w.hungWrites >= maxHung {
		hung := fmt.Sprintf("%d consecutive heartbeats timed out: the next one is sent after %v", w.hungWrites, hangWait(w.hungWrites))
		a.Note = strings.TrimPrefix(a.Note+"; "+hung, "; ")
	}

	if a.Role != r.role {
		w.forgetDurability()
	}

	a.Role = r.role
	a.ReadOnly = r.readOnly
	a.Lag = r.lag
	a.LagBytes = r.lagBytes
	a.Replicating = r.replicating
	a.MultiPrimary = r.multiPrimary
	a.Replication = sanitized(r.replication)
	a.Copy = w.copyOf(r)
	a.Votes = r.votes
	a.Voters = r.voters
	a.HeartbeatAge = r.heartbeatAge
	a.HeartbeatPeriod = 0
	if r.heartbeatAge != nil {
		read := max(w.target.Spec.Read, 1) // heartbeats are written only after a read
		a.HeartbeatPeriod = (w.target.Spec.WritePeriod + read - 1) / read * read
	}

	if !w.prober.engines[w.target.Engine].acceptsHeartbeat(a) {
		w.forgetWrite()
	}
}

func (w *worker) writeDue() bool {
	return w.target.Spec.Write == state.WriteReplicated && w.prober.engines[w.target.Engine].acceptsHeartbeat(&w.active) &&
		!time.Now().Before(w.writeAt)
}

// wrote records the result of a heartbeat.
func (w *worker) wrote(c *call) {
	if c.out.err == nil {
		w.timeouts = 0
		w.writeFails = 0
		w.hungWrites = 0
		w.writeAt = time.Now().Add(w.target.Spec.WritePeriod)
		w.succeeded(c.kind, c.took)
		return
	}

	f := asFailure(c.out.err)
	w.failed(c.kind, c.took, f)
	if !f.Answered {
		w.disconnect()
	}
	w.postponeWrite()
}

// disconnect closes the connection and waits for the request in flight to return. An idle session logs out
// first.
func (w *worker) disconnect() {
	if w.conn == nil {
		return
	}
	if w.session != nil && w.call == nil {
		w.conn.logout(w.session.Close)
	}

	// An error means that the connection is already closed.
	_ = w.conn.Close()
	if w.call != nil {
		<-w.call.done
		w.recordLateRejection(w.call)
	}

	w.conn = nil
	w.session = nil
	w.call = nil
}

// down marks the server as down.
func (w *worker) down() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clearStatus()
	up := false
	w.active.Up = &up
}

// tlsFailed records that a TLS failure prevents the probe. It does not mark the server as down, because
// one incorrect CA would make all servers of a policy appear dead.
func (w *worker) tlsFailed(greeted bool) {
	w.cannotLogIn(nil, greeted)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active.Note = "the server is not queried because TLS fails: check the probe's tls setting and the CA in its secret"
}

// clearStatus clears the fields that come from the server's response. The caller must hold mu.
func (w *worker) clearStatus() {
	a := &w.active
	a.Up = nil
	a.Role = ""
	a.ReadOnly = nil
	a.Lag = nil
	a.LagBytes = nil
	a.Replicating = nil
	a.HeartbeatAge = nil
	a.HeartbeatPeriod = 0
	a.Note = ""
	a.MultiPrimary = false
	a.Counters = nil
	a.AwaitedStandby = ""
	new(inventory).copyTo(a)
	w.forgetDurability()
	a.Replication = nil
	a.Copy = ""
	a.Votes = nil
	a.Voters = 0
}

func (w *worker) succeeded(kind string, took time.Duration) { w.recordProbe(kind, took, nil) }

func (w *worker) failed(kind string, took time.Duration, f *Failure) { w.recordProbe(kind, took, f) }

// recordProbe records the duration and error of a probe.
func (w *worker) recordProbe(kind string, took time.Duration, f *Failure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.active.Probes, func(p state.ActiveProbe) bool { return p.Kind == kind })
	if i < 0 {
		i = len(w.active.Probes)
		w.active.Probes = append(w.active.Probes, state.ActiveProbe{Kind: kind})
	}

	p := &w.active.Probes[i]
	p.Ended = time.Now()
	p.Took = took
	p.Err = ""
	if f == nil {
		return
	}

	p.Err = f.Error()
	if w.failures[kind] == nil {
		w.failures[kind] = map[string]uint64{}
	}
	w.failures[kind][f.Reason]++
}

// asFailure converts err to a Failure, which contains no text from the server or driver.
func asFailure(err error) *Failure {
	var f *Failure
	if errors.As(err, &f) {
		return f
	}
	return transportFailure(err)
}
