package probe

import "time"

// readInPlace has the kernel read a server's TLS in place, and reports whether some connections need uprobes.
func (tr *tlsReader) readInPlace(server *watchedServer) (needsUprobes bool, err error) {
	if err := tr.attachRepeat(); err != nil {
		return false, err
	}
	// The connections of PgBouncer take turns with one buffer.
	if isPooler := server.Protocol == ProtocolPostgres && server.Reads; isPooler || tr.tls.uprobesOnly {
		server.tls.NeededBy = "all clients"
		return true, nil
	}
	var traffic queryCoreServerTraffic
	t := &server.tls
	// The counters of a new server are those of its slot's previous one, until Set resets them.
	if previous := tr.servers[server.ID]; previous != nil && previous.slot == server.slot {
		traffic, err = tr.trafficOf(server)
		if err != nil {
			return false, err
		}

		t.need = previous.tls.need
		t.library = previous.tls.library
	}
	t.inPlace = true
	t.verified = traffic.TlsVerified > 0

	t.need = t.need.after(&traffic.Demand, tr.tls.now())
	if t.need.wanted {
		t.NeededBy = neededBy(&traffic.Demand)
	}

	// Until a connection is verified, only the library indicates that it will be.
	if t.library == "" {
		switch lib, err := findLibssl(tr.proc, server.PIDs); {
		case err == nil:
			t.library = lib.path
		case t.verified:
			t.library = "statically linked OpenSSL"
		default:
			return false, err
		}
	}
	t.On = true
	t.Method = TLSInPlace
	t.Detail = t.library
	return t.need.wanted, nil
}

func (t *tlsText) now() time.Time { return time.Now().Add(t.skipped) }
