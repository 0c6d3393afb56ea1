package activeprobe

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// inspected is a session that also has the optional queries.
type inspected struct {
	session
	queries, hits atomic.Uint64
	denies, hangs atomic.Bool
}

func (s *inspected) readWaits(g *locktree.Graph) error {
	s.queries.Add(1)
	if s.hangs.Load() {
		<-s.session.(*fakeSession).f.released
	}
	if s.denies.Load() {
		return &Failure{Reason: ReasonDenied, Detail: "SQLSTATE 42501", Answered: true}
	}
	g.Block("2", "1")
	return nil
}

func (s *inspected) readCounters() (counters, error) {
	return counters{state.CacheHits: s.hits.Load()}, nil
}

func TestOptionalQueries(t *testing.T) {
	f := newFake()
	s := &inspected{}
	login := func(c net.Conn, t Target, l *Login) (_ session, err error) {
		s.session, err = f.login(c, t, l)
		return s, err
	}
	probingEngine(t, f, spec(), engine{login: login}, func(t *testing.T, p *Prober) {
		tick := func(n int, wanted bool) (g *locktree.Graph) {
			for range n {
				g, _ = p.Waits("a", wanted)
				after(1001 * time.Millisecond)
			}
			return g
		}
		for _, hits := range []uint64{100, 40, 45} {
			s.hits.Store(hits)
			tick(30, false)
		}
		require.EqualValues(t, 105, p.Results()["a"].Counters[state.CacheHits], "a counter never falls")
		require.Zero(t, s.queries.Load())

		require.NotNil(t, tick(10, true).Blocking())
		require.Nil(t, tick(30, false))
		require.EqualValues(t, 5, s.queries.Load())

		s.denies.Store(true)
		require.Equal(t, []string{"lock waits cannot be read: denied: SQLSTATE 42501"}, tick(20, true).Notes)
		require.Empty(t, of(p, state.ProbeRead).Failures)

		s.hangs.Store(true)
		require.Nil(t, tick(20, true), "an old answer expires")
		require.False(t, *p.Results()["a"].Up, "a hung query must not hide a hung server")
		close(f.released)
		tick(10, false)
		require.True(t, *p.Results()["a"].Up)
		require.Equal(t, 1, f.count(&f.logins))
	})
}

func TestServerTextsAreUntrusted(t *testing.T) {
	require.Equal(t, "alter role a password ?", normalized(sqltext.PostgreSQL, "ALTER ROLE a PASSWORD 'secret'"))
	require.Equal(t, "select ? …", normalized(sqltext.MySQL, "SELECT '"+strings.Repeat("secret ", 60)))
	row := map[string]string{"id": "1; DROP TABLE t", "pid": "1); DROP TABLE t", "datname": "d", "user": "\xff"}
	require.Empty(t, postgresNode(row).EndCommand+mysqlNode(row).EndCommand)
	require.Equal(t, "\uFFFD", mysqlNode(row).User)
}
