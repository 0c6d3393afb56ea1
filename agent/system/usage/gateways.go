package usage

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// gatewayInterval gives each step of the history at least one sample of a gateway's pool.
const gatewayInterval = 4 * time.Second

// clockSlack covers the time between the reading of the requests and the start of a sample.
const clockSlack = time.Second

// GatewayTracker lists the connections of gateways in the background. The zero value is ready for use.
type GatewayTracker struct {
	mu     sync.Mutex
	busy   bool
	due    time.Time
	latest map[string]gatewaySample // replaced, never modified
	err    error
}

type gatewaySample struct {
	state.Gateway
	// queued contains the cookies of the sockets in the listen queue.
	queued map[uint64]bool
}

// Report adds the latest samples to a snapshot, and starts the next ones if they are due. It does not block.
func (t *GatewayTracker) Report(procRoot string, next *state.Snapshot, now time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var gateways []state.InstanceStatus
	for i := range next.Instances {
		in := &next.Instances[i]
		if !in.Engine.Gateway() {
			continue
		}
		if sample, ok := t.latest[in.ID]; ok {
			in.Gateway = &sample.Gateway
		}
		gateways = append(gateways, *in)
	}

	if len(gateways) == 0 {
		t.latest = nil
		t.err = nil
	} else if !t.busy && !now.Before(t.due) {
		t.busy = true
		t.due = now.Add(gatewayInterval)
		go t.sample(procRoot, next.NodeName, gateways, t.latest)
	}
	return t.err
}

func (t *GatewayTracker) sample(procRoot, node string, gateways []state.InstanceStatus, before map[string]gatewaySample) {
	samples := map[string]gatewaySample{}
	began := time.Now()
	var errs []error
	for i := range gateways {
		in := &gateways[i]
		if sockets, err := listGatewaySockets(procRoot, &in.Instance); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
		} else {
			samples[in.ID] = sockets.sample(node, in, time.Since(began), before[in.ID])
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = false
	t.latest = samples
	t.err = errors.Join(errs...)
	t.due = t.due.Add(20 * time.Since(began)) // limits the cost of large gateways to 5% of a CPU
}

// sample combines the sockets with an instance's requests, which were counted up to age before them.
func (g gatewaySockets) sample(node string, in *state.InstanceStatus, age time.Duration, before gatewaySample) gatewaySample {
	s := gatewaySample{queued: map[uint64]bool{}}
	s.Backends = g.backends(scope{node, in.NetNS}, in.Ports)
	if st := in.Statements; st != nil && !in.Engine.Traits().OpaquePool {
		usable := s.Connections()
		// The requests of mongos can wait for a change of the topology, which needs no connection.
		if in.Engine != state.Mongos && st.InFlight > 0 {
			s.Unused = g.silentBackends(in.Ports, st.OldestInFlight+age+clockSlack)
		}

		occupied := s.Unused
		if in.Engine == state.PgBouncer { // other gateways may start a transaction without a connection
			occupied = max(occupied, st.IdleTransactions)
		}
		s.Waiting = max(0, st.InFlight-st.Blocked-max(0, usable-occupied))
	}
	ports := in.ClientPorts()
	for _, c := range g.tcp {
		if c.inode == 0 && slices.Contains(ports, c.port) {
			s.queued[c.cookie] = true
			if before.queued[c.cookie] {
				s.Unaccepted++
			}
		}
	}
	return s
}

// silentBackends counts the gateway's own TCP connections that have carried no data for some time. A connection
// cannot be serving a request that has arrived since.
func (g gatewaySockets) silentBackends(ports []uint16, since time.Duration) (n int) {
	for _, c := range g.tcp {
		if g.isBackend(c, ports) && c.silent > since {
			n++
		}
	}

	return n
}
