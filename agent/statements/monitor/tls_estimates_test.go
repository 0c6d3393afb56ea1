package monitor

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

type callsByDigest = map[string]uint64

// sampledServer has the kernel's counters of an instance.
type sampledServer struct {
	status tlsStatus
	now    time.Time
	pauses []probe.TLSPause
	calls  callsByDigest
	spent  map[string]time.Duration
}

func (s *sampledServer) tick(each time.Duration, added callsByDigest) (callsByDigest, state.Unread) {
	for id, n := range added {
		s.calls[id] += n
		s.spent[id] += time.Duration(n) * each
	}

	st := &state.Statements{
		TLSText: &state.TLSText{State: state.TLSTextSampled}, Unread: state.Unread{Encrypted: s.calls["tls"]},
	}
	for _, id := range slices.Sorted(maps.Keys(s.calls)) {
		took := state.Distribution{Count: s.calls[id], Sum: s.spent[id], Native: map[int]uint64{-20: s.calls[id]}}
		st.Digests = append(st.Digests, state.Digest{ID: id, Duration: took, Time: state.TimeSplit{CPU: took.Sum}})
	}

	s.now = s.now.Add(time.Second)
	s.status.countUnread(st, s.pauses, s.now)
	shown := callsByDigest{}
	for _, d := range st.Digests {
		shown[d.ID] = d.Calls()
	}
	return shown, st.Unread
}

func TestAPauseContinuesTheSampledWorkload(t *testing.T) {
	s := &sampledServer{now: time.Now(), calls: callsByDigest{}, spent: map[string]time.Duration{}}
	s.tick(time.Millisecond, callsByDigest{"tls": 7, "other": 0})
	s.tick(time.Millisecond, callsByDigest{"a": 750, "b": 249, "ddl": 1, "plain": 100})
	s.pauses = []probe.TLSPause{{Since: s.now.Add(-time.Millisecond)}}

	shown, unread := s.tick(time.Millisecond, callsByDigest{"tls": 2000, "plain": 100})
	want := callsByDigest{"a": 2250, "b": 747, "ddl": 1, "other": 2, "plain": 200, "tls": 7}
	assert.Equal(t, want, shown)
	assert.Equal(t, state.Unread{Encrypted: 2007, Paused: 2000, Missed: 7}, unread)

	shown, _ = s.tick(time.Second, callsByDigest{"tls": 10})
	want["tls"] += 10
	assert.Equal(t, want, shown, "no digest is blamed for a slowdown that was not sampled")

	s.pauses[0].Until = s.now.Add(time.Millisecond)
	shown, _ = s.tick(time.Millisecond, callsByDigest{"b": 100, "tls": 100})
	want["b"] += 200
	assert.Equal(t, want, shown, "a new slice replaces the sample")
}
