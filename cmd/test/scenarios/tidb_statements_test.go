//go:build scenario

package scenarios

import (
	"context"
	"database/sql"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const auditFile = "/var/lib/mooring/records.jsonl"

// A bank audits the changes to a TiDB database. Package drivertest compares the counts of real drivers with TiDB's.
func TestDistributedTiDBStatements(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--records=" + auditFile}}, func(b *testbed.Bed) {
		db := b.TiDB("books", testbed.Spec{})
		db.Query("USE test; CREATE TABLE branch (id int PRIMARY KEY, total int); CREATE TABLE old (id int); INSERT INTO branch " +
			"WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 200) SELECT n, 0 FROM s")
		b.Policy("books", "engine: tidb, statements: {audit: [write, ddl], slowThreshold: 1h}")
		s := auditedTiDB{b, db}
		b.Eventually("the audit has started", func(c *assert.CollectT) {
			db.Query("DO 1")
			assert.NotEmpty(c, s.audited(c, "do 1"))
		})
		s.pipelinedUpdates()
		s.failedCommit()
		s.ownStatements()
	})
}

type auditedTiDB struct {
	*testbed.Bed
	db *testbed.Database
}

var plainNumbers = regexp.MustCompile(`\d+`)

// audited returns the class and operation of each record of a statement. The audit must have no gap.
func (s auditedTiDB) audited(t require.TestingT, statement string) (found []string) {
	file, err := os.ReadFile(s.HostPath(auditFile))
	require.NoError(t, err)
	for line := range strings.Lines(string(file)) {
		var r struct{ Pod, Kind, Class, Operation, Statement string }
		require.NoError(t, json.Unmarshal([]byte(line), &r))
		if r.Pod != s.db.Name {
			continue
		}
		require.NotEqual(t, "gap", r.Kind, line)
		if r.Statement == plainNumbers.ReplaceAllString(statement, "?") {
			found = append(found, r.Class+" "+r.Operation)
		}
	}
	return found
}

// connect logs in, and also returns the session's socket.
func (s auditedTiDB) connect() (session *sql.Conn, socket net.Conn) {
	config, err := mysql.ParseDSN("root:any@tcp(" + s.db.Address() + ")/test")
	require.NoError(s.T, err)
	config.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		socket, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return socket, err
	}
	connector, err := mysql.NewConnector(config)
	require.NoError(s.T, err)
	pool := sql.OpenDB(connector)
	s.T.Cleanup(func() { _ = pool.Close() })
	session, err = pool.Conn(s.T.Context())
	require.NoError(s.T, err)
	return session, socket
}

func (s auditedTiDB) pipelinedUpdates() {
	const (
		updates = 50
		update  = "update branch set total = 1 where id = "
	)
	session, socket := s.connect()
	defer session.Close()
	var batch []byte
	for id := 1; id <= updates; id++ {
		batch = append(batch, wire.Packet(0, fmt.Sprint("\x03", update, id))...)
	}

	_, err := socket.Write(batch)
	require.NoError(s.T, err)
	for range updates {
		var header struct{ Length, _ uint16 }
		require.NoError(s.T, binary.Read(socket, binary.LittleEndian, &header))
		_, err := io.CopyN(io.Discard, socket, int64(header.Length))
		require.NoError(s.T, err)
	}

	require.Equal(s.T, fmt.Sprint(updates), s.db.Query("SELECT sum(total) FROM test.branch"))
	s.Eventually("each update is audited", func(c *assert.CollectT) {
		assert.Equal(c, slices.Repeat([]string{"write update"}, updates), s.audited(c, update+"1"))
	})
}

func (s auditedTiDB) failedCommit() {
	session, _ := s.connect()
	defer session.Close()
	run := func(statement string) error {
		_, err := session.ExecContext(s.T.Context(), statement)
		return err
	}
	require.NoError(s.T, run("BEGIN OPTIMISTIC"))
	require.NoError(s.T, run("UPDATE branch SET total = total + 1 WHERE id = 1"))
	require.ErrorContains(s.T, run("SELECT missing FROM branch"), "1054")
	s.Admin().Await("idle in transaction.*select …", "mooring", "sessions")

	s.db.Query("UPDATE test.branch SET total = total + 2 WHERE id = 1")
	require.ErrorContains(s.T, run("COMMIT"), "9007")
	s.db.Await("^0$", "SELECT count(*) FROM information_schema.tidb_trx WHERE user = 'root' AND state = 'Idle'")
	s.Eventually("no transaction is open", func(c *assert.CollectT) {
		assert.NotContains(c, s.Kubectl("mooring", "sessions"), "idle in transaction")
	})
}

func (s auditedTiDB) ownStatements() {
	reads := []string{"admin show ddl", "trace select total from branch", "batch on id limit 5 dry run delete from branch"}
	changes := map[string]string{
		"batch on id limit 50 delete from branch where id > 100": "write delete",
		"batch on id limit 50 update branch set total = 7":       "write update",
		"trace delete from branch where id = 4":                  "write show",
		"explain analyze delete from branch where id = 5":        "write show",
		"admin reload bindings":                                  "ddl admin",
		"flashback table old":                                    "ddl ddl",
	}
	// FLASHBACK needs the safe point that a real storage layer maintains.
	s.db.Query("REPLACE INTO mysql.tidb VALUES ('tikv_gc_safe_point', '20200101-00:00:00 +0000', ''), " +
		"('tikv_gc_enable', 'true', ''); USE test; DROP TABLE old;" + strings.Join(reads, ";"))
	for statement := range changes {
		s.db.Query("USE test; " + statement)
	}

	require.Equal(s.T, "98\t7", s.db.Query("SELECT count(*), min(total) FROM test.branch"))
	s.Eventually("the changes are audited, and the reads are not", func(c *assert.CollectT) {
		for statement, want := range changes {
			assert.Equal(c, []string{want}, s.audited(c, statement), statement)
		}
		for _, statement := range reads {
			assert.Empty(c, s.audited(c, statement), statement)
		}
	})
}
