package fleet

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
)

const (
	// watchInterval is how often an agent sends its status if nothing changes.
	watchInterval = 5 * time.Second
	// staleAfter is the age at which a status expires.
	staleAfter = 3 * watchInterval
	// minBackoff and maxBackoff bound the reconnection backoff.
	minBackoff = 500 * time.Millisecond
	maxBackoff = 15 * time.Second
	// connectSpacing is the average time between connection attempts when many agents are added together.
	connectSpacing = 3 * time.Millisecond
	// headStart is the longest extra delay of other connections in favor of priority nodes.
	headStart = time.Second
	// restartGrace is how long an agent may be disconnected before the metrics count it. During an
	// upgrade of a large cluster, some agent is always restarting.
	restartGrace = 5 * time.Minute
	// minVersion is the first protocol with epochs, leases and policies.
	minVersion = 2
)

// Endpoint is the address of one node's agent.
type Endpoint struct {
	Node string
	// Address is host:port.
	Address string
	// PodUID distinguishes a new agent from its predecessor at the same address.
	PodUID string
	// Ready is the pod's readiness. The fleet also connects to unready agents, so that their faults can
	// be stopped.
	Ready bool
}

// Options configures a Fleet.
type Options struct {
	// TLSDir holds tls.crt, tls.key and ca.crt.
	TLSDir string
	// ServerName is the DNS name that an agent's certificate must carry.
	ServerName string
	// OnChange is called when the status or the connection state of a node's agent changes. It must not
	// block, and may be nil.
	OnChange func(node string)
	// OnFaults is called instead of OnChange if only faults have changed. It defaults to OnChange.
	OnFaults func(node string)
	Log      *slog.Logger
}

// Fleet manages the connections to all agents.
type Fleet struct {
	files    *files
	onChange func(string)
	onFaults func(string)
	log      *slog.Logger
	stale    time.Duration
	overdue  time.Duration
	knock    func(ctx context.Context, address string) bool
	pause    time.Duration
	epoch    atomic.Uint64
	sessions atomic.Uint64
	// connecting lines up the connections that wait for CPU time.
	connecting *semaphore.Weighted

	mu        sync.Mutex
	endpoints map[string]Endpoint
	peers     map[string]*peer
	first     map[string]bool
	// lastSeen is the time of each node's latest status. Entries expire after a few minutes.
	lastSeen map[string]time.Time
	rosters  map[string]Roster
}

// New returns an empty Fleet. It opens no connections until SetEpoch is called.
func New(o Options) *Fleet {
	f := &Fleet{
		files:    newFiles(o.TLSDir, o.ServerName, o.Log),
		onChange: o.OnChange, onFaults: o.OnFaults, log: o.Log, stale: staleAfter, pause: minBackoff,
		overdue: overdueAfter, knock: knock,
		endpoints: map[string]Endpoint{}, peers: map[string]*peer{}, lastSeen: map[string]time.Time{},
		rosters: map[string]Roster{}, connecting: semaphore.NewWeighted(1),
	}
	if f.onChange == nil {
		f.onChange = func(string) {}
	}

	if f.onFaults == nil {
		f.onFaults = f.onChange
	}
	return f
}

// First sets the priority nodes, to which the fleet connects before all others. The caller must not
// modify the map afterwards.
func (f *Fleet) First(nodes map[string]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.first = nodes
}

// Set replaces the list of agents. It reconnects to those whose address or pod has changed, and
// disconnects from those that are not listed. It does not wait for new connections.
func (f *Fleet) Set(all []Endpoint) {
	f.mu.Lock()
	want := make(map[string]Endpoint, len(all))
	for _, e := range all {
		want[e.Node] = e
	}

	var gone []*peer
	var changed []string
	for node, old := range f.endpoints {
		e, ok := want[node]
		if ok && e == old {
			continue
		}
		changed = append(changed, node)
		if p := f.peers[node]; p != nil && (!ok || e.Address != old.Address || e.PodUID != old.PodUID) {
			p.cancel()
			gone = append(gone, p)
			delete(f.peers, node)
		}
	}

	for node := range want {
		if _, ok := f.endpoints[node]; !ok {
			changed = append(changed, node)
		}
	}

	f.endpoints = want
	maps.DeleteFunc(f.lastSeen, func(_ string, at time.Time) bool { return time.Since(at) > restartGrace })
	f.forgetRosters()
	f.startMissing()
	f.mu.Unlock()
	for _, p := range gone {
		<-p.done
	}

	for _, node := range changed {
		f.onChange(node)
	}
}

// startMissing connects to every agent that has no connection, when leading.
// The caller holds mu.
func (f *Fleet) startMissing() {
	if f.epoch.Load() == 0 {
		return
	}

	missing := len(f.endpoints) - len(f.peers)
	for node, e := range f.endpoints {
		if f.peers[node] != nil {
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		p := &peer{fleet: f, node: node, address: e.Address, cancel: cancel, done: make(chan struct{})}
		f.peers[node] = p
		go p.run(ctx, f.startDelay(node, missing))
	}
}

// startDelay staggers the connections to the missing agents, so that their handshakes do not all run together.
// Priority nodes connect immediately. The caller holds mu.
func (f *Fleet) startDelay(node string, missing int) time.Duration {
	if f.first[node] {
		return 0
	}
	wait := time.Duration(rand.Int64N(int64(missing)*int64(connectSpacing) + 1))
	if len(f.first) > 0 {
		wait += min(headStart, time.Duration(missing)*connectSpacing)
	}
	return wait
}

// awaitTurn keeps a thousand handshakes from delaying the leases on priority nodes. It returns false if ctx ends first.
func (f *Fleet) awaitTurn(ctx context.Context, node string) bool {
	f.mu.Lock()
	urgent := f.first[node]
	f.mu.Unlock()

	if urgent {
		return true
	}

	err := f.connecting.Acquire(ctx, 1)
	if err != nil {
		return false
	}
	defer f.connecting.Release(1)

	return pace.Connection.Yield(ctx) == nil
}

// SetEpoch sets the leader's fencing epoch. 0 means that this controller is not the leader, and closes
// all connections before SetEpoch returns.
func (f *Fleet) SetEpoch(epoch uint64) {
	f.epoch.Store(epoch)
	f.mu.Lock()
	var gone []*peer
	if epoch == 0 {
		for node, p := range f.peers {
			p.cancel()
			gone = append(gone, p)
			delete(f.peers, node)
		}
	}

	f.startMissing()
	f.mu.Unlock()
	for _, p := range gone {
		<-p.done
	}
}

// Epoch returns the fencing epoch, or 0 if this controller is not the leader.
func (f *Fleet) Epoch() uint64 { return f.epoch.Load() }

// Close closes all connections and forgets the agents.
func (f *Fleet) Close() {
	f.Set(nil)
	f.SetEpoch(0)
}

// find returns the connection to a node's agent, or why there is none.
func (f *Fleet) find(node string) (*peer, Endpoint, error) {
	if f.epoch.Load() == 0 {
		return nil, Endpoint{}, &Error{Node: node, Reason: NotLeading}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	e, ok := f.endpoints[node]
	if !ok || f.peers[node] == nil {
		return nil, Endpoint{}, &Error{Node: node, Reason: Missing}
	}
	return f.peers[node], e, nil
}

// Status is an agent's latest status.
type Status struct {
	// Reply is shared: it must not be changed.
	Reply *agentpb.StatusReply
	// At is when the status arrived, by the controller's clock.
	At time.Time
	// Session identifies the connection on which the status arrived.
	Session uint64
	// Ahead is how far the agent's clock is ahead of the controller's, or 0 if they agree. The
	// timestamps in Reply are already converted to the controller's clock.
	Ahead time.Duration
	// NodeSilent is true if the next status is overdue and the node does not respond to Knock.
	NodeSilent bool
}

// Status returns the latest status of a node's agent. With an error, the status is empty unless the
// Reason is NotReady.
func (f *Fleet) Status(node string) (Status, error) {
	p, e, err := f.find(node)
	if err != nil {
		return Status{}, err
	}

	s, err := p.status()
	if err != nil {
		return Status{}, err
	}
	if time.Since(s.At) > f.stale {
		return Status{}, &Error{Node: node, Reason: Stale}
	}
	if !e.Ready {
		return s, &Error{Node: node, Reason: NotReady}
	}
	return s, nil
}

// Apply sends a copy of a request with this controller's epoch to a node's agent, and waits for the
// reply. If session is not 0, it sends the request only within that session. An *Error means that
// nothing was sent. For other errors, Uncertain reports whether the agent may have executed the request.
func (f *Fleet) Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	p, _, err := f.find(node)
	if err != nil {
		return nil, err
	}

	c, err := p.clientFor(session)
	if err != nil {
		return nil, err
	}

	epoch := f.epoch.Load()
	if epoch == 0 {
		return nil, &Error{Node: node, Reason: NotLeading}
	}

	stamped := proto.Clone(r).(*agentpb.ApplyRequest)
	stamped.Epoch = epoch
	return c.Apply(ctx, stamped)
}

// CertificateExpires returns when the client certificate expires, or zero if none is loaded.
func (f *Fleet) CertificateExpires() time.Time {
	config, err := f.files.current()
	if err != nil {
		return time.Time{}
	}
	return config.Certificates[0].Leaf.NotAfter
}

// markSeen records that a node's agent has sent a status.
func (f *Fleet) markSeen(node string, at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lastSeen[node] = at
}

// mayBeRestarting reports whether a disconnected agent was connected recently. The caller holds mu.
func (f *Fleet) mayBeRestarting(node string) bool {
	at, ok := f.lastSeen[node]
	return ok && time.Since(at) < restartGrace
}

// Count returns the number of agents by state, which is "connected" or a Reason. It omits agents that
// may be restarting.
func (f *Fleet) Count() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	counts := map[string]int{}
	for node, p := range f.peers {
		if _, err := p.status(); err == nil {
			counts["connected"]++
		} else if !f.mayBeRestarting(node) {
			counts[string(reasonOf(err, nil))]++
		}
	}
	return counts
}

// Without counts how many of the nodes have no agent and had none recently. It returns 0 if this
// controller is not the leader.
func (f *Fleet) Without(nodes map[string]bool) int {
	if f.Epoch() == 0 {
		return 0
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	n := 0
	for node := range nodes {
		if f.peers[node] == nil && !f.mayBeRestarting(node) {
			n++
		}
	}
	return n
}
