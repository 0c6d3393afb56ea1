package probe

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
)

// heldSentProgram is where on_sent continues for the connections of a server that holds its requests.
const heldSentProgram = "on_held_sent"

var errNotHeld = errors.New("no request was found in the server's memory: its release is not supported, or the cipher is CBC")

// holdsRequests reports whether the server may be TiDB or MongoDB. They decrypt a copy of what they receive, but hold
// each request until they have replied: see headers/held.
func (w *Watched) holdsRequests() bool {
	return w.Protocol == ProtocolMongo || w.Protocol == ProtocolMySQL && w.Polls
}

// readHeld has the kernel read the requests that a server holds.
func (tr *tlsReader) readHeld(server *watchedServer) error {
	if err := tr.loadHeld(); err != nil {
		return err
	}

	server.tls.held = true
	// The counters of a new server are those of its slot's previous one, until Set resets them.
	if previous := tr.servers[server.ID]; previous != nil && previous.slot == server.slot {
		traffic, err := tr.trafficOf(server)
		if err != nil {
			return err
		}
		if traffic.TlsFailed > 0 && traffic.TlsVerified == 0 {
			return errNotHeld
		}
	}

	server.tls.TLSText = TLSText{On: true, Method: TLSInPlace, Detail: "the server's request buffers"}
	return nil
}

// loadHeld prepares the programs once. A failure is not repeated on the same kernel.
func (pr *programs) loadHeld() error {
	if pr.syscalls {
		return pr.attachRepeat()
	}
	if !pr.heldLoaded && pr.coll.Maps["held_program"] != nil {
		pr.heldLoaded = true
		if err := pr.chainHeldSent(); err != nil {
			pr.heldErr = fmt.Errorf("load program for the TLS of TiDB and MongoDB: %w", err)
		}
	}
	return pr.heldErr
}

// chainHeldSent loads heldSentProgram, which then lives as long as its map.
func (pr *programs) chainHeldSent() error {
	spec, err := loadQuerySocket()
	if err != nil {
		return err
	}
	spec.Programs = map[string]*ebpf.ProgramSpec{heldSentProgram: spec.Programs[heldSentProgram]}
	coll, err := pr.loadWithSharedMaps(spec)
	if err != nil {
		return err
	}
	defer coll.Close()
	return pr.coll.Maps["held_program"].Put(uint32(0), coll.Programs[heldSentProgram])
}
