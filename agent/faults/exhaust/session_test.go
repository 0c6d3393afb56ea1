package exhaust

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// account lends one login for every server, and notes when it was refused.
type account struct {
	password string
	// port is where the test itself is a Redis; 0 is for servers of their own.
	port    uint16
	refused int
}

func (a *account) Lend(_ context.Context, pid int) (*activeprobe.Loan, error) {
	if a.port != 0 {
		return &activeprobe.Loan{
			Target: activeprobe.Target{
				ID:     "db",
				Engine: state.Redis,
				PID:    pid,
				Ports:  []uint16{a.port},
				Spec:   state.ProbeSpec{TLS: state.TLSDisable},
			},
			Login: activeprobe.Login{Username: "mooring", Password: []byte(a.password)},
		}, nil
	}

	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	if err != nil {
		return nil, err
	}

	engine := map[string]state.Engine{
		"postgres":     state.PostgreSQL,
		"mariadbd":     state.MariaDB,
		"redis-server": state.Redis,
	}[strings.TrimSpace(string(name))]
	return &activeprobe.Loan{
		Target: activeprobe.Target{ID: "db", Engine: engine, PID: pid, PIDs: []int{pid}, Spec: state.ProbeSpec{TLS: state.TLSDisable}},
		Login:  activeprobe.Login{Username: "mooring", Password: []byte(a.password)},
	}, nil
}

func (a *account) Refused(*activeprobe.Loan, bool) { a.refused++ }

const secret = "pass-word"

// scripted is a server that answers by the beginning of what it is asked, and takes a while.
type scripted struct {
	mu      sync.Mutex
	asked   []string
	answers map[string][][]string
	fails   map[string]error
	takes   time.Duration
}

func (s *scripted) Ask(words ...string) (reply.Rows, error) {
	s.mu.Lock()
	takes := s.takes
	s.mu.Unlock()
	time.Sleep(takes)
	s.mu.Lock()
	defer s.mu.Unlock()
	text := strings.TrimPrefix(words[0], "/* mooring */ ")
	s.asked = append(s.asked, text)
	for begins, err := range s.fails {
		if strings.HasPrefix(text, begins) {
			return reply.Rows{}, err
		}
	}

	for begins, rows := range s.answers {
		if strings.HasPrefix(text, begins) {
			return reply.Of(rows...), nil
		}
	}
	return reply.Rows{}, nil
}

func TestTableNamesCannotInjectSQL(t *testing.T) {
	r := change.LoadRule{Resource: change.Lock, Schema: `pub"lic`, Table: "or`ders; DROP"}
	require.Contains(t, lockingOf(state.PostgreSQL, r).lock[1][0], "LOCK TABLE \"pub\"\"lic\".\"or`ders; DROP\" IN EXCLUSIVE MODE")
	require.Contains(t, lockingOf(state.MariaDB, r).lock[0][0], "LOCK TABLES `pub\"lic`.`or``ders; DROP` READ")
	r.Exclusive = true
	require.Contains(t, lockingOf(state.PostgreSQL, r).lock[1][0], "IN ACCESS EXCLUSIVE MODE")
	require.Contains(t, lockingOf(state.MySQL, r).lock[0][0], "WRITE")
}

func TestALockThatWouldReachReplicasIsNotTaken(t *testing.T) {
	r := change.LoadRule{Resource: change.Lock, Schema: "public", Table: "orders", Exclusive: true}
	l := &locker{rule: r}
	s := &scripted{
		answers: map[string][][]string{
			"SELECT 'one is connected'": {{"one is connected"}, {"slot east"}},
			"SELECT pid FROM pg_locks":  {{"11"}},
		},
	}
	require.ErrorContains(t, l.lock(s, lockingOf(state.PostgreSQL, r)), "the replicas of this server (one is connected, slot east)")
	require.NotContains(t, strings.Join(s.asked, "\n"), "LOCK TABLE")

	l.rule.Exclusive = false // which is not written to the log
	require.NoError(t, l.lock(s, lockingOf(state.PostgreSQL, l.rule)))
	require.Contains(t, strings.Join(s.asked, "\n"), "LOCK TABLE")
}

func TestALockEndsWhenAReplicaAppears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := change.LoadRule{Resource: change.Lock, Schema: "public", Table: "orders", Exclusive: true}
		l := &locker{rule: r, count: func(int64) error { return nil }}
		s := &scripted{}
		ended := make(chan error, 1)
		go func() { ended <- l.watch(s, lockingOf(state.PostgreSQL, r)) }()
		time.Sleep(time.Minute)
		require.Empty(t, ended)
		s.mu.Lock()
		s.answers = map[string][][]string{"SELECT 'one is connected'": {{"one is connected"}}}
		s.mu.Unlock()
		time.Sleep(lockPollInterval)
		require.ErrorContains(t, <-ended, "the replicas of this server (one is connected)")
	})
}

func TestALockThatWouldReachFurtherThanTheTableIsNotTaken(t *testing.T) {
	for _, c := range []struct {
		engine    state.Engine
		exclusive bool
		finds     string
		says      string
	}{
		{state.PostgreSQL, false, "SELECT relkind", "specify an application table"},
		{state.PostgreSQL, true, "SELECT relkind", "specify an application table"},
		{state.MySQL, false, "SELECT TABLE_TYPE", "a view"},
		{state.MariaDB, true, "SELECT 1 FROM DUAL", "grant TRIGGER on it"},
		{state.MariaDB, true, "SELECT TRIGGER_NAME", "a table with triggers"},
	} {
		l := &locker{rule: change.LoadRule{Resource: change.Lock, Schema: "shop", Table: "orders", Exclusive: c.exclusive}}
		s := &scripted{answers: map[string][][]string{c.finds: {{"1"}}}}
		require.ErrorContains(t, l.lock(s, lockingOf(c.engine, l.rule)), c.says)
		require.NotContains(t, strings.Join(s.asked, "\n"), "LOCK TABLE")
	}
}

func TestLockErrorsNameTheNextStep(t *testing.T) {
	l := &locker{rule: change.LoadRule{Schema: "public", Table: "orders"}}
	for reason, says := range map[string]string{
		activeprobe.ReasonDenied:   "grant UPDATE on it",
		activeprobe.ReasonSchema:   "specify its database in spec.probe",
		activeprobe.ReasonTimeout:  "more than a second",
		activeprobe.ReasonReadOnly: "choose the primary",
		activeprobe.ReasonGone:     `lock "public"."orders": gone`,
	} {
		s := &scripted{fails: map[string]error{"LOCK": &activeprobe.Failure{Reason: reason}}}
		require.ErrorContains(t, l.lock(s, lockingOf(state.PostgreSQL, l.rule)), says)
	}

	require.ErrorContains(t, l.lock(&scripted{}, lockingOf(state.MySQL, l.rule)), "specify a table, not a view",
		"the server did not confirm it")
}

func TestStatementsThatWaitAreCountedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answers: map[string][][]string{"SELECT pid": {{"7"}, {"8"}}}}
		var counted []int64
		l := &locker{count: func(n int64) error { counted = append(counted, n); return nil }}
		ended := make(chan error, 1)
		go func() { ended <- l.watch(s, lockingOf(state.PostgreSQL, l.rule)) }()
		time.Sleep(2*lockPollInterval + time.Millisecond)
		s.mu.Lock()
		s.answers = map[string][][]string{"SELECT pid": {{"8"}, {"9"}}}
		s.mu.Unlock()
		time.Sleep(lockPollInterval)
		s.mu.Lock()
		s.fails = map[string]error{"SELECT pid": &activeprobe.Failure{Reason: activeprobe.ReasonGone}}
		s.mu.Unlock()
		require.ErrorContains(t, <-ended, "the session that held the lock has ended")
		require.Equal(t, []int64{3, 3, 3, 4}, counted, "the lock itself, then those that wait")
	})
}

func TestABurstKeepsToItsRate(t *testing.T) {
	for name, c := range map[string]struct {
		takes     time.Duration
		low, high int64
	}{
		"a server at its ease": {time.Millisecond, 990, 1010},
		"one that is too slow": {100 * time.Millisecond, 390, 410},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &statementLoad{sessions: 4, rate: 100}
				s := &scripted{takes: c.takes}
				ended := make(chan error, b.sessions)
				for i := range b.sessions {
					go func() { ended <- b.runSession(s, loadStatement(state.PostgreSQL, false), i) }()
				}

				time.Sleep(10 * time.Second)
				done := b.done.Load()
				s.mu.Lock()
				s.takes = 0
				s.fails = map[string]error{"SELECT": &activeprobe.Failure{Reason: activeprobe.ReasonTimeout, Answered: true}}
				s.mu.Unlock()
				time.Sleep(time.Second)
				// Beside a second's worth one of each session was under way, and one was late.
				require.InDelta(t, 100, b.failed.Load(), 8, "and goes on after an error, without making up for lost time")
				s.mu.Lock()
				s.fails = map[string]error{"SELECT": errors.New("the connection ended")}
				s.mu.Unlock()
				for range b.sessions {
					require.ErrorContains(t, <-ended, "the connection ended")
				}

				require.GreaterOrEqual(t, done, c.low)
				require.LessOrEqual(t, done, c.high)
			})
		})
	}
}

// asks is a load that logs in to the test itself, and was begun.
func asks(t *testing.T, l net.Listener) (*Handler, *account, change.Change) {
	h := New("/proc")
	a := &account{password: secret, port: uint16(l.Addr().(*net.TCPAddr).Port)}
	h.Logins = a
	c := change.Change{Class: change.Load, Load: &change.LoadRule{
		Resource: change.Statements, PID: os.Getpid(), Life: os.Getpid(), Count: 1, Rate: 1, Deadline: bootTime() + time.Minute,
	}}
	require.NoError(t, h.Apply(c))
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h, a, c
}

func TestHungServerBlocksOnlyItsCaller(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	h, _, c := asks(t, l)
	waits := make(chan error, 1)
	go func() { waits <- h.AwaitLogin(c) }()
	time.Sleep(500 * time.Millisecond)
	require.Empty(t, waits)
	require.NoError(t, h.Revert(c), "meanwhile it can be ended")
	require.ErrorContains(t, <-waits, "stopped on request")
	require.NoError(t, l.Close())
	require.ErrorContains(t, h.AwaitLogin(c), "already finished")
}

func TestALoginThatIsRefusedIsToldOnce(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return // the test has failed already
		}
		defer c.Close()
		_, _ = c.Read(make([]byte, 1024)) // whatever it says
		_, _ = c.Write([]byte("-WRONGPASS invalid username-password pair\r\n"))
	}()
	h, a, c := asks(t, l)
	for range 2 {
		require.ErrorContains(t, h.AwaitLogin(c), refused)
	}

	require.NoError(t, h.Revert(c))
	require.Equal(t, 1, a.refused)
}

func TestWithoutALoginNothingIsTried(t *testing.T) {
	for _, r := range []change.Resource{change.Lock, change.Statements} {
		require.ErrorContains(t, New("/proc").Prepare(&change.Change{Class: change.Load, Load: &change.LoadRule{Resource: r, PID: 1}}),
			"has no database logins")
	}
}
