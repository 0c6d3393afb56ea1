package probe

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/cilium/ebpf/perf"
)

// maxRound is how many bytes of events a round takes from buffers that never become empty.
const maxRound = 1 << 20

// maxAhead is how many events may wait in memory before readAhead stops.
const maxAhead = 8192

// perfReader is a perf.Reader.
type perfReader interface {
	SetDeadline(time.Time)
	ReadInto(*perf.Record) error
	Flush() error
	Close() error
}

// perfSource merges the per-CPU buffers of system call mode. A server's thread can move to another CPU between a
// text and its record, or between a login's name and its result. The buffers are therefore emptied in rounds, and
// an event waits for one more round, which finds all that preceded it.
type perfSource struct {
	r   perfReader
	rec perf.Record
	// latest has the time of each CPU's last event. Some events carry an earlier time than their predecessor.
	latest map[int]uint64
	// ready can be delivered, and waiting cannot yet. Both are sorted by time.
	ready, waiting []timedEvent
	// err is returned after the ready events.
	err error
}

type timedEvent struct {
	at  uint64
	raw []byte
}

func newPerfSource(r perfReader) *perfSource { return &perfSource{r: r, latest: map[int]uint64{}} }

func (s *perfSource) read() ([]byte, error) {
	for len(s.ready) == 0 {
		if err := s.err; err != nil {
			s.err = nil
			return nil, err
		}
		s.round()
	}
	raw := s.ready[0].raw
	s.ready[0] = timedEvent{}
	s.ready = s.ready[1:]
	return raw, nil
}

func (s *perfSource) round() {
	complete := uint64(0)
	wait := eventWait
	if n := len(s.waiting); n > 0 {
		complete = s.waiting[n-1].at
		wait = 0
	}

	err := s.take(wait)
	s.sortWaiting()
	n := slices.IndexFunc(s.waiting, func(e timedEvent) bool { return e.at > complete })
	if failed := err != nil && !errors.Is(err, os.ErrDeadlineExceeded); failed || len(s.waiting) == 0 {
		n = -1
		s.err = err
	}
	if n < 0 {
		n = len(s.waiting)
	}

	s.ready = s.waiting[:n]
	s.waiting = s.waiting[n:]
}

func (s *perfSource) sortWaiting() {
	slices.SortStableFunc(s.waiting, func(a, b timedEvent) int { return cmp.Compare(a.at, b.at) })
}

// readAhead empties the buffers without delivering anything. It reports whether all earlier events are now queued.
func (s *perfSource) readAhead() bool {
	failed := s.err != nil && !errors.Is(s.err, os.ErrDeadlineExceeded)
	if failed || len(s.ready)+len(s.waiting) >= maxAhead {
		return false
	}

	err := s.take(0)
	s.sortWaiting()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return true
	}

	if err != nil {
		s.ready = slices.Concat(s.ready, s.waiting)
		s.waiting = nil
		s.err = err
	}
	return false
}

// hasLogin reports whether the start or the result of a login on a connection is queued.
func (s *perfSource) hasLogin(connection uint64) bool {
	isLogin := func(e timedEvent) bool {
		var head queryCoreEventHead
		fill(&head, e.raw)
		return head.Kind == eventSession && head.Connection == connection && head.Detail != sessionMoved
	}
	return slices.ContainsFunc(s.ready, isLogin) || slices.ContainsFunc(s.waiting, isLogin)
}

// take moves the events from the buffers to waiting. It waits only for the first.
func (s *perfSource) take(wait time.Duration) error {
	now := time.Now()
	s.r.SetDeadline(now.Add(wait))
	for size := 0; size < maxRound; size += len(s.rec.RawSample) {
		if err := s.r.ReadInto(&s.rec); err != nil {
			return err
		}
		s.r.SetDeadline(now)
		var head queryCoreEventHead
		fill(&head, s.rec.RawSample)
		s.latest[s.rec.CPU] = max(s.latest[s.rec.CPU], head.At)
		s.waiting = append(s.waiting, timedEvent{s.latest[s.rec.CPU], bytes.Clone(s.rec.RawSample)})
		clear(s.rec.RawSample) // a text has literals
	}
	return nil
}

func (s *perfSource) flush() error { return s.r.Flush() }
func (s *perfSource) close() error { return s.r.Close() }
