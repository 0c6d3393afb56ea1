package activeprobe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/budget"
)

const (
	// timeout limits one request. serverTimeout is the statement timeout on the server. It is shorter,
	// so that the server's error arrives first.
	timeout       = 2 * time.Second
	serverTimeout = 1900 * time.Millisecond
	lockTimeout   = time.Second
	// The worker closes the connection after maxTimeouts consecutive timeouts. After closing maxHung
	// connections with unanswered requests, it keeps the next one open and waits. That wait grows from
	// minHangWait to maxHangWait.
	maxTimeouts = 3
	maxHung     = 2
	minHangWait = 4 * time.Minute
	maxHangWait = time.Hour
	// maxBackoff is the longest pause between attempts. authPause is the shortest pause before the
	// worker rereads a missing or rejected secret.
	maxBackoff = time.Minute
	authPause  = 30 * time.Second
)

// Target is an instance to probe.
type Target struct {
	ID string
	// LoginID is the key of the entry in a File. The default is ID.
	LoginID string `json:",omitempty"`
	// Namespace contains the secret. It is empty outside Kubernetes.
	Namespace string
	Engine    state.Engine
	// PID is the server's main process. PIDs lists all processes of the instance.
	PID   int
	PIDs  []int
	Ports []uint16
	Spec  state.ProbeSpec
	// TCP is set by the prober if the unix socket rejects password logins.
	TCP bool `json:",omitempty"`
	// Encrypt is set by the prober if a server without a usable unix socket requires TLS, and there is no CA.
	Encrypt bool `json:",omitempty"`
	// awaitSocket prevents the fallback to TCP when the unix socket is slow or busy. The account may not
	// be valid over TCP.
	awaitSocket bool
	// own records the statements of the sessions. It can be nil.
	own *ownDigests
}

// Login contains the credentials for a server.
type Login struct {
	Username string
	Password []byte `json:"-"`
	// CA is a PEM bundle for state.TLSVerifyCA.
	CA []byte
	// settings contains the probe's settings for a login without a password. It is part of the fingerprint,
	// so changing the settings allows another attempt after a rejection.
	settings string
	// other is the second password of a rotation, and pendingUntil the time in KeyPendingUntil.
	other        []byte
	pendingUntil time.Time
}

// wipe overwrites the passwords.
func (l *Login) wipe() {
	clear(l.Password)
	clear(l.other)
}

// login returns the credentials for a target.
func (p *Prober) login(ctx context.Context, t Target) (*Login, error) {
	switch {
	case t.Spec.SocketUser == "":
		return p.secrets.Login(ctx, t)
	case !t.Engine.Traits().SocketLogin:
		return nil, errors.New("socketUser is supported only for PostgreSQL, MySQL, MariaDB and Percona Server")
	}
	return &Login{Username: t.Spec.SocketUser, settings: fmt.Sprint(t.Spec)}, nil
}

// Secrets reads credentials. The caller must wipe the result after use. Errors are shown to users, so
// they may name a missing key or secret but must not contain its values.
type Secrets interface {
	Login(ctx context.Context, t Target) (*Login, error)
}

// Dial opens a connection to a target's server.
type Dial func(ctx context.Context, t Target) (net.Conn, error)

// Prober probes targets. Set and Results may be called from any goroutine and
// do not block; nothing is probed before Run.
type Prober struct {
	// Budgets limits the statistics that the prober reads, together with the optional work of those who borrow its logins.
	Budgets budget.Ledger

	secrets Secrets
	dial    Dial
	engines map[state.Engine]engine
	// jitter returns a random number between 0 and 1.
	jitter   func() float64
	refusals *refusals
	exits    *exitWatch
	// changed wakes Run after Set.
	changed chan struct{}

	mu      sync.Mutex
	targets map[string]Target
	workers map[string]*worker
}

// New returns a prober that reads credentials from secrets and connects with dial.
func New(secrets Secrets, dial Dial) *Prober {
	store := newRefusals()
	return &Prober{
		secrets: secrets, dial: dial, engines: engines(), jitter: mathrand.Float64, refusals: store, exits: newExitWatch(store),
		changed: make(chan struct{}, 1), targets: map[string]Target{}, workers: map[string]*worker{},
	}
}

// Restore loads the rejected logins that a previous agent saved. data is nil if nothing was saved. Call
// Restore before Run.
//
// The prober calls save whenever this state changes, even if Restore returned an error and loaded
// nothing. The state contains fingerprints of secrets and their HMAC key, but no passwords. While save
// blocks, all logins wait.
func (p *Prober) Restore(data []byte, save func([]byte)) error {
	p.refusals.save = save
	return p.refusals.restore(data)
}

// Engines returns the engines whose servers can be probed, in alphabetical order.
// The API admits a probe for these and no others.
func Engines() []state.Engine { return slices.Sorted(maps.Keys(engines())) }

// Able reports whether servers of that engine can be probed.
func Able(e state.Engine) bool {
	_, ok := engines()[e]
	return ok
}

// Set replaces the targets. An existing target keeps its connection unless its server or probe settings
// have changed. A target with an unsupported engine is not contacted, and its result reports the reason.
func (p *Prober) Set(targets []Target) {
	p.mu.Lock()
	p.targets = make(map[string]Target, len(targets))
	for _, t := range targets {
		p.targets[t.ID] = t
	}
	p.mu.Unlock()
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// Soon resets an instance's backoff and probes it immediately. Call it when the cause of an outage, such
// as a fault, has ended. It does not interrupt a request in flight or retry a rejected login early.
func (p *Prober) Soon(id string) {
	w := p.workerOf(id)
	if w == nil {
		return
	}

	w.mu.Lock()
	t := w.wanted
	w.mu.Unlock()
	p.exits.excuse(t)
	select {
	case w.soon <- struct{}{}:
	default:
	}
}

// Results returns a copy of the latest results, by instance ID.
func (p *Prober) Results() map[string]*state.Active {
	p.mu.Lock()
	workers := maps.Clone(p.workers)
	out := make(map[string]*state.Active, len(p.targets))
	for id, t := range p.targets {
		if !p.supports(t) {
			out[id] = unknownEngine(t.Engine)
		}
	}

	p.mu.Unlock()
	for id, w := range workers {
		if out[id] == nil {
			out[id] = w.result()
		}
	}
	return out
}

// supports reports whether the target's engine can be probed.
func (p *Prober) supports(t Target) bool {
	_, ok := p.engines[t.Engine]
	return ok
}

// unknownEngine is the result of a target that cannot be probed.
func unknownEngine(e state.Engine) *state.Active {
	f := Failure{Reason: ReasonEngine, Detail: fmt.Sprintf("%q cannot be probed; supported engines: %v", e, Engines())}
	return &state.Active{Probes: []state.ActiveProbe{{Kind: state.ProbeRead, Err: f.Error()}}}
}

// Run probes until ctx ends; then all connections are closed and it returns nil.
func (p *Prober) Run(ctx context.Context) error {
	p.syncWorkers(ctx)
	for {
		var poll <-chan time.Time
		if p.exits.judge() {
			poll = time.After(exitPoll)
		}

		select {
		case <-ctx.Done():
			p.Set(nil)
			p.syncWorkers(ctx)
			p.exits.judge()
			return nil
		case <-p.changed:
			p.syncWorkers(ctx)
		case <-p.exits.started:
		case <-poll:
		}
	}
}

// syncWorkers starts and stops workers so that each target has one.
func (p *Prober) syncWorkers(ctx context.Context) {
	p.mu.Lock()
	targets := maps.Clone(p.targets)
	maps.DeleteFunc(targets, func(_ string, t Target) bool { return !p.supports(t) })
	var gone []*worker
	for id, w := range p.workers {
		if _, ok := targets[id]; !ok {
			gone = append(gone, w)
			delete(p.workers, id)
		}
	}

	p.mu.Unlock()
	for _, w := range gone {
		w.cancel()
	}

	for _, w := range gone {
		// Wait, so that an instance never has two probe connections.
		<-w.done
		p.exits.release(w.target.ID)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for id, t := range targets {
		if w, ok := p.workers[id]; ok {
			w.retarget(t)
		} else if ctx.Err() == nil {
			p.workers[id] = p.startWorker(ctx, t)
		}
	}
}

// startWorker is called with mu held.
func (p *Prober) startWorker(ctx context.Context, t Target) *worker {
	ctx, cancel := context.WithCancel(ctx)
	w := &worker{prober: p, wanted: t, target: t, cancel: cancel, done: make(chan struct{}), soon: make(chan struct{}, 1)}
	w.failures = map[string]map[string]uint64{}
	w.inspectNow = make(chan struct{}, 1)
	w.processSeen = time.Now()
	w.own = newOwnDigests(time.Now())
	go w.run(ctx)
	return w
}
