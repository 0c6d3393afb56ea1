package errorlog

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

// The requests of mongodump look like ordinary reads. MongoDB logs the application's name for each new connection,
// which needs no login and also works with TLS and compression.

// maxDumpClients limits the connections of dumps that are remembered for one server.
const maxDumpClients = 64

// dumpClient returns the address in the line that MongoDB logs when mongodump connects.
func dumpClient(line string) (netip.AddrPort, bool) {
	if !strings.Contains(line, `"application":{"name":"mongodump"}`) {
		return netip.AddrPort{}, false
	}

	_, message := parseMongo(line)
	if !strings.HasPrefix(message, `client metadata"`) {
		return netip.AddrPort{}, false
	}

	remote, _ := between(message, `"remote":"`, `"`)
	client, err := netip.ParseAddrPort(remote)

	return netip.AddrPortFrom(client.Addr().Unmap(), client.Port()), err == nil
}

// addDumpClients keeps the latest clients.
func addDumpClients(known []netip.AddrPort, added ...netip.AddrPort) []netip.AddrPort {
	all := append(known, added...)

	return all[max(0, len(all)-maxDumpClients):]
}

// forgetEndedDumps asks the kernel which connections are still open, because the log can lose the line about their end.
func (f *follower) forgetEndedDumps(procRoot string) {
	if len(f.dumpClients) == 0 {
		return
	}

	open, err := proc.Sockets(procRoot, f.pid, proc.Established)
	if err != nil {
		return // the next poll tries again
	}

	f.dumpClients = slices.DeleteFunc(f.dumpClients, func(client netip.AddrPort) bool {
		return !slices.ContainsFunc(open, func(s proc.Socket) bool { return s.Remote == client })
	})
}
