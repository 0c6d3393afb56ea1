package proc

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// UnixSocket is a Unix domain socket.
type UnixSocket struct {
	// Inode is 0 before a connection is accepted.
	Inode uint64
	// Path is empty if the socket has no name, and starts with @ if the name is abstract. An accepted socket has the
	// path of its listener.
	Path      string
	Stream    bool
	Listening bool
	Connected bool
}

// maxUnixTable limits how many bytes of the table are read. That covers more than 100,000 sockets, but any pod can
// create that many.
const maxUnixTable = 16 << 20

// UnixSockets lists the Unix sockets in a process's network namespace.
func UnixSockets(root string, pid int) ([]UnixSocket, error) {
	table, err := os.Open(pathOf(root, pid, "net/unix"))
	if err != nil {
		return nil, err
	}
	defer table.Close()

	sockets, err := parseUnixTable(io.LimitReader(table, maxUnixTable))
	if err != nil {
		return nil, fmt.Errorf("read net/unix: %w", err)
	}

	return sockets, nil
}

// parseUnixTable skips the heading, and the further lines of a path that contains a newline.
func parseUnixTable(r io.Reader) ([]UnixSocket, error) {
	var sockets []UnixSocket

	lines := bufio.NewScanner(r)
	for lines.Scan() {
		socket, ok := parseUnixRow(lines.Text())
		if ok {
			sockets = append(sockets, socket)
		}
	}

	return sockets, lines.Err()
}

// parseUnixRow parses the columns that unix_seq_show prints (net/unix/af_unix.c).
func parseUnixRow(line string) (UnixSocket, bool) {
	const (
		flagsColumn = 3
		typeColumn  = 4
		stateColumn = 5
		inodeColumn = 6
		// acceptsConnections is __SO_ACCEPTCON in include/uapi/linux/net.h.
		acceptsConnections = 0x10000
	)

	fields := strings.Fields(line)
	if len(fields) <= inodeColumn || !strings.HasSuffix(fields[0], ":") {
		return UnixSocket{}, false
	}

	flags, err := strconv.ParseUint(fields[flagsColumn], 16, 32)
	if err != nil {
		return UnixSocket{}, false
	}

	inode, err := strconv.ParseUint(fields[inodeColumn], 10, 64)
	if err != nil {
		return UnixSocket{}, false
	}

	// The path can contain spaces.
	_, path, _ := strings.Cut(line, " "+fields[inodeColumn]+" ")

	return UnixSocket{
		Inode:     inode,
		Path:      path,
		Stream:    fields[typeColumn] == "0001",
		Listening: flags&acceptsConnections != 0,
		Connected: fields[stateColumn] == "03",
	}, true
}
