package probe

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"strconv"

	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	heldOverdueProgram = "on_held_overdue"
	// maxHeldCopy is the size of the largest request that is read while it runs.
	maxHeldCopy = 1 << 20
	// The offsets of the request in mongod_work, and of the message in mongod_buffer: see headers/held/mongod.h.
	mongodRequestAt = 8
	mongodMessageAt = 8
)

var errNoCopy = errors.New("the request cannot be copied")

// isPendingHeld reports whether a connection's request would be read only with its reply.
func isPendingHeld(c *queryCoreConnection) bool {
	return c.Reader == readerStack && c.Phase == phaseRequest && c.Operation == operationTLS
}

// heldRequest is the place of a request in a server's memory. It is zero if the server holds none.
type heldRequest struct{ address, size uint64 }

// heldCopy is a request between two runs of parserSlack.
type heldCopy struct {
	heldRequest
	padded []byte
}

// parseHeld is parseOverdue for a request that the server holds.
func (sa *sampler) parseHeld(key uint64, c *queryCoreConnection) error {
	var stream queryCoreHeldStream
	if err := sa.coll.Maps["held_streams"].Lookup(&key, &stream); err != nil || stream.Anchor == 0 {
		return err
	}

	path := sa.proc.Path(int(c.Mark.Thread), "mem")
	protocol := Protocol(c.Protocol)
	what := "read the memory of server " + strconv.Itoa(int(c.Slot))
	request, err := safefile.Await(&sa.overdue.files, overdueTimeout, what, func() (heldCopy, error) {
		return copyHeld(path, protocol, stream.Anchor)
	})
	defer clear(request.padded)
	if err != nil {
		return err
	}

	if request.address == 0 {
		c.Phase = phaseIdle // what it has received has needed no reply
		return nil
	}

	err = sa.overdue.run(heldOverdueProgram, request.padded, key, c.Started, request.address, request.size)
	return errors.Join(err, sa.coll.Maps["connections"].Lookup(&key, c))
}

// copyHeld reads the request that an anchor refers to, which does not stop the process.
func copyHeld(path string, protocol Protocol, anchor uint64) (heldCopy, error) {
	memory, err := os.Open(path)
	if err != nil {
		return heldCopy{}, err
	}
	defer memory.Close()
	request, err := findHeld(memory, protocol, anchor)
	if err != nil || request.address == 0 {
		return heldCopy{}, err
	}
	if request.size == 0 || request.size > maxHeldCopy {
		return heldCopy{}, errNoCopy
	}
	copied := heldCopy{heldRequest: request}

	copied.padded, err = copyPadded(memory, request.address, int(request.size))
	if err != nil {
		return copied, err
	}

	if after, err := findHeld(memory, protocol, anchor); err != nil || after != request {
		return copied, errNoCopy
	}
	return copied, nil
}

// findHeld follows the same pointers as tidb_command and read_mongod_request.
func findHeld(memory io.ReaderAt, protocol Protocol, anchor uint64) (heldRequest, error) {
	var err error
	word := func(at uint64) uint64 {
		var b [8]byte
		_, readErr := memory.ReadAt(b[:], int64(at))
		err = errors.Join(err, readErr)
		return binary.LittleEndian.Uint64(b[:])
	}
	request := heldRequest{address: word(anchor)}
	switch {
	case request.address == 0:
	case protocol == ProtocolMongo:
		request.address = word(request.address+mongodRequestAt) + mongodMessageAt
		request.size = uint64(uint32(word(request.address)))
	default:
		request.size = word(anchor + 8)
	}
	return request, err
}
