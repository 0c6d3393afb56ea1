package probe

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Bits of query_settings.follow.
const (
	followCgroups = 1
	followPIDs    = 2
	followReads   = 4
)

// maxServers is SERVERS of maps.h. Half of the entries stay free, so that each new server gets one while the
// servers that it replaces are still counted.
const maxServers = 1024

// maxPorts is the size of the map ports, and serverPorts how many of them one server may have.
const (
	maxPorts    = 4096
	serverPorts = 64
)

// Set replaces the list of watched servers. Call it every few seconds with the full list. A server that stays
// keeps its counters, unless its protocol changes. If the kernel could not distinguish the servers, the whole list
// is rejected: see Together.
//
// It also removes processes and connections that ended unnoticed. After an error, only some servers may be watched
// until the next call.
func (s *Statements) Set(w []Watched) error {
	if err := checkWatched(w); err != nil {
		return fmt.Errorf("set watched servers: %w", err)
	}

	next, fresh := s.plan(w)
	unwanted := s.attachTLS(next)
	s.mu.Lock()
	previous := s.servers
	removed := without(previous, next)
	errs := []error{s.retireLosses(removed)}
	s.servers = next
	s.ids = make(map[uint32]string, len(next))
	for id, server := range next {
		s.ids[server.slot] = id
	}

	s.mu.Unlock()
	errs = append(errs, s.forgetSwitched(previous), s.updateHistograms(removed), s.apply(previous, fresh), s.watchListeners())
	for _, probes := range unwanted {
		errs = append(errs, probes.close())
	}
	if err := errors.Join(append(errs, s.sweep(len(removed) > 0))...); err != nil {
		return fmt.Errorf("set watched servers: %w", err)
	}
	return nil
}

// checkWatched rejects a list whose servers the kernel cannot distinguish.
func checkWatched(w []Watched) error {
	_, refused := Together(w)
	return errors.Join(refused...)
}

// Together returns the servers that Set accepts in one list, and an error for each of the others. Earlier servers
// have priority.
func Together(w []Watched) (together []Watched, refused []error) {
	t := claims{ids: map[string]bool{}, cgroups: map[uint64]string{}, pids: map[int]string{}}
	for _, server := range w {
		if err := t.check(&server); err != nil {
			refused = append(refused, err)
			continue
		}
		t.take(&server)
		together = append(together, server)
	}
	return together, refused
}

// claims has the identifiers in use, and their servers.
type claims struct {
	ids     map[string]bool
	cgroups map[uint64]string
	pids    map[int]string
	ports   int
}

func (t *claims) take(server *Watched) {
	t.ids[server.ID] = true
	t.ports += len(server.Ports)
	if server.CgroupID != 0 {
		t.cgroups[server.CgroupID] = server.ID
		return
	}
	for _, pid := range server.PIDs {
		t.pids[pid] = server.ID
	}
}

func (t *claims) check(server *Watched) error {
	if server.ID == "" || t.ids[server.ID] {
		return fmt.Errorf("server %q has an empty or duplicate name", server.ID)
	}
	if server.Protocol < ProtocolPostgres || server.Protocol > ProtocolMongo {
		return fmt.Errorf("server %q: protocol %d is unknown", server.ID, server.Protocol)
	}
	if len(t.ids) == MaxInstances {
		return fmt.Errorf("server %q: at most %d servers can be monitored", server.ID, MaxInstances)
	}

	if n := len(server.Ports); n > serverPorts || t.ports+n > maxPorts {
		return fmt.Errorf("server %q listens on %d ports, and the limits are %d per server and %d per node: configure fewer ports",
			server.ID, n, serverPorts, maxPorts)
	}
	if server.CgroupID != 0 {
		if other, ok := t.cgroups[server.CgroupID]; ok {
			return fmt.Errorf("servers %q and %q have the same cgroup %d: watch them by their processes", other, server.ID, server.CgroupID)
		}
		return nil
	}

	for _, pid := range server.PIDs {
		if other, ok := t.pids[pid]; ok {
			return fmt.Errorf("servers %q and %q have the same process %d", other, server.ID, pid)
		}
	}
	return nil
}

// apply updates the kernel's maps from the previous servers to the current ones. Cgroups and processes are written
// last, so that the programs never see a partly configured server.
func (s *Statements) apply(previous map[string]*watchedServer, fresh map[string]bool) error {
	var settings queryCoreQuerySettings
	cgroups := map[uint64]queryCoreServer{}
	ports := map[queryCorePortKey]uint8{}
	for _, server := range s.servers {
		for _, port := range server.Ports {
			ports[queryCorePortKey{Slot: server.slot, Port: port}] = 1
			settings.Ports[int(port)/64%len(settings.Ports)] |= 1 << (port % 64)
		}
		if server.CgroupID != 0 {
			settings.Follow |= followCgroups
			cgroups[server.CgroupID] = server.value()
		} else {
			settings.Follow |= followPIDs
		}

		if server.reads() {
			settings.Follow |= followReads
		}
	}

	errs := []error{
		s.resetSlots(previous),
		s.refreshUse(),
		s.writeShares(),
		syncMap(s.coll.Maps["ports"], ports),
		s.writeSettings(settings),
	}
	known, err := s.tracked()
	errs = append(errs, err)
	before := s.markSockets(fresh, known, nil, &errs)
	errs = append(errs, syncMap(s.coll.Maps["cgroups"], cgroups), s.trackProcesses(known))
	// Scan again for sockets that were opened in between.
	s.markSockets(fresh, known, before, &errs)
	return errors.Join(errs...)
}

// resetSlots resets the counters of new servers. It clears the rules of removed servers, so that the kernel can
// reassign their connections.
func (s *Statements) resetSlots(previous map[string]*watchedServer) error {
	s.rulesMu.Lock()
	defer s.rulesMu.Unlock()
	for _, old := range without(previous, s.servers) {
		if err := s.coll.Maps["rules"].Put(old.slot%maxServers, &queryCoreServerRules{}); err != nil {
			return fmt.Errorf("clear rules of server %q: %w", old.ID, err)
		}
	}

	for _, server := range without(s.servers, previous) {
		if err := s.coll.Maps["traffic"].Put(server.slot%maxServers, &queryCoreServerTraffic{Slot: server.slot}); err != nil {
			return fmt.Errorf("clear traffic of server %q: %w", server.ID, err)
		}
		for _, digest := range kernelDigests() {
			_ = s.createDigest(server, digest) // the kernel tries again, and counts each failure as a loss
		}
	}
	return nil
}

// syncMap replaces the contents of a map.
func syncMap[K, V comparable](m *ebpf.Map, wanted map[K]V) error {
	present, err := kernel.Contents[K, V](m)
	if err != nil {
		return err
	}

	for k := range present {
		if _, ok := wanted[k]; ok {
			continue
		}
		if err := m.Delete(&k); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("delete from %s: %w", m, err)
		}
	}

	for k, v := range wanted {
		if old, ok := present[k]; ok && old == v {
			continue
		}
		if err := m.Put(&k, &v); err != nil {
			return fmt.Errorf("write to %s: %w", m, err)
		}
	}
	return nil
}

// tracked returns the processes that the kernel tracks.
func (re *registry) tracked() (map[uint32]queryCoreServer, error) {
	return kernel.Contents[uint32, queryCoreServer](re.coll.Maps["pids"])
}

// trackProcesses makes the kernel track the processes of servers without their own cgroup. known has those
// already tracked.
func (s *Statements) trackProcesses(known map[uint32]queryCoreServer) error {
	m := s.coll.Maps["pids"]
	for _, server := range s.servers {
		if server.CgroupID != 0 {
			continue
		}

		for _, pid := range server.PIDs {
			key := uint32(pid)
			value := server.value()
			if known[key] == value {
				continue
			}
			if _, replaces := known[key]; !replaces && !s.admit(tablePIDs, server.slot) {
				s.countLoss(server, "pids_full", server.Audit != 0)
				continue
			}

			if err := m.Put(&key, &value); err != nil {
				return fmt.Errorf("track process %d of server %q: %w", pid, server.ID, err)
			}
			// If it exited before the write, the kernel will not remove the entry.
			if s.proc.Alive(pid) {
				continue
			}
			if err := m.Delete(&key); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
				return fmt.Errorf("stop tracking process %d of server %q: %w", pid, server.ID, err)
			}
		}
	}
	return nil
}

// descriptor names an open file of a process.
type descriptor struct{ pid, fd int }

// markSockets writes the roles of sockets that a process opened before it was watched. Only system call mode needs
// them, because the other programs see the socket. It returns the roles, and does not write those in before again.
func (s *Statements) markSockets(fresh map[string]bool, known map[uint32]queryCoreServer,
	before map[descriptor]uint32, errs *[]error) map[descriptor]uint32 {
	if !s.syscalls {
		return nil
	}

	found := map[descriptor]uint32{}
	tables := newSocketTables(s.proc)
	for _, server := range s.servers {
		for _, pid := range server.PIDs {
			_, tracked := known[uint32(pid)]
			if !fresh[server.ID] && (server.CgroupID != 0 || tracked) {
				continue
			}

			roles, err := tables.roles(pid, portSet(server.Ports), pathEnd(server.OtherSocket))
			if err != nil {
				*errs = append(*errs, err)
				continue
			}

			for fd, role := range roles {
				d := descriptor{pid, fd}
				found[d] = role
				if was, ok := before[d]; ok && was == role {
					continue
				}
				if err := s.markSocket(server, d, role); err != nil {
					*errs = append(*errs, err)
				}
			}
		}
	}
	return found
}

// markSocket writes the role of one descriptor, unless its connection is already tracked.
func (s *Statements) markSocket(server *watchedServer, d descriptor, role uint32) error {
	m := s.coll.Maps["connections"]
	key := uint64(d.pid)<<32 | uint64(uint32(d.fd))
	value := queryCoreConnection{Key: key, Slot: server.slot, Protocol: uint8(server.Protocol), Flags: role}
	if role == connIgnored {
		value.State = stateIgnored
	}
	if server.Protocol == ProtocolPostgres {
		value.Flags |= connUnsynced // it may be in the middle of a message
	}

	var old queryCoreConnection
	if m.Lookup(&key, &old) != nil && !s.admit(tableConnections, server.slot) {
		s.countLoss(server, "connections_full", role == connServer && server.Audit != 0)
		return nil
	}
	if role == connServer && old.Slot == server.slot && old.State != stateIgnored && old.Flags&connListener == 0 &&
		(old.Flags&connServer != 0 || !server.reads()) {
		return nil
	}

	s.awake = awakeSet{} // the kernel does not list what the agent writes
	if err := m.Put(&key, &value); err != nil {
		return fmt.Errorf("mark descriptor %d of process %d of server %q: %w", d.fd, d.pid, server.ID, err)
	}
	return nil
}
