package activeprobe

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

const (
	holdsRow    = "BEGIN; UPDATE account SET balance = 1 WHERE id = 1"
	holdsOther  = "BEGIN; DELETE FROM account WHERE id = 3"
	wantsRow    = "DELETE FROM account WHERE id < 2"
	addsColumn  = "ALTER TABLE account ADD note int DEFAULT 7"
	rootOfChain = "0 idle in transaction, : update account set balance = ? where id = ?"
)

func tidbGraph(t *testing.T, s tidb) *locktree.Graph {
	g := locktree.NewGraph(time.Now().Add(time.Hour)) // a slow machine must not end the reading
	require.NoError(t, s.readWaits(g))
	return g
}

func TestTiDBWaits(t *testing.T) {
	const grants = "GRANT SELECT ON mysql.tidb_mdl_view TO mooring; GRANT SELECT ON mysql.tidb_mdl_info TO mooring;" +
		"GRANT SELECT ON mysql.tidb_ddl_job TO mooring"
	row := []string{rootOfChain, "1 running, row lock: delete from account where id < ?"}
	metadata := []string{rootOfChain, "1 running, " + metadataLockWait + ": alter table account add note int default ?"}
	for name, c := range map[string]struct{ sessions, chain, notes []string }{
		"pessimistic":   {sessions: []string{holdsOther, holdsRow, "BEGIN;" + wantsRow}, chain: row},
		"autocommit":    {sessions: []string{holdsRow, wantsRow}, chain: row},
		"metadata":      {sessions: []string{grants, holdsRow, addsColumn, holdsOther}, chain: metadata},
		"metadata-jobs": {[]string{holdsRow, addsColumn, holdsOther}, metadata, []string{noteTiDBMetadata}},
		"working":       {sessions: []string{holdsRow, "UPDATE account SET balance = sleep(4) WHERE id = 2"}},
		"denied":        {sessions: []string{"REVOKE PROCESS ON *.* FROM mooring"}, notes: []string{noteProcess}},
	} {
		t.Run(name, func(t *testing.T) {
			g := tidbGraph(t, replayTiDB(t, tidbAnswers(t, func(s tidb) { tidbGraph(t, s) }, c.sessions...)))
			require.Equal(t, c.notes, g.Notes)
			var chain []string
			if b := g.Blocking(); b != nil {
				require.Equal(t, fmt.Sprintf("KILL %d;", b.Chain[0].ID), b.Chain[0].EndCommand)
				require.Greater(t, b.Chain[0].TransactionAge, b.Chain[1].Age)
				for _, l := range b.Chain {
					chain = append(chain, fmt.Sprintf("%d %s, %s: %s", l.Depth, l.State, l.Wait, l.Text))
				}
			}
			require.Equal(t, c.chain, chain)
		})
	}
}

// The recording is from one server. Without the blocker in the local list, it looks like that of another.
func TestTiDBRemoteBlocker(t *testing.T) {
	describe := func(trx string) string { return fmt.Sprintf(tidbClusterSessions, maxStatement, trx, maxSessions) }
	says := tidbAnswers(t, func(s tidb) {
		for trx := range tidbGraph(t, s).Waiters() {
			_, err := s.execute(describe(trx))
			require.NoError(t, err)
		}
	}, holdsRow, "BEGIN;"+wantsRow)
	want := tidbGraph(t, replayTiDB(t, says)).Blocking().Chain[0]
	local := fmt.Sprintf(tidbSessions, maxStatement, maxSessions)
	holder := says[tidbRowWaits].rows[1][1]
	says[local] = table{rows: slices.DeleteFunc(says[local].rows, func(r []string) bool { return slices.Contains(r, holder) })}

	g := tidbGraph(t, replayTiDB(t, says))
	require.True(t, g.Nodes[holder].Remote)
	require.Equal(t, want.Client, g.Blocking().Chain[0].Client)
	require.Equal(t, want.EndCommand, g.Blocking().Chain[0].EndCommand)

	says[tidbGlobalKill].rows[1][0] = "false"
	g = tidbGraph(t, replayTiDB(t, says))
	require.Empty(t, g.Blocking().Chain[0].EndCommand)
	require.Equal(t, []string{noteTiDBKill}, g.Notes)

	says[describe(holder)] = table{}
	g = tidbGraph(t, replayTiDB(t, says))
	require.Zero(t, g.Blocking().Chain[0].ID)
	require.Equal(t, []string{noteTiDBOrphan}, g.Notes)
}

func TestTiDBCounts(t *testing.T) {
	const (
		text      = "select count(*) from account where balance = ?"
		duplicate = "INSERT INTO account VALUES (1, 0);"
	)
	read := func(s tidb) statistics {
		counts, err := s.readErrors()
		require.NoError(t, err)
		require.Equal(t, map[string]uint64{"1062": 2}, counts)
		now := statistics{time: time.Unix(10, 0), entries: map[string]counted{}}
		require.NoError(t, s.readStatistics(&now, []string{text}))
		return now.selectFor(text)
	}
	says := tidbAnswers(t, func(s tidb) { read(s) }, duplicate+duplicate+"SELECT COUNT(*) FROM account WHERE balance = 0")
	w := watched{last: statistics{time: time.Unix(0, 0)}}
	w.observe(read(replayTiDB(t, says)))
	lines, measured := w.evidence()
	require.True(t, measured, lines)
	require.Contains(t, lines[0], "1 rows returned or changed, 1 scans without an index")
}

func TestRoundedAveragesAreNotSubtracted(t *testing.T) {
	var w watched
	for i, a := range []amounts{{"calls": 1e6, "examined": 21}, {"calls": 1e6 + 5, "examined": 20}} {
		w.observe(statistics{time: time.Unix(int64(i), 0), averages: true, entries: map[string]counted{"a": {amounts: a}}})
	}
	lines, _ := w.evidence()
	require.Equal(t, []string{"per call, for 5 calls in 1s: 20 rows examined"}, lines)
}

func TestTiDBIsNeverDialedOnItsSocket(t *testing.T) {
	socket, err := net.Listen("unix", filepath.Join(t.TempDir(), "mysql.sock"))
	require.NoError(t, err)
	defer socket.Close()
	port, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer port.Close()
	ports := []uint16{port.Addr().(*net.TCPAddr).AddrPort().Port()}
	for e, network := range map[state.Engine]string{state.MySQL: "unix", state.TiDB: "tcp"} {
		conn, err := Dialer("/proc")(t.Context(), Target{Engine: e, PID: os.Getpid(), PIDs: []int{os.Getpid()}, Ports: ports})
		require.NoError(t, err)
		require.Equal(t, network, conn.RemoteAddr().Network(), e)
		require.NoError(t, conn.Close())
	}
}

func TestTiDBThatRequiresTLSNeedsNoCA(t *testing.T) {
	f := newFake()
	e := engine{login: func(conn net.Conn, target Target, l *Login) (session, error) {
		if !target.Encrypt {
			return nil, mysqlFailure(&mysql.MySQLError{Number: 3159}, false)
		}
		return f.login(conn, target, l)
	}}
	probingEngine(t, f, spec(), e, func(t *testing.T, p *Prober) {
		after(time.Minute)
		require.Equal(t, 1, f.count(&f.logins), "other engines do the same without a unix socket")
		p.mu.Lock()
		p.engines[state.TiDB] = e
		p.mu.Unlock()
		p.Set([]Target{{ID: "b", Engine: state.TiDB, PID: 1, Spec: spec()}})
		after(time.Minute)
		require.True(t, *p.Results()["b"].Up)
	})
}
