package probe

import (
	"encoding/binary"
	"os"
	"testing"
	"time"

	"github.com/cilium/ebpf/perf"
	"github.com/stretchr/testify/require"
)

// cpuEvent is an event in one CPU's buffer or, with err, the end of a round.
type cpuEvent struct {
	cpu int
	at  uint64
	err error
}

type scriptedBuffers struct {
	perfReader
	events []cpuEvent
}

func (*scriptedBuffers) SetDeadline(time.Time) {}

func (b *scriptedBuffers) ReadInto(r *perf.Record) (err error) {
	if len(b.events) == 0 {
		return os.ErrDeadlineExceeded
	}
	e := b.events[0]
	b.events = b.events[1:]
	r.CPU = e.cpu
	if e.err != nil {
		return e.err
	}
	r.RawSample, err = binary.Append(nil, binary.LittleEndian, queryCoreEventHead{At: e.at})
	return err
}

func TestEventsOfAllCPUsArriveInOrder(t *testing.T) {
	empty := cpuEvent{err: os.ErrDeadlineExceeded}
	for name, tt := range map[string]struct {
		events []cpuEvent
		want   []uint64
		end    error
	}{
		"nothing":   {nil, nil, os.ErrDeadlineExceeded},
		"one round": {[]cpuEvent{{cpu: 1, at: 2}, {cpu: 1, at: 4}, {at: 1}, {at: 3}}, []uint64{1, 2, 3, 4}, os.ErrDeadlineExceeded},
		"a round misses the cause": {
			[]cpuEvent{{cpu: 1, at: 2}, empty, {cpu: 1, at: 4}, {at: 1}, empty, {at: 3}}, []uint64{1, 2, 3, 4}, os.ErrDeadlineExceeded,
		},
		"one CPU keeps its order": {[]cpuEvent{{at: 5}, {at: 1}, {cpu: 1, at: 3}}, []uint64{3, 5, 1}, os.ErrDeadlineExceeded},
		"a flush holds nothing back": {
			[]cpuEvent{{cpu: 1, at: 2}, {at: 1}, {err: perf.ErrFlushed}}, []uint64{1, 2}, perf.ErrFlushed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPerfSource(&scriptedBuffers{events: tt.events})
			var got []uint64
			raw, err := s.read()
			for ; err == nil; raw, err = s.read() {
				var head queryCoreEventHead
				fill(&head, raw)
				got = append(got, head.At)
			}
			require.Equal(t, tt.want, got)
			require.ErrorIs(t, err, tt.end)
		})
	}
}
