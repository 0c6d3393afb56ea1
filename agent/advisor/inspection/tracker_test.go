package inspection

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

// fakeRedis answers the commands of a survey.
type fakeRedis struct {
	mu         sync.Mutex
	appendonly string
	users      []string
	down       bool
	logins     atomic.Int32
}

func (f *fakeRedis) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fakeRedis) dial(context.Context, *state.Instance, string) (activeprobe.Conn, string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.logins.Add(1)
	if f.down {
		return nil, "", errors.New("connection refused")
	}

	return f, "mooring", nil
}

func (f *fakeRedis) Close() error { return nil }

func (f *fakeRedis) Ask(words ...string) (reply.Rows, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch command := strings.Join(words, " "); {
	case words[0] == "INFO":
		return reply.Of([]string{"#\r\nredis_version:7.0.1\r\nconnected_clients:1\r\n"}), nil
	case words[0] == "CONFIG":
		return reply.Of([]string{"save", "", "appendonly", f.appendonly}), nil
	case command == "ACL USERS":
		return reply.Of(f.users), nil
	}
	return reply.Of([]string{""}), nil
}

func texts(reply *agentpb.InspectReply) (all []string) {
	for _, c := range reply.Changes {
		all = append(all, c.Text)
	}
	return all
}

func TestChangesSurviveARestartOfTheAgent(t *testing.T) {
	dir := t.TempDir()
	server := &fakeRedis{appendonly: "yes", users: []string{"default"}}
	n := startNode(t, state.Redis, dir, server.dial)
	require.Empty(t, n.inspect().Changes)
	n.Login(testID, state.Session{User: "app", Client: "10.1.0.1:1"}, time.Now())
	n.inspect()
	n.stop()

	server.change(func() {
		server.appendonly = "no"
		server.users = []string{"default", "app"}
	})
	n = startNode(t, state.Redis, dir, server.dial)
	n.Login(testID, state.Session{User: "app", Client: "10.2.0.1:1"}, time.Now())
	reply := n.inspect()
	require.Subset(t, texts(reply), []string{
		"appendonly changed from yes to no", "app was created, as an ordinary account", "durability went from passed to failed",
		"new-networks now reports app from 10.2.0.0/16",
	})
	snap := n.snapshot()
	n.Report(snap)
	require.Len(t, snap.Instances[0].Changes, 1)
	require.Equal(t, state.ChangeSetting, snap.Instances[0].Changes[0].Kind)

	x := n.instance(testID)
	x.locked(func() { x.Requested = time.Time{} }) // otherwise the next request counts as a double click
	require.Empty(t, n.inspect().Changes)

	in := &snap.Instances[0].Instance
	all := n.Request(t.Context(), in, &agentpb.InspectRequest{ChangesSince: timestamppb.New(time.Now().Add(-time.Hour))})
	require.Contains(t, texts(all), "appendonly changed from yes to no")

	recreated := &agentpb.InspectRequest{NotBefore: timestamppb.Now(), ChangesSince: &timestamppb.Timestamp{}}
	require.Empty(t, n.Request(t.Context(), in, recreated).Changes, "they belong to a namespace that was deleted")
}

func TestNothingIsReadWithoutTheOptIn(t *testing.T) {
	dir := t.TempDir()
	server := &fakeRedis{}
	tracker := New(Config{StateDir: dir, Dial: server.dial})
	in := instanceOf(state.Redis)
	in.Declared.Probe.Inspect = false
	snap := &state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{in}}
	tracker.Update(t.Context(), snap)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		tracker.Update(t.Context(), snap)
		tracker.Login(testID, state.Session{}, snap.Time)
		tracker.Report(snap)
	}))
	require.NotEmpty(t, tracker.Request(t.Context(), &in.Instance, &agentpb.InspectRequest{Refresh: true}).Unavailable)
	tracker.Close()
	require.Zero(t, server.logins.Load())
	require.NoDirExists(t, filepath.Join(dir, Dir))
}

func TestAFailedLoginHidesTheOldResult(t *testing.T) {
	server := &fakeRedis{users: []string{"default"}}
	n := startNode(t, state.Redis, "", server.dial)
	require.NotEmpty(t, n.inspect().Checks)
	server.change(func() { server.down = true })
	reply := n.inspect()
	require.Empty(t, reply.Checks)
	require.Contains(t, reply.Unavailable, "cannot log in: connection refused")

	n.stop()
	x := n.instance(testID)
	in := instanceOf(state.Redis)
	require.Equal(t, noJob, x.observe(&in, time.Now().Add(pollEvery/2)))
	require.Equal(t, inspectJob, x.observe(&in, time.Now().Add(2*pollEvery)), "it must not wait for the next day")
}

func TestACorruptRecordStartsAgain(t *testing.T) {
	dir := t.TempDir()
	server := &fakeRedis{users: []string{"default"}}
	require.NoError(t, os.MkdirAll(filepath.Join(dir, Dir), 0o700))
	require.NoError(t, os.WriteFile(newInstance(&Config{StateDir: dir}, testID, time.Now()).path(), []byte(`{"access": 1`), 0o600))
	require.NotEmpty(t, startNode(t, state.Redis, dir, server.dial).inspect().Checks)
}

var defaults = rules.WithDefaults(&agentpb.InspectionPolicy{})

func TestThePeriodOfLoginsRestartsAfterAGap(t *testing.T) {
	start := time.Unix(2e9, 0)
	later := start.Add(time.Hour)
	for name, c := range map[string]struct {
		event func(*loginLog, *state.InstanceStatus)
		since time.Time
	}{
		"nothing":      {func(*loginLog, *state.InstanceStatus) {}, start},
		"no user":      {func(l *loginLog, _ *state.InstanceStatus) { l.recordLogin(state.Session{}, defaults, later) }, later},
		"unread TLS":   {func(_ *loginLog, in *state.InstanceStatus) { in.Statements.Unread.Encrypted++ }, later},
		"a lost event": {func(_ *loginLog, in *state.InstanceStatus) { in.Statements.Lost = map[string]uint64{"sessions": 1} }, later},
		"no probe":     {func(_ *loginLog, in *state.InstanceStatus) { in.Statements = nil }, time.Time{}},
		"a full log": {func(l *loginLog, _ *state.InstanceStatus) {
			for n := range maxLogins + 1 {
				l.recordLogin(state.Session{User: fmt.Sprint(n)}, defaults, later)
			}
		}, later},
	} {
		l := newLoginLog(start)
		in := instanceOf(state.Redis)
		for now := start; now.Before(later.Add(time.Hour)); now = now.Add(time.Minute) {
			if now.Equal(later) {
				c.event(l, &in)
			}
			l.observeProbe(in.Statements, now)
		}
		require.Equal(t, c.since, l.access(later.Add(time.Hour)).Since, name)
	}

	l := newLoginLog(later)
	l.restore(&rules.Access{Since: start}, defaults, later.Add(-time.Minute))
	require.Equal(t, start, l.completeSince)
	l = newLoginLog(later)
	l.restore(&rules.Access{Since: start}, defaults, later.Add(-30*time.Minute))
	require.Equal(t, later, l.completeSince, "the agent was down for too long")
}

func TestLoginsAreCountedForANameThatIsNotUTF8(t *testing.T) {
	l := newLoginLog(time.Time{})
	now := time.Unix(2e9, 0)
	for range 3 {
		l.recordLogin(state.Session{User: "\xd2\xf8\xd0\xd0"}, defaults, now)
	}
	logins := l.export().Logins
	require.Len(t, logins, 1)
	require.Equal(t, 3, logins[0].Count)
}

func TestAnIndexIsIdleSinceItsCountChanged(t *testing.T) {
	at := func(day int) time.Time { return time.Unix(2e9+int64(day)*86400, 0) }
	var r record
	idle := func(day, counted int, name string, scans int64) time.Time {
		facts := &catalog.Facts{CountedSince: at(counted), Tables: []*catalog.Table{{Indexes: []catalog.Index{{Name: name, Scans: scans}}}}}
		defer func() { r.Result = &agentpb.InspectReply{} }()
		return r.takeIndexes(facts, at(day))[name]
	}
	require.Equal(t, at(10), idle(10, 0, "a", 0))
	require.Equal(t, at(11), idle(11, 0, "a", 5))
	require.Equal(t, at(11), idle(50, 0, "a", 5))
	require.Equal(t, at(51), idle(51, 0, "new", 0))
	require.Equal(t, at(55), idle(60, 55, "new", 0), "a restart can have erased a scan")
}

func TestATransactionSumsItsWrites(t *testing.T) {
	const (
		update = "00000000000000aa"
		query  = "00000000000000bb"
	)
	now := time.Unix(2e9, 0)
	w := &workload{}
	in := instanceOf(state.PostgreSQL)
	in.Statements.Digests = []state.Digest{
		{ID: update, Operation: "update", Rows: 60000, Duration: state.Distribution{Count: 30000}},
		{ID: query, Operation: "select", Rows: 1e9, Duration: state.Distribution{Count: 2}},
	}
	in.Statements.Templates = []state.Template{{ID: "t", Calls: 2, Statements: 30002, Steps: []state.TemplateStep{
		{Digest: update, Calls: 30000}, {Digest: query, Calls: 2},
	}}}
	w.sample(&in, defaults, now)
	require.Equal(t, []rules.Transaction{{Digest: update, Rows: 30000, Statements: 15001, At: now}}, w.recent(defaults, now).Transactions)
	now = now.Add(25 * time.Hour)
	w.sample(&in, defaults, now)
	require.Equal(t, &rules.Workload{Since: now.Add(-24 * time.Hour)}, w.recent(defaults, now))

	in.Statements.Digests = append(in.Statements.Digests, state.Digest{ID: state.DigestTLS, Duration: state.Distribution{Count: 1000}})
	w.sample(&in, defaults, now)
	require.NotNil(t, w.recent(defaults, now).Unread)
}

func TestAnInspectionLeavesTheLastConnectionToClients(t *testing.T) {
	server := &fakeRedis{}
	n := startNode(t, state.Redis, "", server.dial)
	require.Empty(t, n.inspect().Unavailable)

	n.mu.Lock()
	n.in.Active = &state.Active{Up: new(true), Supplies: []state.Supply{{Kind: state.SupplyConnections, Used: 99, Limit: 100}}}
	n.mu.Unlock()
	logins := server.logins.Load()
	require.Regexp(t, "^99 of the server's 100 connections are in use", n.inspect().Unavailable)
	require.Equal(t, logins, server.logins.Load())
}

// brokenParser stands for a reply on which a parser fails.
type brokenParser struct{ activeprobe.Conn }

func (brokenParser) Ask(...string) (reply.Rows, error) { panic("a bug") }

func TestAFailingParserCostsOneReadingAndIsCounted(t *testing.T) {
	before := panics.Count()
	n := startNode(t, state.Redis, "", func(context.Context, *state.Instance, string) (activeprobe.Conn, string, error) {
		return brokenParser{&fakeRedis{}}, "mooring", nil
	})
	require.Contains(t, n.inspect().Unavailable, "internal error in a parser")
	require.Greater(t, panics.Count(), before)
}
