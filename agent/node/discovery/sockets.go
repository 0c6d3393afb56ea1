package discovery

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

// acceptsConnections is __SO_ACCEPTCON of include/uapi/linux/net.h.
const acceptsConnections = 0x10000

// listeners are the listening TCP sockets of one network namespace.
type listeners struct {
	// ports is the port of each socket, by inode number.
	ports map[uint64]uint16
	// inodes are the keys of ports, ascending.
	inodes []uint64
}

// tcpListeners returns the listening TCP sockets in a process's network namespace.
func (p procFS) tcpListeners(pid int) (*listeners, error) {
	sockets, err := proc.Sockets(p.root, pid, proc.Listening)
	if err != nil {
		return nil, err
	}
	l := &listeners{ports: make(map[uint64]uint16)}
	for _, s := range sockets {
		if s.Inode != 0 {
			l.ports[s.Inode] = s.Local.Port()
		}
	}
	l.inodes = slices.Sorted(maps.Keys(l.ports))
	return l, nil
}

// maxUnixTable limits how many bytes of /proc/net/unix are read. That covers more than 100,000 sockets,
// but any pod can create that many.
const maxUnixTable = 8 << 20

// unixListeners reads the listening unix sockets of a process's network
// namespace, ascending.
func (p procFS) unixListeners(pid int) ([]uint64, error) {
	f, err := os.Open(p.path(pid, "net/unix"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var out []uint64
	if err := parseUnixListeners(io.LimitReader(f, maxUnixTable), func(inode uint64) { out = append(out, inode) }); err != nil {
		return nil, fmt.Errorf("read net/unix: %w", err)
	}
	slices.Sort(out)
	return out, nil
}

// parseUnixListeners reads the text of /proc/net/unix and calls visit for every
// listening socket.
func parseUnixListeners(r io.Reader, visit func(inode uint64)) error {
	lines := bufio.NewScanner(r)
	for first := true; lines.Scan(); first = false {
		if first {
			continue // column names
		}
		fields := bytes.Fields(lines.Bytes())
		// A path may contain a newline, so skip lines that do not start like a socket entry.
		if len(fields) < 7 || !bytes.HasSuffix(fields[0], []byte(":")) {
			continue
		}
		flags, err := strconv.ParseUint(string(fields[3]), 16, 32)
		if err != nil || flags&acceptsConnections == 0 {
			continue
		}
		inode, err := strconv.ParseUint(string(fields[6]), 10, 64)
		if err == nil && inode != 0 {
			visit(inode)
		}
	}
	return lines.Err()
}
