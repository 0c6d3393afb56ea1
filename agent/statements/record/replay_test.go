package record

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// followed is a recorder of one instance, and a clock to move.
func followed() (r *Recorder, clock *time.Time) {
	now := at()
	r = New("node-a", nil, WithClock(func() time.Time { return now }))
	r.Watch(map[string]Origin{"db/pg-0/postgres": {Sessions: true}})
	return r, &now
}

func ddl() *Statement {
	return &Statement{ID: "db/pg-0/postgres", Audited: true, Operation: "ddl", Text: "drop table t"}
}

// leave has a subscriber take one record and go away.
func leave(r *Recorder) Position {
	s, cancel := r.Subscribe("", nil)
	defer cancel()
	r.Statement(slow(1))
	return (<-s.C).Position
}

func TestReconnectReplaysMissedRecords(t *testing.T) {
	r, clock := followed()
	r.Statement(slow(1))
	last := leave(r)
	r.Statement(ddl())
	r.Statement(slow(2))
	*clock = clock.Add(reconnectGrace - time.Second)
	r.Statement(ddl())
	require.Equal(t, uint64(2), r.Stats().Untaken, "nobody was there, and nobody need have come back")
	for _, c := range []struct {
		kinds []string
		want  []string
	}{{nil, []string{KindDDL, KindSlow, KindDDL}}, {[]string{KindDDL}, []string{KindDDL, KindDDL}}, {[]string{KindLogin}, nil}} {
		s, cancel := r.SubscribeAfter("", c.kinds, last)
		var got []string
		for len(s.C) > 0 {
			d := <-s.C
			require.Zero(t, d.Lost)
			require.Equal(t, last.Run, d.Run)
			require.Greater(t, d.Number, last.Number)
			got = append(got, d.Kind)
		}
		require.Equal(t, c.want, got)
		cancel()
	}

	for name, elsewhere := range map[string]Position{"nobody": {}, "another recorder": {last.Run + 1, 1}} {
		s, cancel := r.SubscribeAfter("", nil, elsewhere)
		require.Empty(t, s.C, name)
		cancel()
	}
}

func TestReconnectReportsRateLimitedRecords(t *testing.T) {
	r, clock := followed()
	last := leave(r)
	for range burst + 6 { // one of which was delivered
		r.Statement(slow(1))
	}

	*clock = clock.Add(time.Second)
	r.Statement(ddl())
	s, cancel := r.SubscribeAfter("", nil, last)
	defer cancel()
	total := uint64(0)
	for len(s.C) > 0 {
		total += 1 + (<-s.C).Lost
	}

	require.Equal(t, uint64(burst+7), total)
	changes, cancel := r.SubscribeAfter("", []string{KindDDL}, last)
	defer cancel()
	require.Zero(t, (<-changes.C).Lost, "what it did not subscribe to")
}

func TestReplayBufferIsBounded(t *testing.T) {
	r, clock := followed()
	last := leave(r)
	const all = 20000
	for range all {
		*clock = clock.Add(time.Millisecond)
		r.Statement(slow(1))
	}
	require.LessOrEqual(t, r.replay.size, maxReplayBytes)
	require.Greater(t, len(r.replay.histories["db/pg-0/postgres"].kept), 1000)
	require.Less(t, len(r.replay.histories["db/pg-0/postgres"].kept), 10000)
	s, cancel := r.SubscribeAfter("", nil, last)
	defer cancel()
	first := <-s.C
	require.Equal(t, uint64(all), first.Lost+1+uint64(len(s.C)))

	t.Run("and nothing is kept for who does not come", func(t *testing.T) {
		cancel()
		*clock = clock.Add(reconnectGrace)
		r.Statement(slow(1))
		require.Empty(t, r.replay.histories)
		s, cancel := r.SubscribeAfter("", nil, last)
		defer cancel()
		r.Statement(slow(1))
		require.Equal(t, uint64(all+1), (<-s.C).Lost)
	})
}
