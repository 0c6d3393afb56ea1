package activeprobe

import (
	"slices"
	"sync"
)

// portSearch finds the client port of a server whose ports are not the defaults. It is safe for concurrent use.
type portSearch struct {
	mu sync.Mutex
	// tried counts the attempts that got no valid reply, and found is the port that last gave one.
	tried int
	found uint16
}

// choose returns the port to dial, and whether it is known to be a client port. The caller must hold mu.
func (s *portSearch) choose(t Target) (ports []uint16, known bool) {
	if len(t.Ports) < 2 {
		return t.Ports, true
	}
	for _, port := range []uint16{s.found, t.Engine.Traits().Port} {
		if slices.Contains(t.Ports, port) {
			return []uint16{port}, true
		}
	}
	return []uint16{t.Ports[s.tried%len(t.Ports)]}, false
}

// narrow reduces a target's ports to the one to dial.
func (s *portSearch) narrow(t Target) Target {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.Ports, _ = s.choose(t)
	return t
}

// record notes whether the current port has replied in the engine's protocol. It reports whether the search has
// moved to another port.
func (s *portSearch) record(t Target, replied bool) (moved bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ports, known := s.choose(t)
	if replied && len(ports) > 0 {
		s.found = ports[0]
	}

	moved = !replied && !known
	if moved {
		s.tried++
	}

	return moved
}

// portReplied ends the search at the port of the current connection.
func (w *worker) portReplied() {
	if w.overTCP {
		w.ports.record(w.target, true)
	}
}

// triesAnotherPort reports whether a failure may only mean that the port has another protocol. The server's state is
// then unknown, until all ports have failed.
func (w *worker) triesAnotherPort(f *Failure) bool {
	replied := f.Reason != ReasonTimeout && f.Reason != ReasonGone && f.Reason != ReasonProtocol
	if !w.overTCP || !w.ports.record(w.target, replied) {
		return false
	}
	w.disconnect()
	if w.ports.tried >= len(w.target.Ports) && f.Reason != ReasonProtocol {
		w.down()
	} else {
		w.unknown("the server's client port is not known yet: the probe tries each of its ports")
	}
	return true
}

// protocolFailed handles an invalid reply. It shows a fault only in a server that the probe has understood before.
func (w *worker) protocolFailed() {
	if w.understoodPID == w.target.PID {
		w.down()
		return
	}
	w.unknown("the server replies, but the probe does not support its protocol: check the instance's engine")
}

// unknown records that the probe cannot determine whether the server is up.
func (w *worker) unknown(note string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clearStatus()
	w.active.Note = note
}
