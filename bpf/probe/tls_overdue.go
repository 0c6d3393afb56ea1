package probe

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"strconv"
	"time"
	"unsafe"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	overdueProgram = "on_tls_overdue"
	// overdueTicks is OVERDUE_TICKS of headers/tls/overdue.h, and one more for a tick that has just begun.
	overdueTicks = 5
	// overdueTimeout limits how long one sample waits for a server's memory, and how long it keeps reading others.
	overdueTimeout = 200 * time.Millisecond
	tlsHeaderSize  = 5
	// parserSlack is how far the parsers may read beyond either end of a record.
	parserSlack = 256
)

// overdueReader has the kernel parse the TLS records of statements that hang. The hooks parse a record at the
// server's next call on the socket, and cannot read its memory before that. sampler.sampling guards it.
type overdueReader struct {
	// coll is loaded on first use. failed is the error of that attempt, which is not repeated.
	coll   *ebpf.Collection
	failed error
	files  safefile.Files
}

func (o *overdueReader) close() {
	if o.coll != nil {
		o.coll.Close()
		o.coll = nil
	}
}

// withOverdue returns a scan in which no running request looks idle because its record is not parsed yet.
func (sa *sampler) withOverdue(scan connectionScan, servers map[uint32]*serverSample) connectionScan {
	return func(visit func(uint64, *queryCoreConnection)) error {
		var spent time.Duration
		var loadErr error
		overdue := uint64(monotonic() - overdueTicks*kernelTick())
		err := scan(func(key uint64, c *queryCoreConnection) {
			server := servers[c.Slot]
			if server != nil && server.tls.held && isPendingHeld(c) && c.Started < overdue && !sa.syscalls && spent < overdueTimeout {
				current := *c
				began := time.Now()
				loadErr = errors.Join(loadErr, sa.loadOverdue())
				_ = sa.parseHeld(key, &current) // as below
				spent += time.Since(began)
				c = &current
			}

			if c.Deferred == 0 || server == nil || c.Operation == operationAuth {
				visit(key, c)
				return
			}

			current := *c
			if c.Started < overdue && server.tls.inPlace && !sa.syscalls && spent < overdueTimeout {
				loadErr = errors.Join(loadErr, sa.loadOverdue())
				began := time.Now()
				_ = sa.parseOverdue(key, &current) // the server may have exited; otherwise the request is unread
				spent += time.Since(began)
			}
			if current.Deferred != 0 && current.Phase == phaseIdle {
				current.Phase = phaseRequest
				if current.Started+current.Spent.Queued < overdue {
					current.Operation = operationTLS
				}
			}
			visit(key, &current)
		})
		return errors.Join(err, loadErr)
	}
}

// loadOverdue loads the program. It returns an error only once.
func (sa *sampler) loadOverdue() error {
	o := &sa.overdue
	if o.coll != nil || o.failed != nil {
		return nil
	}

	spec, err := loadQueryTLS()
	if err == nil {
		maps.DeleteFunc(spec.Programs, func(name string, _ *ebpf.ProgramSpec) bool {
			return name != overdueProgram && name != heldOverdueProgram
		})
		delete(spec.Maps, "tls_sessions")
		o.coll, err = sa.loadWithSharedMaps(spec)
	}
	if err != nil {
		o.failed = fmt.Errorf("load program for running statements inside TLS: %w", err)
	}
	return o.failed
}

// parseOverdue passes a copy of a connection's deferred record to the kernel's parsers, and reads the connection
// again. The kernel validates the copy. The agent does not examine it, and erases it.
func (sa *sampler) parseOverdue(key uint64, c *queryCoreConnection) error {
	o := &sa.overdue
	var stream queryCoreTlsStream
	if err := sa.coll.Maps["tls_streams"].Lookup(&key, &stream); err != nil {
		return err
	}

	path := sa.proc.Path(int(c.Mark.Thread), "mem")
	// One description per server, so that a server whose memory blocks holds only one thread.
	what := "read the memory of server " + strconv.Itoa(int(c.Slot))
	record, err := safefile.Await(&o.files, overdueTimeout, what, func() ([]byte, error) { return copyRecord(path, &stream) })
	defer clear(record)
	if err != nil {
		return err
	}
	if err := o.run(overdueProgram, record, key); err != nil {
		return err
	}
	return sa.coll.Maps["connections"].Lookup(&key, c)
}

// run runs a program with the arguments, and then the address of the bytes in a result of copyPadded.
func (o *overdueReader) run(program string, padded []byte, args ...uint64) error {
	if o.failed != nil {
		return o.failed
	}
	var pinner runtime.Pinner
	pinner.Pin(&padded[0])
	defer pinner.Unpin()
	address := uint64(uintptr(unsafe.Pointer(&padded[parserSlack])))
	_, err := o.coll.Programs[program].Run(&ebpf.RunOptions{Context: append(args, address)})
	return err
}

// copyRecord reads a record from a process's memory, which does not stop the process.
func copyRecord(path string, stream *queryCoreTlsStream) ([]byte, error) {
	memory, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer memory.Close()
	return copyPadded(memory, stream.Address, tlsHeaderSize+int(stream.Length))
}

// copyPadded returns size bytes of memory between two runs of parserSlack.
func copyPadded(memory io.ReaderAt, address uint64, size int) ([]byte, error) {
	padded := make([]byte, size+2*parserSlack)
	clear(padded) // a BPF program cannot fault in a page that was never written
	_, err := memory.ReadAt(padded[parserSlack:][:size], int64(address))
	return padded, err
}
