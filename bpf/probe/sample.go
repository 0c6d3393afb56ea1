package probe

import (
	"cmp"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// sampler describes the open connections.
type sampler struct {
	*registry
	// sampling guards the following.
	sampling sync.Mutex
	// samples has the threads that were read last.
	samples map[uint32]threadReading
	// silent has the sockets without traffic, by slot.
	silent  map[uint32]silentSockets
	overdue overdueReader
	// peerReads is how many more descriptors the current sample may read for their clients.
	peerReads int
}

// Open is the current activity on a server's connections.
type Open struct {
	Connections int
	// Encrypted connections use TLS, whether or not its text is read. RemotePlain ones had a readable
	// request from an address other than loopback. System call mode knows no addresses and counts none.
	Encrypted, RemotePlain int
	// InFlight are requests without a complete reply.
	InFlight       int
	OldestInFlight time.Duration
	// Blocked counts the requests in flight whose client is not reading the reply, and OldestBlocked is the
	// longest such stall. OldestAtWork is the age of the oldest other request.
	Blocked                     int
	OldestBlocked, OldestAtWork time.Duration
	// Transactions are those open after the last reply.
	Transactions      int
	OldestTransaction time.Duration
	// IdleTransactions are the Transactions without a request in flight.
	IdleTransactions int
}

// Sample has the results of Open, Running and Activity.
type Sample struct {
	Open     map[string]Open
	Running  map[string][]RunningStatement
	Activity map[string][]Activity
	// Silent counts the connections that have sent nothing. A server is absent until its sockets have been listed.
	Silent map[string]int
}

// Sample reads the connections once. While it is called between any two calls of Set, it also removes the closed
// connections, and Set does not read them. A large node's idle connections are rarely read.
func (s *Statements) Sample(minAge time.Duration) (Sample, error) {
	all, err := s.sampleChanges(minAge, MaxInstances)
	return s.withSilent(all), err
}

// SampleActive is like Sample, but only counts the silent connections. With many new servers, that takes several calls.
func (s *Statements) SampleActive(minAge time.Duration) (Sample, error) {
	return s.sampleChanges(minAge, serversPerSample)
}

func (s *Statements) sampleChanges(minAge time.Duration, newServers int) (Sample, error) {
	s.sampling.Lock()
	defer s.sampling.Unlock()
	added, listErr := s.refreshSilent(newServers)
	partial := s.awake.refresh(s.coll.Maps["woken"], s.tables[tableConnections].total) && !added
	scan := s.awake.scan(s.coll.Maps["connections"])
	filter := s.withoutClosed
	switch {
	case !s.sweepDue:
	case partial && time.Since(s.awake.swept) < fullSweepInterval && !s.hasGrown():
		s.awake.wakeDue(s.isDue)
		filter = s.sweeping
	default:
		partial = false
		filter = s.sweepingAll
		s.awake.swept = time.Now()
	}

	if !partial {
		s.awake.forget()
		scan = s.eachConnection
	}

	s.sampled = true
	s.sweepDue = false
	all, err := s.sample(minAge, s.awake.updating(scan, filter, s.checkOf), s.awake.counts)
	if err != nil {
		s.awake = awakeSet{}
	}
	return all, errors.Join(listErr, err)
}

// sampleAll reads all connections, and removes none.
func (sa *sampler) sampleAll(minAge time.Duration) (Sample, error) {
	sa.sampling.Lock()
	defer sa.sampling.Unlock()
	_, listErr := sa.refreshSilent(MaxInstances)
	all, err := sa.sample(minAge, sa.eachConnection, nil)
	return all, errors.Join(listErr, err)
}

// noneRunning is an age that no statement reaches.
const noneRunning = time.Duration(math.MaxInt64)

// Open returns the current activity of each server that has connections, by Watched.ID.
func (sa *sampler) Open() (map[string]Open, error) {
	all, err := sa.sampleAll(noneRunning)
	return all.Open, err
}

// Running returns the statements that have been in flight for at least minAge, by Watched.ID.
func (sa *sampler) Running(minAge time.Duration) (map[string][]RunningStatement, error) {
	all, err := sa.sampleAll(minAge)
	return all.Running, err
}

// Activity returns the connections that are not known to be idle, by Watched.ID.
func (sa *sampler) Activity() (map[string][]Activity, error) {
	all, err := sa.sampleAll(noneRunning)
	return sa.withSilent(all).Activity, err
}

func (sa *sampler) eachConnection(visit func(uint64, *queryCoreConnection)) error {
	return kernel.Each(sa.coll.Maps["connections"], visit)
}

// serverSample is one server's part of a Sample.
type serverSample struct {
	*watchedServer
	silent   map[uint64]silentSocket
	open     Open
	running  []RunningStatement
	activity []Activity
	// threads has the running statements whose waits are not known yet.
	threads []threadRequest
	// digests caches the digests of running texts, by hash.
	digests map[uint64]uint32
}

// sample describes the connections of a scan, and adds the counts of those that it skips. The caller holds sampling.
func (sa *sampler) sample(minAge time.Duration, scan connectionScan, skipped map[uint32]idleCounts) (Sample, error) {
	now := monotonic()
	sa.peerReads = peersPerSample
	sa.mu.RLock()
	samples := make([]serverSample, 0, len(sa.servers))
	bySlot := make(map[uint32]*serverSample, len(sa.servers))
	for _, server := range sa.servers {
		idle := skipped[server.slot]
		samples = append(samples, serverSample{
			watchedServer: server, silent: sa.silent[server.slot].byName,
			open: Open{Connections: idle.open, Encrypted: idle.encrypted, RemotePlain: idle.remotePlain},
		})
		bySlot[server.slot] = &samples[len(samples)-1]
	}

	sa.mu.RUnlock()
	threads := sync.OnceValue(func() *threadSampler { return sa.newThreadSampler(now) })
	err := sa.withOverdue(scan, bySlot)(func(key uint64, c *queryCoreConnection) {
		x := bySlot[c.Slot]
		if x == nil {
			return
		}
		if c.Started != 0 || c.Flags&connStream != 0 {
			delete(x.silent, sa.socketName(key, c))
		}
		if !hasRequests(c) {
			return
		}

		x.open.add(c, now, x.Polls)
		running := isRunning(c, x.Polls)
		if running && now-time.Duration(c.Started) >= minAge {
			sa.addRunning(x, key, c, now)
		}
		if c.Started != 0 && c.Operation != operationAuth && (running || isUnreadable(c) || inTransaction(c)) {
			x.activity = append(x.activity, sa.activityOf(key, c, now, running))
		}
	})
	all := Sample{
		Open: make(map[string]Open, len(bySlot)), Running: map[string][]RunningStatement{},
		Activity: map[string][]Activity{}, Silent: make(map[string]int, len(bySlot)),
	}
	for _, x := range bySlot {
		if len(x.threads) > 0 {
			threads().classify(x.threads, x.running, threadShare(len(bySlot)))
		}
		if x.open.Connections > 0 {
			all.Open[x.ID] = x.open
		}
		if len(x.running) > 0 {
			all.Running[x.ID] = x.running
		}

		if len(x.activity) > 0 {
			all.Activity[x.ID] = x.activity
		}
		if _, listed := sa.silent[x.slot]; listed {
			all.Silent[x.ID] = len(x.silent)
		}
	}
	return all, err
}

func (o *Open) add(c *queryCoreConnection, now time.Duration, polls bool) {
	o.Connections++
	o.addTransport(c)
	if inFlight(c, polls) {
		o.InFlight++
		o.OldestInFlight = max(o.OldestInFlight, now-time.Duration(c.Started))
		if c.Stalled == 0 {
			o.OldestAtWork = max(o.OldestAtWork, now-time.Duration(c.Started))
		} else {
			o.Blocked++
			o.OldestBlocked = max(o.OldestBlocked, now-time.Duration(c.Stalled))
		}
	}

	if inTransaction(c) {
		o.Transactions++
		o.IdleTransactions += int(boolean(!inFlight(c, polls)))
		o.OldestTransaction = max(o.OldestTransaction, now-time.Duration(c.Transaction))
	}
}

func (sa *sampler) addRunning(x *serverSample, key uint64, c *queryCoreConnection, now time.Duration) {
	r := RunningStatement{
		Hash: cmp.Or(c.Counted, c.Text), Operation: operationName(c.Operation), Age: now - time.Duration(c.Started),
		Blocked: c.Stalled != 0, Connection: key, Queued: time.Duration(c.Spent.Queued),
	}
	var known bool

	r.Waits, known = waitsWithoutThread(c, &x.Watched)
	if !known {
		x.threads = append(x.threads, threadRequestOf(c, len(x.running)))
	}

	r.Digest, known = sa.runningDigest(x, r.Hash)
	if !known && c.Operation == operationTLS {
		r.Digest = DigestTLS
	}

	x.running = append(x.running, r)
}

// runningDigest returns the digest of a text, or false if the kernel does not know the text.
func (sa *sampler) runningDigest(x *serverSample, hash uint64) (uint32, bool) {
	if digest, ok := x.digests[hash]; ok {
		return digest, true
	}

	var text queryCoreTextValue
	if sa.coll.Maps["texts"].Lookup(&queryCoreTextKey{Hash: hash, Slot: x.slot}, &text) != nil {
		return 0, false
	}
	if x.digests == nil {
		x.digests = map[uint64]uint32{}
	}

	x.digests[hash] = text.Digest
	return text.Digest, true
}

func (o *Open) addTransport(c *queryCoreConnection) {
	if isEncrypted(c) {
		o.Encrypted++
		return
	}
	// A login may still switch to TLS, and a request is classified only once it has been received.
	if c.Sent == 0 || c.Phase == phaseRequest || c.Operation == operationAuth || c.Flags&connCompressed != 0 ||
		c.State == stateUnclear {
		return
	}

	if client := addrPort(c.Family, c.Address, c.Port).Addr(); client.IsValid() && !client.IsLoopback() {
		o.RemotePlain++
	}
}
