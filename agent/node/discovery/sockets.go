package discovery

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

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

// unixListeners reads the listening unix sockets of a process's network
// namespace, ascending.
func (p procFS) unixListeners(pid int) ([]uint64, error) {
	sockets, err := proc.UnixSockets(p.root, pid)
	if err != nil {
		return nil, err
	}

	var out []uint64
	for _, socket := range sockets {
		if socket.Listening && socket.Inode != 0 {
			out = append(out, socket.Inode)
		}
	}

	slices.Sort(out)
	return out, nil
}
