//go:build kernel

package probe

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestNeighborsCannotBlindAServer fills the smallest maps from this process, beside a real PostgreSQL.
func TestNeighborsCannotBlindAServer(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	dbserver.DialPostgres(t, "tcp4", db.Address()).Query("CREATE TABLE entries (id int)")
	for _, mode := range append(testModes(t), "system calls") {
		t.Run(string(mode), func(t *testing.T) {
			timer := timerOf(t, "small "+string(mode), func() (*Statements, error) {
				small := Capacity{Instances: 1, CPUs: 1}
				if mode != "system calls" {
					return OpenStatementsFor(mode, small)
				}
				s := newStatements(ModeTracepoint, small)
				return s, s.openSyscalls()
			})
			l := &neighborLab{hostileLab: hostileLabOf(t, timer), db: db, heard: listen(t, timer)}
			t.Run("prepared statements", l.prepared)
			t.Run("closed statements", l.closedStatements)
			t.Run("connections", l.connections)
			t.Run("operations", l.operations)
		})
	}
}

type neighborLab struct {
	*hostileLab
	db    *dbserver.Database
	heard *listener
}

// set watches the ledger and this process, which are both audited, and other servers.
func (l *neighborLab) set(t *testing.T, others ...Watched) (ledger, neighbor string) {
	own := l.watched(ProtocolPostgres)
	own.Audit = AuditWrite
	require.NoError(t, l.timer.Set(append(others, own, Watched{
		ID: t.Name(), Protocol: ProtocolPostgres, Ports: []uint16{l.db.Port}, PIDs: dbserver.PIDs(t, l.db.Cgroup), Audit: AuditWrite,
	})))
	return t.Name(), own.ID
}

// prepareDelete connects to the ledger. The result runs 20 deletes there, and requires all to be counted and audited.
func (l *neighborLab) prepareDelete(t *testing.T, ledger string) func() {
	const text = "DELETE FROM entries WHERE id = 1"
	c, err := pgconn.Connect(t.Context(), "postgres://postgres@"+l.db.Address()+"/postgres?sslmode=disable")
	require.NoError(t, err)
	_, err = c.Prepare(t.Context(), "S_1", text, nil)
	require.NoError(t, err)
	return func() {
		for range 20 {
			require.NoError(t, c.ExecPrepared(t.Context(), "S_1", nil, nil, nil).Read().Err)
		}
		requireCounts(t, l.timer, ledger, counts{"auth": 1, "prepare": 1, "delete": 20})
		require.Eventually(t, func() bool {
			return len(slices.DeleteFunc(l.heard.of(ledger), func(r Record) bool { return !r.Audited || r.Operation != "delete" })) == 20
		}, 45*time.Second, 20*time.Millisecond)
		lost, err := l.timer.LostOf(ledger)
		require.NoError(t, err)
		require.Empty(t, lost)
		require.NoError(t, c.Close(t.Context()))
	}
}

func (l *neighborLab) fill(t *testing.T, name string) Fill {
	h, err := l.timer.Health()
	require.NoError(t, err)
	return h.Maps[name]
}

func (l *neighborLab) prepared(t *testing.T) {
	l.names++
	ledger, neighbor := l.set(t)
	deletes := l.prepareDelete(t, ledger)
	pool := l.open(t)
	const (
		batch = 20
		n     = 2 * instancePrepared
	)
	var request string
	for i := 1; i <= n; i++ {
		request += pgParse(fmt.Sprint("S_", i), "SELECT 1")
		if i%batch == 0 {
			require.NoError(t, pool.Ask([]byte(request+pgSync()), slices.Concat(wire.PG('1', ""), wire.PG('Z', "I"))))
			request = ""
		}
	}

	full := l.fill(t, "prepared")
	require.InDelta(t, full.Capacity, full.Entries, 1)
	// Beyond its share, the neighbor keeps its newest statements.
	require.NoError(t, pool.Ask([]byte(pgBind(fmt.Sprint("S_", n))+pgExecute()+pgSync()), pgAnswer("SELECT 1")))
	requireCounts(t, l.timer, neighbor, counts{"prepare": n / batch, "select": 1})
	require.NoError(t, pool.Close())
	for range 2 { // as the agent does, which leaves the sweep to Sample
		_, err := l.timer.Sample(time.Second)
		require.NoError(t, err)
		l.set(t)
	}

	require.Equal(t, 1, l.fill(t, "prepared").Entries)
	deletes()
}

func (l *neighborLab) closedStatements(t *testing.T) {
	for _, tt := range []struct {
		protocol Protocol
		close    []byte
	}{
		{ProtocolPostgres, slices.Concat(wire.PG('C', "Ss1\x00"), wire.PG('S', ""))},
		{ProtocolPostgres, pgAsk("DEALLOCATE s1")},
		{ProtocolMySQL, wire.Packet(0, "\x19\x07\x00\x00\x00")},
		{ProtocolMySQL, slices.Concat(wire.Packet(0, "\x19\x07\x00\x00\x00"), wire.Packet(0, "\x0e"))},
	} {
		l.watch(t, tt.protocol)
		c := l.open(t)
		insert := insertionOf(tt.protocol)
		before := l.fill(t, "prepared").Entries
		require.NoError(t, c.Ask(insert.prepare, insert.prepared))
		require.Equal(t, before+1, l.fill(t, "prepared").Entries)
		require.NoError(t, c.Request(tt.close))
		require.Equal(t, before, l.fill(t, "prepared").Entries, "%q", tt.close)
		require.NoError(t, c.Close())
	}
}

func (l *neighborLab) connections(t *testing.T) {
	l.names++
	ledger, neighbor := l.set(t)
	for range instanceConnections {
		c := l.open(t)
		defer c.Abandon()
		l.ask(t, c, "SELECT 1")
	}

	lost, err := l.timer.LostOf(neighbor)
	require.NoError(t, err)
	require.GreaterOrEqual(t, lost["audit"], instanceConnections-read(t, l.timer, neighbor)["select"])
	require.Positive(t, lost["connections_full"])
	traffic, err := l.timer.Traffic(neighbor)
	require.NoError(t, err)
	require.Less(t, traffic.SeenBytes, traffic.SocketBytes*9/10)
	// As if more neighbors had taken all but the reserves.
	_, l.timer.tables[tableConnections].total = l.timer.limits(tableConnections)
	require.NoError(t, l.timer.writeShares())
	l.prepareDelete(t, ledger)()
}

func (l *neighborLab) operations(t *testing.T) {
	var others []Watched
	for i := range uint64(200) {
		others = append(others, Watched{ID: fmt.Sprint(i), Protocol: ProtocolRedis, CgroupID: 1<<62 + i})
	}

	require.NoError(t, l.timer.Set(others))
	used := queryCoreOperationValue{}
	used.Buckets[0] = 1
	for _, server := range l.timer.servers {
		for index := range server.histograms.MaxEntries() {
			require.NoError(t, server.histograms.Put(index, &used))
		}
	}

	ledger, _ := l.set(t, others...)
	l.prepareDelete(t, ledger)()
}
