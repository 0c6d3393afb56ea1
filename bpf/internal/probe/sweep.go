package probe

import (
	"errors"
	"fmt"
	"time"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
)

// sweeper ends the connections whose close the programs cannot see.
type sweeper struct {
	*registry
	closed chan<- Session
}

// sweep deletes the map entries of servers and processes that no longer exist.
func (s *Statements) sweep() error {
	live := map[uint32]bool{}
	byPID := map[uint32]bool{}
	inside := map[uint32]bool{}
	for _, server := range s.servers {
		inside[server.slot] = server.tls.On
		live[server.slot] = true
		byPID[server.slot] = server.CgroupID == 0
	}
	ended := s.endedProcesses()
	kept := map[string]int{"pids": 0, "operations": 0, "transactions": 0}
	counted := func(name string, gone bool) bool {
		if !gone {
			kept[name]++
		}
		return gone
	}
	errs := []error{
		kernel.DeleteFunc(s.coll.Maps["pids"], func(pid uint32, v *queryCoreServer) bool {
			return counted("pids", !byPID[v.Slot] || ended(pid))
		}),
		sweepKeys(s.coll.Maps["operations"], func(k queryCoreOperationKey) bool { return counted("operations", !live[k.Slot]) }),
		sweepKeys(s.coll.Maps["digests"], func(k queryCoreDigestKey) bool { return !live[k.Slot] }),
		sweepKeys(s.coll.Maps["transactions"], func(k queryCoreDigestKey) bool { return counted("transactions", !live[k.Slot]) }),
		sweepKeys(s.coll.Maps["errors"], func(k queryCoreErrorKey) bool { return !live[k.Slot] }),
		s.forgetTexts(),
	}
	s.mu.Lock()
	s.kept = kept
	s.mu.Unlock()
	if !s.syscalls {
		errs = append(errs, kernel.DeleteFunc(s.coll.Maps["tls_calls"], func(thread uint64, v *queryCoreTlsCall) bool {
			return !inside[v.Slot] || ended(uint32(thread))
		}), sweepKeys(s.coll.Maps["long_texts"], s.hasNoMissingText))
	}
	var entries map[uint32]uint32
	if s.mode == ModeTracepoint {
		// Only the fentry programs see a socket close.
		entries = map[uint32]uint32{}
		errs = append(errs, s.sweepConnections(live, ended, entries))
	}
	return errors.Join(append(errs, s.shareConnections(entries))...)
}

// hasNoMissingText reports whether a connection is gone, or has waited too long for the rest of a text.
func (sw *sweeper) hasNoMissingText(key uint64) bool {
	const timeout = time.Minute
	var c queryCoreConnection
	return sw.coll.Maps["connections"].Lookup(&key, &c) != nil || monotonic()-time.Duration(c.Started) > timeout
}

// sweepConnections ends the connections whose socket is closed or whose process or
// server is gone. It counts the others in entries, by slot.
func (sw *sweeper) sweepConnections(live map[uint32]bool, ended func(uint32) bool, entries map[uint32]uint32) error {
	var errs []error
	err := kernel.DeleteFunc(sw.coll.Maps["connections"], func(key uint64, v *queryCoreConnection) bool {
		if !live[v.Slot] {
			return true
		}
		if !ended(uint32(key>>32)) && isSocket(sw.proc, int(key>>32), int(uint32(key)), v.Socket) {
			entries[v.Slot]++
			return false
		}
		if !sw.syscalls {
			errs = append(errs, sw.gone(key, v.Socket))
			return false
		}
		// The descriptor may have been reused.
		var now queryCoreConnection
		if err := sw.coll.Maps["connections"].Lookup(&key, &now); err != nil || now.Started != v.Started {
			return false
		}
		sw.logout(key, v)
		return true
	})
	return errors.Join(append(errs, err)...)
}

// gone makes the kernel count the last reply of a closed connection and delete it.
func (sw *sweeper) gone(key, socket uint64) error {
	if _, err := sw.coll.Programs[goneProgram].Run(&ebpf.RunOptions{Context: []uint64{key, socket}}); err != nil {
		return fmt.Errorf("end connection of process %d: %w", key>>32, err)
	}
	return nil
}

// logout reports a closed connection to ReadEvents in system call mode. Unread logouts beyond maxLogouts are lost,
// and so is a reply that was not known to be complete.
func (sw *sweeper) logout(key uint64, c *queryCoreConnection) {
	id, ok := sw.ids[c.Slot]
	if !ok || c.Flags&(connIgnored|connStream) == connIgnored || c.Flags&connListener != 0 {
		return
	}
	if c.Phase != phaseIdle && operationName(c.Operation) != "tls" {
		sw.aborted.Add(1)
		if sw.servers[id].Audit.operations()>>c.Operation&1 != 0 {
			sw.unaudited.Add(1)
		}
	}
	select {
	case sw.closed <- Session{ID: id, Connection: key, Event: SessionLogout, At: time.Now()}:
	default:
		sw.lostLogouts.Add(1)
		if sw.servers[id].Audit&AuditSession != 0 {
			sw.unaudited.Add(1)
		}
	}
}

// endedProcesses returns a function that checks each process only once.
func (sw *sweeper) endedProcesses() func(uint32) bool {
	asked := map[uint32]bool{}
	return func(pid uint32) bool {
		ended, ok := asked[pid]
		if !ok {
			ended = !sw.proc.Alive(int(pid))
			asked[pid] = ended
		}
		return ended
	}
}

// sweepKeys deletes the entries for which gone returns true. It reads only keys, because values can be large. A
// statement that ends while its server is removed may leave a counter for the next sweep.
func sweepKeys[K comparable](m *ebpf.Map, gone func(K) bool) error {
	var found []K
	var key K
	err := m.NextKey(nil, &key)
	// Deletions can restart the iteration, so it needs a limit.
	for range m.MaxEntries() {
		if err != nil {
			break
		}
		if gone(key) {
			found = append(found, key)
		}
		previous := key
		err = m.NextKey(&previous, &key)
	}
	if err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
		return fmt.Errorf("walk %s: %w", m, err)
	}
	for _, key := range found {
		if err := m.Delete(&key); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("delete from %s: %w", m, err)
		}
	}
	return nil
}
