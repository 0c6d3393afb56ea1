package probe

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/perf"
	"github.com/cilium/ebpf/ringbuf"
	"golang.org/x/sys/unix"
)

// eventWait is the longest that an event waits in the ring. Only new texts and a full batch wake the reader earlier.
const eventWait = 200 * time.Millisecond

// source is a reader of the kernel's events.
type source interface {
	// read returns the next event, which is valid until the next call.
	read() ([]byte, error)
	// flush makes read return the pending events, and then ErrFlushed.
	flush() error
	close() error
}

// openEvents opens the ring buffer, or the per-CPU buffers of system call mode.
func (er *eventReader) openEvents() (source, error) {
	m := er.coll.Maps["events"]
	if m.Type() == ebpf.PerfEventArray {
		r, err := perf.NewReader(m, er.capacity.perfBuffer())
		if err != nil {
			return nil, err
		}
		events := newPerfSource(r)
		er.peers.start(events)
		return events, nil
	}
	return openRing(m)
}

// ringSource waits in Go's poller. ringbuf.Reader would wait in a system call, which the runtime's monitor thread checks
// every 20 µs at first. That costs more than handling the event.
type ringSource struct {
	r   *ringbuf.Reader
	rec ringbuf.Record
	// file is another descriptor of the ring, and poller waits for it.
	file    *os.File
	poller  syscall.RawConn
	flushed atomic.Bool
}

func openRing(m *ebpf.Map) (source, error) {
	if err := unix.SetNonblock(m.FD(), true); err != nil {
		return nil, fmt.Errorf("make the ring buffer nonblocking: %w", err)
	}
	fd, err := unix.FcntlInt(uintptr(m.FD()), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("duplicate the ring buffer's descriptor: %w", err)
	}
	s := &ringSource{file: os.NewFile(uintptr(fd), "events")}

	s.poller, err = s.file.SyscallConn()
	if err == nil {
		s.r, err = ringbuf.NewReader(m)
	}

	if err != nil {
		return nil, errors.Join(err, s.file.Close())
	}
	s.r.SetDeadline(time.Now()) // it never waits
	return s, nil
}

func (s *ringSource) read() ([]byte, error) {
	if !s.ready() {
		if err := s.wait(); err != nil && !s.ready() {
			return nil, err
		}
	}
	if s.flushed.Load() && s.r.AvailableBytes() == 0 {
		s.flushed.Store(false)
		return nil, ringbuf.ErrFlushed
	}
	err := s.r.ReadInto(&s.rec)
	return s.rec.RawSample, err
}

func (s *ringSource) ready() bool { return s.r.AvailableBytes() > 0 || s.flushed.Load() }

func (s *ringSource) wait() error {
	if err := s.file.SetReadDeadline(time.Now().Add(eventWait)); err != nil {
		return err
	}
	return s.poller.Read(func(uintptr) bool { return s.ready() })
}

func (s *ringSource) flush() error {
	s.flushed.Store(true)
	return s.file.SetReadDeadline(time.Now())
}

func (s *ringSource) close() error { return errors.Join(s.file.Close(), s.r.Close()) }
