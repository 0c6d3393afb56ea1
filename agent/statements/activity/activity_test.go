package activity

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

func idle(user string, seconds time.Duration, text string) Session {
	s := Session{Session: state.Session{User: user, State: state.SessionIdleInTransaction, Text: text}}
	s.Age = seconds * time.Second
	s.TransactionAge = seconds * time.Second
	s.Operation = strings.Replace(strings.Fields(text)[0], "alter", "ddl", 1)
	return s
}

func asleep(user string, seconds time.Duration, text string) Session {
	s := idle(user, seconds, text)
	s.State = state.SessionRunning
	s.Class = state.WaitAsleep
	s.TransactionAge = 0
	return s
}

func sample(second int64, sessions ...Session) Sample {
	return Sample{Time: time.Unix(second, 0), Instance: &state.Instance{Engine: state.MySQL}, Sessions: sessions}
}

func TestGuess(t *testing.T) {
	const (
		write = "update t set a = ?"
		read  = "select * from t"
	)
	for want, sessions := range map[string][]Session{
		"c0d1e1": {idle("a", 9, "delete from u"), idle("b", 8, read), idle("c", 7, write), asleep("d", 6, write), asleep("e", 5, write)},
		"a0b1c2": {idle("a", 9, read), asleep("b", 8, "alter table t add c int"), asleep("c", 7, read)},
		"f0g1h2": {asleep("f", 9, read), asleep("g", 8, "flush local tables"), asleep("h", 7, write)},
		"a0b1":   {idle("a", 9, "select ?"), asleep("b", 8, read+" for update")},
		"":       {asleep("a", 9, write), idle("b", 8, write), asleep("c", 7, read), asleep("d", 6, "select sleep(?)")},
	} {
		got := ""
		if b := new(Tracker).Update(sample(1, sessions...), nil).Blocking; b != nil {
			require.True(t, b.Guess)
			for _, l := range b.Chain {
				got += fmt.Sprint(l.User, l.Depth, l.EndCommand)
			}
		}
		require.Equal(t, want, got)
	}
}

// pileUp has an idle transaction, a schema change that waits for it, and readers that queue behind that.
func pileUp(readers int) []Session {
	sessions := []Session{idle("holder", 90, "select * from t"), asleep("migration", 80, "alter table t add c int")}
	for i := range readers {
		s := asleep("teller", 70, fmt.Sprintf("select c%d from t", i%3))
		s.Client = fmt.Sprint("10.0.0.1:", i+1)
		sessions = append(sessions, s)
	}
	return sessions
}

func TestAPileUpIsCountedWhole(t *testing.T) {
	const readers = 4500
	sessions := pileUp(readers)
	out := new(Tracker).Update(sample(1, sessions...), nil)
	require.Len(t, out.List, MaxListed)
	require.Equal(t, readers+1, out.Blocking.Waiting)
	require.Equal(t, readers+1, out.Blocking.Chain[0].Waiting)
	require.Equal(t, "holder", out.Blocking.Chain[0].User)
	require.Len(t, out.Blocking.Chain, locktree.MaxTree)
	require.Len(t, suspects(sessions), 5, "each text is parsed and compared once")
	require.Len(t, guess(time.Time{}, state.MySQL, sessions).Nodes, 2+locktree.MaxTree)
}

func TestABlockerBeyondTheListIsFound(t *testing.T) {
	var sessions []Session
	for range MaxListed {
		sessions = append(sessions, idle("report", 99, "select * from other"))
	}
	b := new(Tracker).Update(sample(1, append(sessions, pileUp(3)...)...), nil).Blocking
	require.Equal(t, "holder", b.Chain[0].User)
	require.Equal(t, 4, b.Waiting)
}

func TestTheServerCountsTheSessionsThatItDoesNotList(t *testing.T) {
	const readers = 4500
	s := &server{graph: locktree.NewGraph(time.Unix(1, 0))}
	s.graph.Nodes["1"] = locktree.Node{}
	s.graph.Nodes["2"] = locktree.Node{Session: state.Session{Wait: "Lock:relation", Client: "10.0.0.1:4000"}, BlockedBy: []string{"1"}}
	s.graph.Census = &locktree.Census{Blocked: readers, ByWait: map[string]int{"Lock:relation": readers}}
	var tr Tracker
	tr.Update(sample(1, pileUp(readers)...), s)
	out := tr.Update(sample(2, pileUp(readers)...), s)
	require.Equal(t, readers, out.Blocking.Waiting)
	require.Equal(t, "teller", out.Blocking.Chain[1].User, "a session beyond the list is joined too")
	require.Contains(t, out.Sampled, state.NamedLoad{Dimension: state.LoadByWait, Name: "Lock:relation", Time: readers * time.Second})
}

func BenchmarkPileUp(b *testing.B) {
	var tr Tracker
	sessions := pileUp(4500)
	for i := range sessions {
		sessions[i].Wait = string(sessions[i].Class)
	}
	for second := int64(0); b.Loop(); second++ {
		tr.Update(sample(second, sessions...), nil)
	}
}

func TestUnattributedTimeHasNoBlockerByItself(t *testing.T) {
	const write = "update t set a = ?"
	working := asleep("b", 8, write)
	working.Class = state.WaitUnattributed
	asked := &server{}
	out := new(Tracker).Update(sample(1, idle("a", 9, write), working), asked)
	require.Nil(t, out.Blocking)
	require.True(t, asked.wanted)
	require.Contains(t, out.Notes[0], "blockers are unknown")
}

type server struct {
	graph  *locktree.Graph
	wanted bool
}

func (s *server) Waits(_ string, wanted bool) (*locktree.Graph, string) {
	s.wanted = wanted
	return s.graph, ""
}

func TestTheServerDecides(t *testing.T) {
	holder := idle("a", 90, "delete from t")
	waiter := asleep("b", 80, "delete from t")
	holder.Client = "10.0.0.1:7"
	var tr Tracker
	s := &server{graph: locktree.NewGraph(time.Unix(1, 0))}
	tr.Update(sample(1, holder), s)
	require.False(t, s.wanted)
	require.Nil(t, tr.Update(sample(1, holder, waiter), s).Blocking)
	require.True(t, s.wanted)
	s.graph.Note("grant PROCESS")
	require.True(t, tr.Update(sample(1, holder, waiter), s).Blocking.Guess)

	s.graph = locktree.NewGraph(time.Unix(3, 0))
	s.graph.Nodes["1"] = locktree.Node{Session: state.Session{ID: 1, User: "a", Client: "app.example:7"}}
	s.graph.Nodes["2"] = locktree.Node{Session: waiter.Session, BlockedBy: []string{"1"}}
	in := sample(3, holder)
	in.NoText = true
	b := tr.Update(in, s).Blocking
	holder.ID = 1
	require.Equal(t, holder.Session, b.Chain[0].Session)
	require.Empty(t, b.Chain[1].Text)
	require.Equal(t, 2*time.Second, b.Longest, "the statement is older than its wait")

	encrypted := Session{Session: state.Session{State: state.SessionUnknown, Client: holder.Client}}
	require.Equal(t, "a", tr.Update(sample(3, encrypted), s).List[0].User)
	require.Empty(t, tr.Update(sample(3, encrypted, encrypted), s).List[0].User, "the port is ambiguous")
}

func TestAnIdleBlockerKeepsItsApplication(t *testing.T) {
	const client = "10.0.0.1:7"
	for name, c := range map[string]struct {
		client string
		remote bool
		want   string
	}{
		"known address":     {client: client, want: "mysqldump"},
		"host name":         {client: "backup.example:7"},
		"on another server": {client: client, remote: true},
	} {
		t.Run(name, func(t *testing.T) {
			waiter := asleep("teller", 80, "update t")
			holder := state.Session{ID: 1, User: "backup", Client: c.client, State: state.SessionIdle}
			s := &server{graph: locktree.NewGraph(time.Unix(1, 0))}
			s.graph.Nodes["1"] = locktree.Node{Session: holder, Remote: c.remote}
			s.graph.Nodes["2"] = locktree.Node{Session: waiter.Session, BlockedBy: []string{"1"}}
			in := sample(1, waiter)
			in.ApplicationAt = func(user string, address netip.AddrPort) string {
				require.Equal(t, "backup "+client, user+" "+address.String())
				return "mysqldump"
			}
			require.Equal(t, c.want, new(Tracker).Update(in, s).Blocking.Chain[0].Application)
		})
	}
}

func TestTheServerIsQueriedBetweenOldUnreadRequests(t *testing.T) {
	unread := Session{Session: state.Session{State: state.SessionRunning, Age: WaitingAfter}, InFlight: true}
	var tr Tracker
	s := &server{}
	tr.Update(sample(1), s)
	require.False(t, s.wanted)
	tr.Update(sample(2, unread), s)
	require.True(t, s.wanted)
	tr.Update(sample(3), s)
	require.True(t, s.wanted, "the answer is kept for the next request")
	tr.Update(sample(2+int64(unreadGap.Seconds())), s)
	require.False(t, s.wanted)
}

func TestShortUnreadRequestsGetAnApplicationWhileTheyAddUp(t *testing.T) {
	const client = "10.1.0.7:40000"
	var tr Tracker
	var load state.TimeSplit
	s := &server{}
	tick := func(second int64, work time.Duration, digest string) string {
		request := state.Session{State: state.SessionUnknown, Age: time.Millisecond, Client: client, Digest: digest}
		in := sample(second, Session{Session: request, InFlight: true})
		load.CPU += work
		in.Load = load
		return tr.Update(in, s).List[0].Application
	}
	tick(1, 0, "")
	tick(2, 10*time.Millisecond, "")
	require.False(t, s.wanted, "the load is low")
	tick(3, 2*time.Second, "d")
	require.False(t, s.wanted, "the text is known")
	require.Empty(t, tick(4, 2*time.Second, ""))
	require.True(t, s.wanted)

	s.graph = locktree.NewGraph(time.Unix(4, 0))
	s.graph.Nodes["1"] = locktree.Node{Session: state.Session{State: state.SessionRunning, Client: client, Application: "export"}}
	require.Equal(t, "export", tick(5, 2*time.Second, ""))
	s.graph = locktree.NewGraph(time.Unix(5, 0))
	require.Equal(t, "export", tick(6, 2*time.Second, ""), "this answer missed the connection")
	require.Empty(t, tick(6+int64(applicationLifetime.Seconds()), 0, ""))
}

func TestShortWaitsAreSampledButHaveNoBlocker(t *testing.T) {
	var tr Tracker
	s := &server{graph: locktree.NewGraph(time.Unix(1, 0))}
	s.graph.Nodes["1"] = locktree.Node{EndCommand: "KILL 1;"}
	s.graph.Nodes["2"] = locktree.Node{Session: state.Session{Wait: "row lock"}, BlockedBy: []string{"1"}}
	tr.Update(sample(1), s)
	require.False(t, s.wanted)
	in := sample(2)
	in.Load.Asleep = time.Second
	out := tr.Update(in, s)
	require.True(t, s.wanted)
	require.Nil(t, out.Blocking)
	require.Equal(t, []state.NamedLoad{{Dimension: state.LoadByWait, Name: "row lock", Time: time.Second}}, out.Sampled)
}

func TestLoadIsBoundedAndComplete(t *testing.T) {
	sessions := []Session{idle("idle", 1, "begin")}
	for i := range 300 {
		s := state.Session{State: state.SessionRunning, User: fmt.Sprint("u", i), Client: fmt.Sprint("10.0.0.1:", i)}
		sessions = append(sessions, Session{Session: s})
	}

	var tr Tracker
	var out *state.Sessions
	for second := range int64(101) {
		in := sample(second, sessions...)
		in.Policy.LoadMetrics = "user"
		out = tr.Update(in, nil)
	}

	require.Equal(t, 101, out.Omitted)
	require.Equal(t, []state.NamedLoad{
		{Dimension: "user", Name: "other", Time: 250 * out.LoadPeriod},
		{Dimension: "database", Name: "unknown", Time: 300 * out.LoadPeriod},
		{Dimension: "application", Name: "unknown", Time: 300 * out.LoadPeriod},
		{Dimension: "client", Name: "10.0.0.1", Time: 300 * out.LoadPeriod},
	}, out.Load[maxReported:])
	require.Equal(t, []state.NamedLoad{{Dimension: "user", Name: "other", Time: 28000 * time.Second}}, out.Totals[maxExported:])
	require.Empty(t, tr.Update(sample(101, sessions...), nil).Totals, "names are exported only on request")
}

func TestLogins(t *testing.T) {
	var a Access
	p := state.SessionsPolicy{ExpectedUsers: "app\nmooring", ExpectedNetworks: "10.2.0.0/16\nfd00::/8"}
	a.Watch(map[string]AccessRule{"a": {SessionsPolicy: p}})
	for _, tt := range [][3]string{
		{"app", "10.2.3.4:1", ""}, {"app", "[fd00::1]:1", ""}, {"app", "[::ffff:10.2.0.1]:1", ""}, {"mooring", "local", ""},
		{"App", "local", "login"}, {"app", "127.0.0.1:1", "login"}, {"", "10.3.0.1:1", "login"},
		{"", "10.2.0.1:1", "unchecked"}, {"app", "", "unchecked"},
	} {
		a.Login("a", state.Session{User: tt[0], Client: tt[1]}, time.Time{})
		events, _ := a.Take("a")
		require.Equal(t, tt[2], append(events, state.AccessEvent{})[0].Kind, tt)
	}

	for i := range 1000 {
		a.Login("a", state.Session{User: fmt.Sprint(i)}, time.Time{})
	}

	a.Watch(map[string]AccessRule{"a": {}})
	events, totals := a.Take("a")
	require.Equal(t, []state.AccessEvent{{Kind: "login", Count: 996}}, events[4:])
	require.EqualValues(t, 1003, totals["login"])
}

func TestSilentSessionsNeedOneCompleteAnswer(t *testing.T) {
	var tr Tracker
	s := &server{graph: &locktree.Graph{Notes: []string{"timeout"}}}
	in := sample(1)
	in.Silent = 1
	for _, wanted := range []bool{true, true, false} {
		tr.Update(in, s)
		require.Equal(t, wanted, s.wanted)
		s.graph.Notes = nil
	}
}
