package probe

import (
	"fmt"
	"slices"
	"time"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Handover has the prepared statements that the next probe cannot discover, because their texts have already been
// sent.
type Handover struct {
	// Way is how the programs identify connections. Names from different ways are not comparable.
	Way         string               `json:"way"`
	Connections []PreparedConnection `json:"connections"`
}

// PreparedConnection is an open connection with the statements prepared on it.
type PreparedConnection struct {
	Name uint64 `json:"name"`
	// Socket is the inode number of its socket, if Name can be reused.
	Socket     uint64              `json:"socket,omitempty"`
	Statements []PreparedStatement `json:"statements"`
}

// PreparedStatement is what a client executes without its text.
type PreparedStatement struct {
	// Statement is as in Execution.
	Statement uint64 `json:"statement"`
	// Text names its text for MapText, 0 where that is not known.
	Text      uint64 `json:"text,omitempty"`
	Operation uint8  `json:"operation"`
}

// way returns how the programs identify connections: see prepared_on in statements.h.
func (pr *programs) way() string {
	switch {
	case pr.syscalls:
		return "descriptor"
	case pr.mode == ModeFentry:
		return "inode and port"
	}
	return "socket cookie"
}

// HandOver returns the state for the next probe. A literal could be guessed from a hash, so each text is
// identified by what name returns for its digest, or 0 for none. A text that this probe took over has no digest
// until it is executed. For such a text, digest is 0 and key is the previous probe's name for it. Otherwise key is
// 0.
func (ps *preparedTable) HandOver(name func(id string, digest uint32, key uint64) uint64) (Handover, error) {
	ps.mu.RLock()
	ids := ps.ids // Set replaces the map; name may wait for a goroutine that needs the lock
	ps.mu.RUnlock()
	type open struct {
		slot  uint32
		place int
	}
	h := Handover{Way: ps.way()}
	places := map[uint64]open{}
	err := kernel.Each(ps.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
		if ids[c.Slot] == "" || !hasRequests(c) {
			return
		}
		p := PreparedConnection{Name: preparedOn(c, key)}
		if ps.syscalls {
			p.Socket = socketAt(ps.proc, key)
		}
		places[p.Name] = open{c.Slot, len(h.Connections)}
		h.Connections = append(h.Connections, p)
	})
	if err != nil {
		return Handover{}, fmt.Errorf("hand prepared statements over: %w", err)
	}

	texts := map[queryCoreTextKey]uint64{}
	err = eachPrepared(ps.coll, func(k queryCorePreparedKey, v *queryCorePreparedValue) {
		c, ok := places[k.Connection]
		if !ok {
			return
		}

		text := queryCoreTextKey{Hash: v.Text, Slot: c.slot}
		if _, known := texts[text]; !known && v.Text != 0 {
			var counts queryCoreTextValue
			if ps.coll.Maps["texts"].Lookup(&text, &counts) == nil {
				texts[text] = name(ids[c.slot], counts.Digest, 0)
			} else { // taken over, or evicted, in which case name does not know the hash
				texts[text] = name(ids[c.slot], 0, v.Text)
			}
		}

		p := &h.Connections[c.place]
		p.Statements = append(p.Statements, PreparedStatement{k.Statement, texts[text], v.Operation})
	})
	if err != nil {
		return Handover{}, fmt.Errorf("hand prepared statements over: %w", err)
	}

	h.Connections = slices.DeleteFunc(h.Connections, func(c PreparedConnection) bool { return len(c.Statements) == 0 })
	return h, nil
}

// TakeOver imports the state of an earlier probe from the same boot. Call it before any server is watched.
func (ps *preparedTable) TakeOver(h Handover) error {
	if h.Way != ps.way() {
		return fmt.Errorf("import prepared statements: connections were identified by %s and are now identified by %s", h.Way, ps.way())
	}

	ps.tookOver = time.Now()
	for _, c := range h.Connections {
		if ps.syscalls && (c.Socket == 0 || socketAt(ps.proc, c.Name) != c.Socket) {
			continue // closed since
		}
		for _, p := range c.Statements {
			key := queryCorePreparedKey{Connection: c.Name, Statement: p.Statement}
			value := queryCorePreparedValue{Text: p.Text, Operation: p.Operation}
			if err := ps.insert(key, value, ebpf.UpdateAny); err != nil {
				return fmt.Errorf("take prepared statements over: %w", err)
			}
		}
	}
	return nil
}
