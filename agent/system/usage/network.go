package usage

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// network reads the TCP counters of a process's network namespace.
func (r *Reader) network(pid int) (*state.NetworkUsage, error) {
	var n state.NetworkUsage
	dir := r.root + "/" + strconv.Itoa(pid) + "/net/"
	err := errors.Join(
		readColumns(dir+"snmp", "Tcp:", map[string]*int64{
			"OutSegs": &n.SentSegments, "RetransSegs": &n.RetransmittedSegments,
			"OutRsts": &n.SentResets, "EstabResets": &n.ReceivedResets,
		}),
		readColumns(dir+"netstat", "TcpExt:", map[string]*int64{"ListenOverflows": &n.ListenOverflows, "ListenDrops": &n.ListenDrops}))
	if ended(err) {
		return nil, nil
	}

	if err != nil {
		return nil, fmt.Errorf("read network of process %d: %w", pid, err)
	}
	return &n, nil
}

// readColumns reads some counters from the two lines with a prefix, which have the names and the values. Package procfs
// would convert all of several hundred.
func readColumns(file, prefix string, into map[string]*int64) error {
	data, err := safefile.ReadKernelFile(file)
	if err != nil {
		return err
	}

	var rows [][]byte
	for line := range bytes.Lines(data) {
		if bytes.HasPrefix(line, []byte(prefix)) {
			rows = append(rows, bytes.TrimSpace(line))
		}
	}

	space := []byte(" ")
	if len(rows) != 2 || bytes.Count(rows[0], space) != bytes.Count(rows[1], space) {
		return fmt.Errorf("%s has no table %q", file, prefix)
	}

	for name := range bytes.SplitSeq(rows[0], space) {
		var text []byte
		text, rows[1], _ = bytes.Cut(rows[1], space)
		if value := into[string(name)]; value != nil {
			*value, err = number(text)
			if err != nil {
				return fmt.Errorf("read %s: %w", file, err)
			}
		}
	}
	return nil
}
