package proc

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// States is a set of the TCP states in include/net/tcp_states.h.
type States uint32

// AnyState includes recently closed connections, of which the kernel keeps one end for a minute.
const (
	Established States = 1 << 1
	Listening   States = 1 << 10
	AnyState    States = 1<<12 - 1
)

// Socket is a TCP socket.
type Socket struct {
	// Local and Remote are never IPv4-mapped.
	Local, Remote netip.AddrPort
	State         States
	UID           uint32
	// Inode is 0 before a connection is accepted, and after it is closed.
	Inode uint64
	// Cookie is never reused. Only a Network reports it.
	Cookie uint64
	// The rest needs Network.Statistics. Delivered counts acknowledged segments, from Linux 4.18.
	RoundTrip                                time.Duration
	Unacknowledged, Retransmitted, Delivered uint32
	// DataSent counts the segments with data that were sent.
	DataSent uint32
	// Silent is the time since data was last sent or received.
	Silent time.Duration
}

func pathOf(root string, pid int, name string) string {
	return root + "/" + strconv.Itoa(pid) + "/" + name
}

// Sockets lists the TCP sockets in a process's network namespace. Without sock_diag or the privileges for it, it reads
// the text tables, which takes several times as long.
func Sockets(root string, pid int, states States) ([]Socket, error) {
	var all []Socket
	add := func(s Socket) { all = append(all, s) }
	if n, err := OpenNetwork(root, pid); err == nil {
		defer n.Close()
		if n.Dump(states, 0, add) == nil {
			return all, nil
		}
	}
	all = nil
	err := readTables(root, pid, states, add)
	return all, err
}

func readTables(root string, pid int, states States, visit func(Socket)) error {
	for _, name := range []string{"net/tcp", "net/tcp6"} {
		f, err := os.Open(pathOf(root, pid, name))
		if errors.Is(err, fs.ErrNotExist) && name == "net/tcp6" {
			continue // IPv6 is off
		}
		if err != nil {
			return err
		}

		err = parseTable(f, states, visit)
		f.Close()
		if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
	}
	return nil
}

// parseTable parses /proc/net/tcp or tcp6.
func parseTable(r io.Reader, states States, visit func(Socket)) error {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) == 0 || fields[0] == "sl" {
			continue
		}

		s, ok := parseRow(fields)
		switch {
		case !ok:
			return fmt.Errorf("socket line %q is invalid", lines.Text())
		case s.State&states != 0:
			visit(s)
		case states == Listening:
			return nil // listeners come first (tcp_get_idx in net/ipv4/tcp_ipv4.c)
		}
	}
	return lines.Err()
}

// parseRow parses the columns that get_tcp4_sock prints.
func parseRow(fields []string) (Socket, bool) {
	const (
		localColumn  = 1
		remoteColumn = 2
		stateColumn  = 3
		userColumn   = 7
		inodeColumn  = 9
	)
	if len(fields) <= inodeColumn {
		return Socket{}, false
	}

	state, errState := strconv.ParseUint(fields[stateColumn], 16, 4)
	user, errUser := strconv.ParseUint(fields[userColumn], 10, 32)
	inode, errInode := strconv.ParseUint(fields[inodeColumn], 10, 64)
	s := Socket{
		Local: parseAddress(fields[localColumn]), Remote: parseAddress(fields[remoteColumn]),
		State: 1 << state, UID: uint32(user), Inode: inode,
	}
	return s, errors.Join(errState, errUser, errInode) == nil && s.Local.IsValid() && s.Remote.IsValid()
}

// parseAddress parses hexadecimal words in host byte order and a port. The result is invalid for any other text.
func parseAddress(text string) netip.AddrPort {
	const wordBytes = 4
	words, digits, _ := strings.Cut(text, ":")
	raw, errAddress := hex.DecodeString(words)
	port, errPort := strconv.ParseUint(digits, 16, 16)
	if errAddress != nil || errPort != nil || len(raw)%wordBytes != 0 {
		return netip.AddrPort{}
	}

	for word := range slices.Chunk(raw, wordBytes) {
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}

	address, _ := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(address.Unmap(), uint16(port))
}
