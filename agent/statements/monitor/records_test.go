package monitor

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/system/panics"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestLossesOfRecordsAreInTheSnapshot(t *testing.T) {
	log := &fakenode.Log{}
	a := recording(t)
	a.records.log = slog.New(slog.NewTextHandler(log, nil))
	full := errors.New("no space left on device")
	disk := &sink{err: full}
	a.records.recorder = record.New("n1", disk)
	a.records.sink = disk
	a.records.recorder.Watch(map[string]record.Origin{"/db/orders": {}})
	write := func() {
		a.records.recorder.Statement(&record.Statement{ID: "/db/orders", Slow: true})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		require.NoError(t, a.records.recorder.Run(ctx))
		a.report()
	}
	write()
	write()
	s := a.last
	require.Equal(t, map[string]uint64{"limited": 0, "sink_full": 0, "sink_failed": 2, "subscriber": 0, "untaken": 0}, s.Records.Lost)
	require.Zero(t, s.Records.Made["slow"])
	require.Contains(t, s.Records.Made, "privilege")
	require.Equal(t, map[string]uint64{"/db/orders": 0}, s.Records.Limited)
	require.Equal(t, "2 records could not be written since the agent started: no space left on device", errorOf(s, state.CollectorRecords))
	require.Equal(t, 1, strings.Count(log.String(), "records are being dropped"), "once, not for each")
	require.Nil(t, s.DigestTable)

	disk.err = nil
	write()
	require.Equal(t, "2 records could not be written since the agent started", errorOf(a.last, state.CollectorRecords),
		"it may fail again at once")
	a.records.sinkWatch.last = a.records.sinkWatch.last.Add(-sinkQuiet)
	a.report()
	require.Empty(t, errorOf(a.last, state.CollectorRecords))
	require.Equal(t, 1, strings.Count(log.String(), "records are no longer being dropped"))
}

// sink is where records go in a test.
type sink struct{ err error }

func (s *sink) Write(line []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	return len(line), nil
}

func (s *sink) Close() error { return nil }

// errorOf is what is wrong with a source of the snapshot.
func errorOf(s *state.Snapshot, name string) string {
	for _, c := range s.Collectors {
		if c.Name == name {
			return c.Err
		}
	}
	return "no such collector"
}

func TestUnknownOutcomeIsRecorded(t *testing.T) {
	a := recording(t)
	s, cancel := a.records.recorder.Subscribe("", nil)
	defer cancel()
	e := newEvents(digest.New(hostile{}), a.records.recorder, &exemplars{})
	client := netip.MustParseAddrPort("10.0.0.1:1")
	e.Session(&probe.Session{ID: "/db/orders", Event: probe.SessionLogin, Client: client, User: "app", Database: "shop"})
	e.Session(&probe.Session{ID: "/db/orders", Event: probe.SessionMoved, Client: client})
	e.Record(&probe.Record{ID: "/db/orders", Audited: true, Aborted: true, Operation: "delete", Client: client})
	e.Session(&probe.Session{ID: "/db/orders", Event: probe.SessionLogin, Unclear: true, Client: client})
	require.Len(t, s.C, 3)
	var got []string
	for range 3 {
		rec := <-s.C
		got = append(got, strings.Join([]string{rec.Kind, rec.User, rec.Database, rec.Code}, " "))
	}
	require.Equal(t, []string{"login app shop ", "write app  aborted", "login   unknown"}, got)
}

// hostile is a kernel that finds a bug.
type hostile struct{}

func (hostile) MapText(id string, _ uint64, _ uint32, _ state.Audit) error {
	return []error{}[len(id)]
}

func (hostile) Digests(string) ([]digest.Counts, error) { return nil, nil }

func (hostile) DropDigest(string, uint32) (digest.Counts, error) { return digest.Counts{}, nil }

func TestAnEventThatFindsABugDoesNotEndTheAgent(t *testing.T) {
	log := &fakenode.Log{}
	a := recording(t)
	before := panics.Count()
	a.records.health = &eventHealth{log: slog.New(slog.NewTextHandler(log, nil)), reported: before}
	a.probe.digests = digest.New(hostile{})
	require.NoError(t, a.probe.digests.Watch([]digest.Server{{ID: "/db/orders", Lexer: dialectOf(state.PostgreSQL), Top: 1}}))
	e := newEvents(a.probe.digests, a.records.recorder, &exemplars{})
	for range 3 {
		e.Text(&probe.Text{ID: "/db/orders", Hash: 1, Text: []byte("select 'hunter2'")})
	}

	e.Session(&probe.Session{ID: "/db/orders", Event: probe.SessionLogin, Client: netip.MustParseAddrPort("10.0.0.1:1")})
	a.report()
	require.Equal(t, 1, strings.Count(log.String(), "internal error while processing"))
	require.Contains(t, log.String(), "index out of range")
	require.NotContains(t, log.String(), "hunter2")
	s := a.last
	require.Equal(t, before+3, s.Records.Bugs)
	require.Contains(t, errorOf(s, state.CollectorEvents), "3 statements caused an internal error")
	require.Equal(t, uint64(3), s.DigestTable.Texts)
	a.report()
	require.Empty(t, errorOf(a.last, state.CollectorEvents), "no more of them came")
}

func TestReadingEventsGoesOnAfterItFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &eventHealth{log: slog.New(slog.DiscardHandler)}
		ctx, cancel := context.WithCancel(t.Context())
		begins := make(chan time.Time, 100)
		n := 0
		done := make(chan struct{})
		go func() {
			defer close(done)
			h.keepReading(ctx, func(ctx context.Context) error {
				begins <- time.Now()
				n++
				switch n {
				case 1:
					return errors.New("ring is closed")
				case 2:
					panic("slice bounds out of range")
				case 3:
					time.Sleep(time.Hour)
					return nil
				}

				<-ctx.Done()
				return nil
			})
		}()
		start := <-begins
		synctest.Wait()
		_, err := h.report()
		require.ErrorContains(t, err, "ring is closed")
		require.Equal(t, initialBackoff, (<-begins).Sub(start))
		synctest.Wait()
		_, err = h.report()
		require.ErrorContains(t, err, "slice bounds")
		require.Equal(t, 3*initialBackoff, (<-begins).Sub(start), "it rests longer")
		require.Equal(t, time.Hour+4*initialBackoff, (<-begins).Sub(start), "and begins anew with that after it went well")
		synctest.Wait()
		_, err = h.report()
		require.NoError(t, err)
		cancel()
		<-done
	})
}

func TestUsersOfLocalConnectionsAreForgottenWhenSessionsWereLost(t *testing.T) {
	a := recording(t)
	mo := &Monitor{records: a.records}
	usersAfter := func(id string, s *state.Statements) int {
		a.records.recorder.Session(&record.Session{ID: "/db/orders", Kind: record.KindLogin, Connection: 7, User: "root"})
		mo.recordLosses([]state.InstanceStatus{{Instance: state.Instance{ID: id}, Statements: s}}, time.Now())
		return a.records.recorder.Stats().Sessions
	}
	lost := &state.Statements{Lost: map[string]uint64{"sessions": 1}}
	require.Equal(t, 1, usersAfter("/db/other", lost))
	require.Equal(t, 1, usersAfter("/db/orders", &state.Statements{}))
	require.Equal(t, 0, usersAfter("/db/orders", lost))
	require.Equal(t, 1, usersAfter("/db/orders", nil))
	require.Equal(t, 1, usersAfter("/db/orders", lost), "a failed read does not make an old loss new")
}

// recorded holds Records and the last snapshot that they reported to.
type recorded struct {
	records *Records
	probe   *Probe
	last    *state.Snapshot
}

func recording(t *testing.T) *recorded {
	m := newMonitor(t)
	m.records.recorder.Watch(map[string]record.Origin{"/db/orders": {Engine: "postgresql", Sessions: true}})
	return &recorded{records: m.records, probe: m.probe}
}

func (r *recorded) report() {
	r.last = &state.Snapshot{}
	r.records.Report(r.last)
}
