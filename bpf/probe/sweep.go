package probe

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// checkRate is how many idle connections a sweep checks in /proc, in case their close has left no other sign.
const checkRate = 512

// sweeper deletes the map entries of servers, processes and connections that have ended.
type sweeper struct {
	*registry
	closed chan<- Session
	// round counts the sweeps of connections, and began has the start of the last two, oldest first.
	round uint64
	began [2]time.Duration
	// removals is how many more sweeps look for the counters of removed servers.
	removals int
}

// sweep is the last step of Set. removed is true if that has removed a server.
func (s *Statements) sweep(removed bool) error {
	err := errors.Join(s.sweepCounters(removed), s.forgetTexts(), s.sweepProcesses(), s.sweepLongTexts())
	s.skipped++
	s.sweepDue = s.sampled
	s.sampled = false
	if removed || !s.sweepDue {
		s.awake = awakeSet{}
	}
	if s.sweepDue {
		return errors.Join(err, s.writeShares())
	}
	return errors.Join(err, s.sweepingAll(s.eachConnection)(func(uint64, *queryCoreConnection) {}))
}

// sweepingAll is like sweeping for a scan of all connections. It also counts them, and deletes the prepared statements
// of the closed ones.
func (s *Statements) sweepingAll(scan connectionScan) connectionScan {
	return func(visit func(uint64, *queryCoreConnection)) error {
		untracked, listErr := s.purgeCandidates()
		var use tableUse
		err := s.sweeping(scan)(func(key uint64, c *queryCoreConnection) {
			delete(untracked, preparedOn(c, key))
			use.add(c.Slot, 1)
			visit(key, c)
		})
		err = errors.Join(err, s.recounted(tableConnections, use))
		if err == nil && untracked != nil {
			err = s.purge(untracked)
		}
		return errors.Join(listErr, err, s.writeShares())
	}
}

func (sw *sweeper) sweepCounters(removed bool) error {
	if removed {
		sw.removals = 2 // a statement that ends during the first can leave a counter
	}
	if sw.removals == 0 {
		return nil
	}
	sw.removals--
	gone := func(k queryCoreDigestKey) bool { return sw.ids[k.Slot] == "" }
	return errors.Join(sweepKeys(sw.coll.Maps["digests"], gone), sweepKeys(sw.coll.Maps["transactions"], gone),
		sweepKeys(sw.coll.Maps["errors"], func(k queryCoreErrorKey) bool { return sw.ids[k.Slot] == "" }))
}

// hasTurn selects about checkRate entries of a table for this sweep, and others for the next.
func (sw *sweeper) hasTurn(t sharedTable, key uint64) bool {
	return sw.hasTurnAfter(sw.tables[t].total/checkRate, key)
}

func (sw *sweeper) hasTurnAfter(skippedSweeps int, key uint64) bool {
	const golden = 0x9e3779b97f4a7c15 // spreads addresses and descriptors evenly
	return (key*golden>>32+sw.round)%uint64(1+max(0, skippedSweeps)) == 0
}

func (sw *sweeper) sweepProcesses() error {
	ended := func(server *watchedServer, pid uint32) bool {
		_, discovered := slices.BinarySearch(server.PIDs, int(pid))
		return !discovered && sw.hasTurn(tablePIDs, uint64(pid)) && !sw.proc.Alive(int(pid))
	}
	var use tableUse
	err := kernel.DeleteFunc(sw.coll.Maps["pids"], func(pid uint32, v *queryCoreServer) bool {
		if server := sw.servers[sw.ids[v.Slot]]; server == nil || server.CgroupID != 0 || ended(server, pid) {
			return true
		}
		use.add(v.Slot, 1)
		return false
	})
	if err = errors.Join(err, sw.recounted(tablePIDs, use)); sw.syscalls {
		return err
	}

	return errors.Join(err, kernel.DeleteFunc(sw.coll.Maps["tls_calls"], func(thread uint64, v *queryCoreTlsCall) bool {
		server := sw.servers[sw.ids[v.Slot]]
		return server == nil || !server.tls.On || ended(server, uint32(thread))
	}))
}

// sweepLongTexts deletes the texts whose connection is gone, or has waited too long for the rest.
func (sw *sweeper) sweepLongTexts() error {
	const timeout = time.Minute
	if sw.syscalls {
		return nil
	}

	var use tableUse
	err := sweepKeys(sw.coll.Maps["long_texts"], func(key uint64) bool {
		var c queryCoreConnection
		if sw.coll.Maps["connections"].Lookup(&key, &c) != nil || monotonic()-time.Duration(c.Started) > timeout {
			return true
		}
		use.add(c.Slot, 1)
		return false
	})
	return errors.Join(err, sw.recounted(tableLongTexts, use))
}

// sweeping returns a scan that ends the connections whose socket is closed or whose server is gone.
func (sw *sweeper) sweeping(scan connectionScan) connectionScan {
	return func(visit func(uint64, *queryCoreConnection)) error {
		var errs []error
		began := monotonic()
		err := scan(func(key uint64, c *queryCoreConnection) {
			switch {
			case sw.mode == ModeFentry: // its programs see a socket close
			case sw.ids[c.Slot] == "":
				errs = append(errs, sw.deleteConnection(key, c))
				return
			case !sw.isDue(key, sw.checkOf(c)) || sw.isOpen(key, c):
			case !sw.syscalls:
				errs = append(errs, sw.gone(key, uint64(c.Socket)))
				return
			case !sw.reused(key, c):
				sw.logout(key, c)
				errs = append(errs, sw.deleteConnection(key, c))
				return
			}
			visit(key, c)
		})
		sw.round = sw.round + 1
		sw.began = [2]time.Duration{sw.began[1], began}
		return errors.Join(append(errs, err)...)
	}
}

func (sw *sweeper) deleteConnection(key uint64, c *queryCoreConnection) error {
	switch err := sw.coll.Maps["connections"].Delete(&key); {
	case err == nil:
		sw.tables[tableConnections].add(c.Slot, -1)
	case !errors.Is(err, ebpf.ErrKeyNotExist):
		return fmt.Errorf("delete a connection: %w", err)
	}
	return nil
}

// closeCheck is how often sweeps look in /proc whether a connection is closed.
type closeCheck uint8

const (
	checkNever closeCheck = iota
	checkRarely
	checkInTurn
	checkAlways
)

// rareFactor is how many turns of checkInTurn make one of checkRarely.
const rareFactor = 8

// checkOf returns how much a connection is worth a system call. The socket tracepoints mark a TCP connection
// that closes. Any other usually closes right after its last message, or after an empty receive.
func (sw *sweeper) checkOf(c *queryCoreConnection) closeCheck {
	recent := time.Duration(max(c.Started, c.Sent)) >= sw.began[0]
	active := recent || c.Phase == phaseRequest || c.Stalled != 0 || c.Transaction != 0
	switch {
	case sw.mode == ModeFentry:
		return checkNever
	case c.Closing != 0, c.Family == 0 && (active || c.State >= stateStream):
		return checkAlways
	case c.Family == 0:
		return checkInTurn
	}
	return checkRarely
}

func (sw *sweeper) isDue(key uint64, check closeCheck) bool {
	if check == checkRarely {
		return sw.hasTurnAfter(sw.tables[tableConnections].total/checkRate*rareFactor, key)
	}
	return check == checkAlways || check == checkInTurn && sw.hasTurn(tableConnections, key)
}

// withoutClosed hides the connections that have ended since the last sweep. It checks only those that show a sign of
// it: a closing socket, a refused login, or a last message that needs no reply.
func (sw *sweeper) withoutClosed(scan connectionScan) connectionScan {
	if sw.mode == ModeFentry {
		return scan
	}

	return func(visit func(uint64, *queryCoreConnection)) error {
		return scan(func(key uint64, c *queryCoreConnection) {
			refused := c.Operation == operationAuth && c.Error != 0
			left := c.Family == 0 && c.Phase == phaseIdle && time.Duration(c.Started) > max(time.Duration(c.Sent), sw.began[0])
			unused := c.Started == 0 && sw.hasTurn(tableConnections, key) // as in a parent that accepts for its child
			if c.Closing == 0 && !refused && !left && !unused || sw.isOpen(key, c) {
				visit(key, c)
			}
		})
	}
}

func (sw *sweeper) isOpen(key uint64, c *queryCoreConnection) bool {
	if !sw.syscalls {
		key = c.Hook.Socket.Descriptor
	}
	// Without a descriptor, the kernel is still filling in the entry.
	return key == 0 || isSocket(sw.proc, int(key>>32), int(uint32(key)), uint64(c.Socket))
}

// reused reports whether the descriptor of a connection has been used again since it was read.
func (sw *sweeper) reused(key uint64, c *queryCoreConnection) bool {
	var now queryCoreConnection
	return sw.coll.Maps["connections"].Lookup(&key, &now) != nil || now.Started != c.Started
}

// gone makes the kernel count the last reply of a closed connection and delete it.
func (sw *sweeper) gone(key, socket uint64) error {
	if _, err := sw.coll.Programs[goneProgram].Run(&ebpf.RunOptions{Context: []uint64{key, socket}}); err != nil {
		return fmt.Errorf("end the connection of socket %d: %w", socket, err)
	}
	return nil
}

// logout reports a closed connection to ReadEvents in system call mode. Unread logouts beyond maxLogouts are lost,
// and so is a reply that was not known to be complete.
func (sw *sweeper) logout(key uint64, c *queryCoreConnection) {
	id, ok := sw.ids[c.Slot]
	if !ok || c.State == stateIgnored || c.Flags&connListener != 0 {
		return
	}

	server := sw.servers[id]
	switch {
	case c.Phase != phaseIdle && operationName(c.Operation) != "tls":
		// An audit rule depends on the text, so any operation can match one.
		sw.countLoss(server, "aborted", server.Audit.operations()>>c.Operation&1 != 0 || server.Audit&AuditMarked != 0)
	case sw.hasUnparsedRequest(key, c):
		sw.countLoss(server, "aborted", server.Audit.operations() != 0)
	}

	select {
	case sw.closed <- Session{ID: id, Connection: key, Event: SessionLogout, At: time.Now()}:
	default:
		sw.countLoss(server, "sessions", server.Audit&AuditSession != 0)
	}
}

// hasUnparsedRequest reports whether a connection has ended with a TLS record that was not parsed, as after a kill.
// It is drop_deferred and is_goodbye of headers/tls/receive.h.
func (sw *sweeper) hasUnparsedRequest(key uint64, c *queryCoreConnection) bool {
	const (
		overhead13  = 17
		javaPadding = 16
	)
	const (
		alertSize = 2
		quitSize  = 5
	)
	if c.Deferred == 0 || c.State != stateTLSRead {
		return false
	}

	var stream queryCoreTlsStream
	if sw.coll.Maps["tls_streams"].Lookup(&key, &stream) != nil {
		return true
	}

	size := int(stream.Length) - int(stream.Overhead)
	if stream.Overhead == overhead13 && size > javaPadding {
		size -= javaPadding
	}
	return size != alertSize && size != quitSize
}

// sweepKeys deletes the entries for which gone returns true. It reads only keys, because values can be large.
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
