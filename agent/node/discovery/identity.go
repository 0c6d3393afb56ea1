package discovery

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Identity ties a standalone ID to a server, so that the ID does not depend on the other servers in its cgroup.
type Identity struct {
	ID      string `json:"id"`
	Cgroup  string `json:"cgroup"`
	PID     int    `json:"pid"`
	Started uint64 `json:"started"`
	// Engine and PortID recognize the server after it has restarted. See state.Instance.PortID.
	Engine state.Engine `json:"engine"`
	PortID string       `json:"portId"`
}

// Identities returns the IDs that are in use or reserved. The caller must not modify the result.
func (s *Standalone) Identities() []Identity {
	s.scanner.mu.Lock()
	defer s.scanner.mu.Unlock()
	return s.scanner.identities
}

// Remember restores the Identities of a previous agent. Call it before the first scan.
func (s *Standalone) Remember(all []Identity) {
	s.scanner.mu.Lock()
	defer s.scanner.mu.Unlock()
	s.scanner.identities = all
}

// assignIDs sets the ID of each server.
func (v *view) assignIDs() {
	before := map[string][]Identity{}
	now := map[string][]Identity{}
	for _, id := range v.identities {
		before[id.Cgroup] = append(before[id.Cgroup], id)
		// A stopped service returns at the same path, and its servers can start in any order.
		if len(before[id.Cgroup]) > 1 && strings.HasSuffix(id.Cgroup, ".service") {
			now[id.Cgroup] = nil
		}
	}

	for _, srv := range v.servers {
		if srv.engine.Gateway() {
			continue
		}
		path := srv.cgroup.Path
		in := state.Instance{Cgroup: srv.cgroup, Ports: srv.ports}
		now[path] = append(now[path], Identity{
			Cgroup: path, PID: srv.pid, Started: v.known[srv.pid].start, Engine: srv.engine, PortID: in.PortID(),
		})
	}

	v.identities = nil
	v.ids = map[int]string{}
	for path, servers := range now {
		reserved := assignInCgroup(servers, before[path])
		for _, s := range servers {
			v.ids[s.PID] = s.ID
		}
		v.identities = append(append(v.identities, servers...), reserved...)
	}

	v.assignGatewayIDs()
	slices.SortFunc(v.identities, func(a, b Identity) int { return cmp.Compare(a.ID, b.ID) })
}

// maxReserved bounds the identities of exited servers in one cgroup.
const maxReserved = 16

// assignInCgroup sets the IDs of one cgroup's servers. It returns the identities of exited servers, which are
// reserved for their restart.
func assignInCgroup(servers, before []Identity) (reserved []Identity) {
	taken := map[string]bool{}
	onPort := map[string]int{}
	for i := range servers {
		s := &servers[i]
		onPort[s.PortID]++
		if k := slices.IndexFunc(before, func(b Identity) bool { return b.PID == s.PID && b.Started == s.Started }); k >= 0 {
			taken[before[k].ID] = true
			s.ID = before[k].ID
		}
	}

	free := func(b Identity) bool { return !taken[b.ID] && (b.ID == b.Cgroup || b.ID == b.PortID) }
	for i := range servers {
		s := &servers[i]
		k := slices.IndexFunc(before, func(b Identity) bool { return free(b) && b.PortID == s.PortID && b.Engine == s.Engine })
		switch {
		case s.ID != "":
		case onPort[s.PortID] > 1 || taken[s.PortID]: // as in different network namespaces
			s.ID = s.PortID + ":" + strconv.Itoa(s.PID)
		case k >= 0:
			s.ID = before[k].ID
		case len(servers) == 1:
			s.ID = s.Cgroup
		default:
			s.ID = s.PortID
		}
		taken[s.ID] = true
	}

	reserved = slices.DeleteFunc(before, func(b Identity) bool { return !free(b) })
	return reserved[:min(len(reserved), maxReserved)]
}

// withoutNewcomers reduces a container's servers to the one that was once alone in its cgroup, if there is one.
func (v *view) withoutNewcomers(servers []placedServer) []placedServer {
	i := slices.IndexFunc(servers, func(p placedServer) bool { return v.ids[p.pid] == p.cgroup.Path })
	if i < 0 || slices.ContainsFunc(servers, func(p placedServer) bool { return p.cgroup.Path != servers[i].cgroup.Path }) {
		return servers
	}
	return servers[i : i+1]
}
