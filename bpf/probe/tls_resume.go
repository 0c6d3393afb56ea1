package probe

import (
	"errors"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// tlsSession is tls_session of query_tls.bpf.c.
type tlsSession struct{ Address, Process uint64 }

// forgetSwitched calls forgetUnseen for the servers that start or stop being read in a call of Set.
func (tr *tlsReader) forgetSwitched(previous map[string]*watchedServer) error {
	switched := map[uint32]*watchedServer{}
	probed := map[uint32]*watchedServer{}
	for id, server := range tr.servers {
		old, ok := previous[id]
		if !ok || old.slot != server.slot {
			continue
		}
		switch {
		case old.tls.inPlace != server.tls.inPlace:
			switched[server.slot] = server
		case old.tls.probes != server.tls.probes:
			probed[server.slot] = server
		}
	}
	return errors.Join(tr.forgetUnseen(switched, isEncrypted, nil), tr.forgetUnseen(probed, dependsOnUprobes, nil))
}

func dependsOnUprobes(c *queryCoreConnection) bool {
	return isEncrypted(c) && c.Reader != readerInPlace
}

// forgetUnseen deletes from the kernel's maps what the affected clients of some servers can change while unread.
// It runs before reading resumes, and also when it stops, so that nothing stale is handed over to the next agent.
//
// A PostgreSQL client can give a statement's name to another statement, so its names are forgotten unless kept, which
// can be nil, trusts them. A MySQL server does not reuse the number of a statement on a connection.
func (tr *tlsReader) forgetUnseen(servers map[uint32]*watchedServer, affected func(*queryCoreConnection) bool,
	kept *keptNames) error {
	if len(servers) == 0 {
		return nil
	}

	connections := tr.coll.Maps["connections"]
	named := map[uint64]*watchedServer{}
	err := kernel.Each(connections, func(key uint64, c *queryCoreConnection) {
		if servers[c.Slot] == nil || !affected(c) {
			return
		}
		if Protocol(c.Protocol) == ProtocolPostgres {
			named[preparedOn(c, key)] = servers[c.Slot]
		}
	})
	if len(named) > 0 {
		unseen := func(k queryCorePreparedKey) bool { return named[k.Connection] != nil }
		stale := unseen
		if kept != nil {
			err = errors.Join(err, kept.observe(tr.coll, named))
			stale = func(k queryCorePreparedKey) bool { return unseen(k) && !kept.trusts(named[k.Connection], k) }
		}
		err = errors.Join(err, sweepKeys(tr.coll.Maps["prepared"], stale), sweepKeys(tr.coll.Maps["spilled"], stale),
			sweepKeys(tr.coll.Maps["cursors"], unseen))
	}

	if tr.tls.coll == nil {
		return err
	}

	return errors.Join(err,
		kernel.DeleteFunc(tr.coll.Maps["tls_calls"], func(_ uint64, call *queryCoreTlsCall) bool {
			return servers[call.Slot] != nil
		}),
		// A session that was freed unseen may have left its address to another one.
		kernel.DeleteFunc(tr.tls.coll.Maps["tls_sessions"], func(_ tlsSession, key *uint64) bool {
			var c queryCoreConnection
			return connections.Lookup(key, &c) != nil || c.Reader != readerUprobes
		}))
}
