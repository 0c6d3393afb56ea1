package monitor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/system/usage"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	// HandoverFile exists from the shutdown of one agent to the start of the next.
	HandoverFile = "prepared.json"
	// maxHandover limits the file's size in bytes. To meet it, statement texts are dropped first, and
	// then sessions.
	maxHandover = 8 << 20
	// discoveryGrace is the time after startup by which all instances are assumed to be discovered.
	discoveryGrace = 10 * time.Minute
)

// HandOver saves the prepared statements and users of open connections for the next agent.
func (mo *Monitor) HandOver() error {
	if mo.probe.timer == nil {
		return nil
	}

	type numbered struct {
		id     string
		number uint32
		key    uint64
	}
	next := handover{Boot: mo.host.BootID(), Digests: map[string][]digest.Kept{}, Sessions: mo.keepSessions()}
	names := map[numbered]uint64{}
	next.Addresses = mo.addresses
	next.Relations = mo.records.rules.knownRelations()
	var err error
	next.Prepared, err = mo.probe.timer.HandOver(func(id string, number uint32, key uint64) uint64 {
		n := numbered{id, number, key}
		if name, ok := names[n]; ok {
			return name
		}
		kept, ok := mo.probe.digests.Keep(id, number, key)
		if ok {
			next.Digests[id] = append(next.Digests[id], kept)
		}
		names[n] = kept.Key
		return kept.Key
	})
	if err != nil || len(next.Prepared.Connections)+len(next.Sessions)+len(next.Relations) == 0 {
		return err
	}

	b, err := next.encode(maxHandover)
	if err != nil {
		return fmt.Errorf("encode connection state: %w", err)
	}
	return host.WriteState(mo.handoverPath(), b)
}

// TakeOver loads what HandOver saved. It always deletes the file, which would be stale at a later start.
func (mo *Monitor) TakeOver() error {
	b, err := os.ReadFile(mo.handoverPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(err, os.Remove(mo.handoverPath())); err != nil {
		return fmt.Errorf("restore connection state: %w", err)
	}

	var last handover
	if err := json.Unmarshal(b, &last); err != nil {
		return fmt.Errorf("read %s: %w", mo.handoverPath(), err)
	}
	if mo.probe.timer == nil || last.Boot != mo.host.BootID() {
		return nil
	}

	mo.sessions = last.Sessions
	mo.addresses = last.Addresses
	mo.tookOver = time.Now()
	mo.relations = last.Relations
	if err := mo.probe.timer.TakeOver(last.Prepared); err != nil {
		return err
	}

	mo.inherited = last.Digests
	return nil
}

// handover holds the prepared statements and users of open connections. Pooled connections outlive an
// agent restart. Without this state, the next agent would see only statement IDs and no user names.
type handover struct {
	// Boot is the boot ID for which the state is valid.
	Boot     string         `json:"boot"`
	Prepared probe.Handover `json:"prepared"`
	// Digests is indexed by instance ID. It omits text that must not be exported.
	Digests map[string][]digest.Kept `json:"digests"`
	// Sessions is indexed by instance ID.
	Sessions map[string][]record.Kept `json:"sessions,omitempty"`
	// Addresses has those to which the sessions are connected, by instance ID. It only speeds up the start.
	Addresses map[string][]netip.AddrPort `json:"addresses,omitempty"`
	// Relations is indexed by instance ID.
	Relations map[string]relationList `json:"partitions,omitempty"`
}

func (h *handover) encode(most int) ([]byte, error) {
	b, err := json.Marshal(h)
	if err != nil || len(b) <= most {
		return b, err
	}
	for _, all := range h.Digests {
		for i := range all {
			all[i].Text = ""
		}
	}

	b, err = json.Marshal(h)
	if err != nil || len(b) <= most {
		return b, err
	}

	h.Sessions = nil
	return json.Marshal(h)
}

func (mo *Monitor) handoverPath() string { return filepath.Join(mo.host.StateDir(), HandoverFile) }

// resumeDigests restores the digests and relations from the previous agent, once per instance.
func (mo *Monitor) resumeDigests(servers []digest.Server) {
	for _, s := range servers {
		if kept, ok := mo.inherited[s.ID]; ok {
			mo.probe.digests.Resume(s.ID, kept)
			delete(mo.inherited, s.ID)
		}
		if list, ok := mo.relations[s.ID]; ok {
			mo.records.addRelations(s.ID, list)
			delete(mo.relations, s.ID)
		}
	}
}

// keepSessions returns the sessions of open connections. It includes inherited sessions of instances
// that this agent has not discovered yet.
func (mo *Monitor) keepSessions() map[string][]record.Kept {
	all := map[string][]record.Kept{}
	clear(mo.addresses) // some may belong to removed instances
	if time.Since(mo.tookOver) < discoveryGrace {
		maps.Copy(all, mo.sessions)
	}

	for i := range mo.instances {
		in := &mo.instances[i]
		if kept := mo.records.Recorder().Keep(in.ID, mo.socketsOf(in, nil)); len(kept) > 0 {
			all[in.ID] = kept
		}
	}
	return all
}

// resumeSessions passes the sessions from the previous agent to the recorder, once per instance.
func (mo *Monitor) resumeSessions(instances []state.Instance) {
	for i := range instances {
		in := &instances[i]
		if kept, ok := mo.sessions[in.ID]; ok {
			mo.records.Recorder().Resume(in.ID, kept, mo.socketsOf(in, kept))
			delete(mo.sessions, in.ID)
		}
	}
}

// socketsOf returns the open connections of an instance, by client address. Unless wanted is nil, others can be missing.
func (mo *Monitor) socketsOf(in *state.Instance, wanted []record.Kept) map[netip.AddrPort]uint64 {
	clients := make([]netip.AddrPort, len(wanted))
	for i := range wanted {
		clients[i] = wanted[i].Client
	}

	sockets, addresses, err := usage.SocketsOf(mo.host.ProcRoot(), in, clients, mo.addresses[in.ID])
	if mo.addresses == nil {
		mo.addresses = map[string][]netip.AddrPort{}
	}

	mo.addresses[in.ID] = addresses
	if err != nil {
		mo.log.Warn("users of open connections will be unknown after an agent restart", "component", "records", "instance", in.ID,
			"err", err)
	}
	return sockets
}
