package record

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// neighbors returns a recorder of the instances "noisy" and "quiet" whose clock never lets the rate limit apply.
func neighbors(sink io.Writer) *Recorder {
	now := at()
	r := New("node-a", sink, WithClock(func() time.Time { now = now.Add(time.Millisecond); return now }))
	r.Watch(map[string]Origin{"noisy": {}, "quiet": {}})
	return r
}

func audit(r *Recorder, id, operation string, n int) {
	for range n {
		r.Statement(&Statement{ID: id, Audited: true, Operation: operation})
	}
}

// receive empties a subscription. It returns the number of records by instance, and the reported losses.
func receive(t *testing.T, s *Subscription) (got map[string]int, lost uint64) {
	t.Helper()
	got = map[string]int{}
	var last uint64
	for len(s.C) > 0 {
		d := <-s.C
		require.Greater(t, d.Number, last, "records are in order")
		got[d.Instance]++
		last = d.Number
		lost = lost + d.Lost
	}
	return got, lost
}

func TestOneInstanceCannotFillTheSinkQueue(t *testing.T) {
	var out bytes.Buffer
	r := neighbors(&out)
	for range 2 { // the places are released
		audit(r, "noisy", "ddl", 3*maxQueued)
		audit(r, "quiet", "select", 1000)
		audit(r, "quiet", "ddl", 1000)
		drain(t, r)
	}

	got := map[string]int{}
	for _, rec := range records(t, &out) {
		got[rec.Instance]++
	}

	require.Equal(t, map[string]int{"noisy": 2 * maxQueued, "quiet": 4000}, got)
	require.EqualValues(t, 4*maxQueued, r.Stats().SinkFull)
}

func TestOneInstanceCannotFillASubscription(t *testing.T) {
	r := neighbors(nil)
	s, cancel := r.Subscribe("", nil)
	defer cancel()
	for range 2 {
		audit(r, "noisy", "ddl", 3*buffered)
		audit(r, "quiet", "ddl", 500)
		got, lost := receive(t, s)
		require.Equal(t, map[string]int{"noisy": buffered, "quiet": 500}, got)
		require.EqualValues(t, 2*buffered, lost)
	}
}

func TestOverloadedInstancesShareASlowSubscriberEqually(t *testing.T) {
	r := neighbors(nil)
	s, cancel := r.Subscribe("", nil)
	defer cancel()
	audit(r, "noisy", "ddl", buffered)
	for range 10 * buffered {
		<-s.C
		audit(r, "noisy", "ddl", 5)
		audit(r, "quiet", "ddl", 1)
	}
	got, _ := receive(t, s)
	require.InDelta(t, got["noisy"], got["quiet"], 2)
}

func TestOneInstanceCannotEvictTheHistoryOfAnother(t *testing.T) {
	r := neighbors(nil)
	s, cancel := r.Subscribe("", nil)
	audit(r, "quiet", "ddl", 1)
	last := (<-s.C).Position
	cancel()
	for range 100 {
		audit(r, "quiet", "ddl", 1)
		audit(r, "noisy", "ddl", 200)
	}
	replay := func(instance string) (map[string]int, uint64) {
		s, cancel := r.SubscribeAfter(instance, nil, last)
		defer cancel()
		return receive(t, s)
	}
	got, lost := replay("quiet")
	require.Equal(t, map[string]int{"quiet": 100}, got)
	require.Zero(t, lost)
	all, lost := replay("")
	require.Equal(t, 100, all["quiet"])
	require.EqualValues(t, 20000-all["noisy"], lost)

	r.Watch(nil)
	require.Len(t, r.replay.histories, 1)
	got, lostAfter := replay("")
	require.Equal(t, all, got, "the records of departed instances are still replayed")
	require.Equal(t, lost, lostAfter)
}

func TestOneInstanceCannotEvictTheSessionsOfAnother(t *testing.T) {
	r := neighbors(nil)
	logins := func(id string, n uint64) {
		for i := range n {
			r.Session(&Session{ID: id, Kind: KindLogin, Connection: i, User: id})
		}
	}
	logins("noisy", maxSessions)
	logins("quiet", 100)
	logins("noisy", 2*maxSessions)
	require.Equal(t, maxSessions, r.Stats().Sessions)
	s, cancel := r.Subscribe("quiet", nil)
	defer cancel()
	for i := range uint64(100) {
		r.Statement(&Statement{ID: "quiet", Slow: true, Connection: i})
		require.Equal(t, "quiet", (<-s.C).User)
	}

	r.SessionsLostOf(func(string) bool { return true })
	require.Zero(t, r.watched["noisy"].sessions+r.watched["quiet"].sessions)
}
