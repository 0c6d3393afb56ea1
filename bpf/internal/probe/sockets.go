package probe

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

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
)

// isSocket reports whether a descriptor is still a socket, with the given inode number unless that is 0. An
// unreadable descriptor counts as one.
func isSocket(p kernel.ProcFS, pid, fd int, inode uint64) bool {
	link, err := os.Readlink(p.Path(pid, "fd", strconv.Itoa(fd)))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	found, ok := socketInode(link)
	return ok && (inode == 0 || inode == found)
}

// socketAt returns the socket inode number for a connection key of process and descriptor, or 0.
func socketAt(p kernel.ProcFS, connection uint64) uint64 {
	link, err := os.Readlink(p.Path(int(connection>>32), "fd", strconv.Itoa(int(uint32(connection)))))
	if err != nil {
		return 0
	}
	inode, _ := socketInode(link)
	return inode
}

// socketInode returns the inode number in the link of a socket's descriptor.
func socketInode(link string) (uint64, bool) {
	number, ok := strings.CutPrefix(link, "socket:[")
	if !ok {
		return 0, false
	}
	inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 64)
	return inode, err == nil
}

// socketTable has the local ends of sockets, by inode. Other sockets are ignored.
type socketTable map[uint64]localEnd

// A listener has a state in the TCP tables (TCP_LISTEN in include/net/tcp_states.h), and a flag in the Unix table
// (__SO_ACCEPTCON in include/uapi/linux/net.h).
const (
	listening = "0A"
	accepting = 0x10000
)

// localEnd is a socket's own address: a TCP port, or for a Unix socket whether
// it has a name. An accepted Unix socket has its listener's.
type localEnd struct {
	port    uint16
	named   bool
	listens bool
	// peer is the other end of a TCP connection.
	peer    netip.AddrPort
	pathEnd uint64
}

// pathEnd returns the last eight bytes of a socket's path as the kernel compares them, or 0 for a shorter path.
func pathEnd(path string) uint64 {
	if len(path) < 8 {
		return 0
	}
	return binary.LittleEndian.Uint64([]byte(path[len(path)-8:]))
}

// role returns what a socket is to a server of these ports: connListener, connServer
// for what was accepted, or connIgnored.
func (e localEnd) role(ports map[uint16]bool) uint32 {
	switch {
	case !e.named && !ports[e.port]:
		return connIgnored
	case e.listens:
		return connListener
	default:
		return connServer
	}
}

// socketTables caches the tables by network namespace, because many processes share one.
type socketTables struct {
	proc kernel.ProcFS
	byNS map[string]socketTable
}

func newSocketTables(proc kernel.ProcFS) *socketTables {
	return &socketTables{proc: proc, byNS: map[string]socketTable{}}
}

// roles returns the open socket descriptors of a process with the role of each. On
// the server side are those whose own end is one of ports, or a named Unix socket
// whose pathEnd is not other. A process that has gone has none.
func (t *socketTables) roles(pid int, ports map[uint16]bool, other uint64) (map[int]uint32, error) {
	fds, err := socketsOf(t.proc, pid)
	if errors.Is(err, fs.ErrNotExist) || len(fds) == 0 && err == nil {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list sockets of process %d: %w", pid, err)
	}
	table, err := t.table(pid)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read socket tables of process %d: %w", pid, err)
	}
	roles := make(map[int]uint32, len(fds))
	for fd, inode := range fds {
		roles[fd] = connIgnored
		if end, ok := table[inode]; ok && (other == 0 || end.pathEnd != other) {
			roles[fd] = end.role(ports)
		}
	}
	return roles, nil
}

// socketsOf returns the inodes of a process's sockets by descriptor.
func socketsOf(p kernel.ProcFS, pid int) (map[int]uint64, error) {
	entries, err := os.ReadDir(p.Path(pid, "fd"))
	if err != nil {
		return nil, err
	}
	fds := map[int]uint64{}
	for _, e := range entries {
		fd, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		target, err := os.Readlink(p.Path(pid, "fd", e.Name()))
		if err != nil {
			continue // closed since
		}
		if inode, ok := socketInode(target); ok {
			fds[fd] = inode
		}
	}
	return fds, nil
}

// table reads the tables of a process's network namespace.
func (t *socketTables) table(pid int) (socketTable, error) {
	ns, err := os.Readlink(t.proc.Path(pid, "ns", "net"))
	if err != nil {
		return nil, err
	}
	if table, ok := t.byNS[ns]; ok {
		return table, nil
	}
	table := socketTable{}
	for name, read := range map[string]func(io.Reader, socketTable) error{
		"tcp": readTCP, "tcp6": readTCP, "unix": readUnix,
	} {
		err := readTable(t.proc.Path(pid, "net", name), read, table)
		if name == "tcp6" && errors.Is(err, fs.ErrNotExist) {
			continue // IPv6 is off
		}
		if err != nil {
			return nil, err
		}
	}
	t.byNS[ns] = table
	return table, nil
}

func readTable(path string, read func(io.Reader, socketTable) error, table socketTable) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only: an error of close means nothing
	return read(f, table)
}

// readTCP reads /proc/net/tcp or tcp6 (net/ipv4/tcp_ipv4.c, get_tcp4_sock):
// "sl local_address rem_address st tx:rx tr:when retrnsmt uid timeout inode".
func readTCP(r io.Reader, table socketTable) error {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 10 {
			continue
		}
		colon := strings.LastIndexByte(fields[1], ':')
		port, err := strconv.ParseUint(fields[1][colon+1:], 16, 16)
		if err != nil {
			continue // the heading
		}
		inode, err := strconv.ParseUint(fields[9], 10, 64)
		if err != nil || inode == 0 {
			continue // an orphan that is closing
		}
		table[inode] = localEnd{port: uint16(port), listens: fields[3] == listening, peer: procAddress(fields[2])}
	}
	return lines.Err()
}

// procAddress parses an address of /proc/net/tcp, which consists of little-endian words. Port 0 means none.
func procAddress(text string) netip.AddrPort {
	host, number, _ := strings.Cut(text, ":")
	raw, _ := hex.DecodeString(host)
	for word := range slices.Chunk(raw, 4) {
		slices.Reverse(word)
	}
	address, ok := netip.AddrFromSlice(raw)
	port, err := strconv.ParseUint(number, 16, 16)
	if !ok || err != nil || port == 0 {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(address.Unmap(), uint16(port))
}

// readUnix reads /proc/net/unix (net/unix/af_unix.c, unix_seq_show):
// "Num RefCount Protocol Flags Type St Inode Path", Path being optional.
func readUnix(r io.Reader, table socketTable) error {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 7 {
			continue
		}
		inode, err := strconv.ParseUint(fields[6], 10, 64)
		if err != nil {
			continue // the heading
		}
		flags, err := strconv.ParseUint(fields[3], 16, 32)
		if err != nil {
			continue
		}
		table[inode] = localEnd{named: len(fields) > 7, listens: flags&accepting != 0, pathEnd: pathEnd(lines.Text())}
	}
	return lines.Err()
}
