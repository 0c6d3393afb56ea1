package usage

import (
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// watchAfterFault covers the recovery period of a report.
	watchAfterFault = 90 * time.Second
	// watchAfterRequest is longer than the interval at which guards fetch measurements.
	watchAfterRequest = 30 * time.Second
)

// PeerTracker measures the network between instances and their peers. Listing sockets is expensive, so
// it normally reuses the lists of a Surveyor, which provide the baseline. It polls by itself only while an
// instance has a fault or is watched. The zero value is ready for concurrent use.
type PeerTracker struct {
	mu        sync.Mutex
	instances map[string]*tracked
}

type tracked struct {
	watchedUntil time.Time
	polled       time.Time
	sockets      map[uint64]socketCounters // by cookie
	// idle has the peers of the last poll, without their traffic.
	idle    []state.Peer
	network *state.NetworkUsage
	hits    map[string]uint64 // by fault; nil before the first Take
	pending state.PeerTraffic
}

type socketCounters struct {
	roundTrip                time.Duration
	delivered, retransmitted uint32
}

// WithPeerTracker passes the sockets that each survey lists to a tracker.
func WithPeerTracker(t *PeerTracker) Option { return func(s *Surveyor) { s.peers = t } }

// Begin sets the instances to track and forgets all others.
func (t *PeerTracker) Begin(instances []state.Instance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	kept := make(map[string]*tracked, len(instances))
	for i := range instances {
		id := instances[i].ID

		kept[id] = t.instances[id]
		if kept[id] == nil {
			kept[id] = &tracked{}
		}
	}
	t.instances = kept
}

// Watch makes Take poll an instance for a short time.
func (t *PeerTracker) Watch(id string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := t.instances[id]; k != nil {
		k.watchedUntil = now.Add(watchAfterRequest)
	}
}

// Take returns the measurements since the previous call. faults lists all faults on the node.
func (t *PeerTracker) Take(procRoot string, in *state.InstanceStatus, faults []state.Fault, now time.Time) (state.PeerTraffic, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.instances[in.ID]
	if k == nil {
		return state.PeerTraffic{}, nil
	}
	var err error
	if now.Before(k.watchedUntil) || slices.ContainsFunc(faults, func(f state.Fault) bool { return concerns(&f, in.ID, now) }) {
		var sockets []socket

		sockets, err = established(procRoot, &in.Instance)
		if sockets != nil {
			k.observe(sockets, now)
		}
	}
	k.count(in, faults)
	taken := k.pending
	k.pending = state.PeerTraffic{}
	return taken, err
}

// concerns reports whether a fault is active on an instance or ended recently.
func concerns(f *state.Fault, id string, now time.Time) bool {
	recent := f.Phase == state.FaultActive || now.Sub(f.Ended) < watchAfterFault
	return recent && (f.Instance == id || strings.HasPrefix(f.Kind, "node-"))
}

// surveyed lets a survey that started at the given time record its result. t can be nil.
func (t *PeerTracker) surveyed(id string, at time.Time, record func(*tracked)) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	// While Take is polling, the survey's list may be older than the latest poll.
	if k := t.instances[id]; k != nil && at.Sub(k.polled) > surveyEvery/3 {
		record(k)
	}
}

// observe compares the sockets with the previous poll. Loopback connections do not cross the network.
func (k *tracked) observe(sockets []socket, now time.Time) {
	previous := k.sockets
	since := k.polled
	k.sockets = make(map[uint64]socketCounters, len(previous))
	k.polled = now
	var peers []state.Peer
	index := map[netip.Addr]int{}
	for _, s := range sockets {
		address := s.client.Addr()
		if address.IsLoopback() {
			continue
		}

		i, ok := index[address]
		if !ok {
			i = len(peers)
			index[address] = len(peers)
			peers = append(peers, state.Peer{Address: address})
		}

		old := previous[s.cookie]
		counters := socketCounters{s.roundTrip, s.delivered, s.retransmitted}
		k.sockets[s.cookie] = counters
		p := &peers[i]
		p.Connections++
		p.Retransmissions += int64(s.retransmitted - min(s.retransmitted, old.retransmitted))
		if rtt, fresh := counters.roundTripSince(old); fresh {
			p.RoundTripSum += rtt
			p.Samples++
		}
	}

	k.idle = make([]state.Peer, len(peers))
	for i, p := range peers {
		k.idle[i] = state.Peer{Address: p.Address, Connections: p.Connections}
	}
	if !since.IsZero() {
		k.pending = k.pending.Plus(state.PeerTraffic{Polled: now.Sub(since), Peers: peers})
	}
}

// observeIdle is observe for sockets that have not changed.
func (k *tracked) observeIdle(now time.Time) {
	if !k.polled.IsZero() {
		k.pending = k.pending.Plus(state.PeerTraffic{Polled: now.Sub(k.polled), Peers: k.idle})
		k.polled = now
	}
}

// roundTripSince estimates the round-trip time of the segments that were acknowledged since old. The kernel's
// value never changes on an idle socket, and each acknowledgement moves it by only 1/8 of the difference
// (RFC 6298). Removing the weight of the old value keeps a fault from lingering on rarely used connections.
func (c socketCounters) roundTripSince(old socketCounters) (rtt time.Duration, fresh bool) {
	acknowledged := c.delivered - old.delivered
	if acknowledged == 0 || c.roundTrip == 0 {
		return 0, false
	}
	if old.roundTrip == 0 {
		return c.roundTrip, true
	}
	weight := math.Pow(7.0/8, float64(acknowledged))
	return max(time.Microsecond, time.Duration((float64(c.roundTrip)-weight*float64(old.roundTrip))/(1-weight))), true
}

// count adds resets and failed connects. Injected ones are added from the faults' hits, because they
// happen outside the instance's TCP stack.
func (k *tracked) count(in *state.InstanceStatus, faults []state.Fault) {
	old := k.network

	k.network = nil
	if in.Usage != nil {
		k.network = in.Usage.Network
	}

	if now := k.network; old != nil && now != nil {
		k.pending.Counted = true
		k.pending.Resets += max(0, now.ReceivedResets-old.ReceivedResets)
		k.pending.FailedConnects += max(0, now.ListenDrops-old.ListenDrops)
	}
	previous := k.hits
	k.hits = map[string]uint64{}
	for i := range faults {
		f := &faults[i]
		if f.Instance != in.ID {
			continue
		}
		k.hits[f.UID] = f.Hits
		switch hits := int64(f.Hits - min(f.Hits, previous[f.UID])); {
		case previous == nil:
		case f.Kind == "net-refuse":
			k.pending.FailedConnects += hits
		case f.Kind == "net-reset":
			k.pending.Resets += hits
		}
	}
}
