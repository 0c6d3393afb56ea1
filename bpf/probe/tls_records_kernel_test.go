//go:build kernel

package probe

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// A client chooses where its records end. After one reply, that makes no difference on a connection of any age.
func TestRecordsCutAnywhereOnAnOlderConnection(t *testing.T) {
	const requests = 20
	withoutNUMABalancing(t)
	value := strings.Repeat("a-literal.", 2800) // two records, even if it is not cut
	type server struct {
		start              func(testing.TB, string, uint16, string, ...string) *dbserver.Database
		dial               func(*testing.T, *dbserver.Database) *tlsClient
		finish             func(*tlsClient)
		request, operation string
		// first is the fewest bytes in the first record. The name of a Redis command is read only in one piece.
		first int
	}
	for protocol, s := range map[Protocol]server{
		ProtocolPostgres: {
			dbserver.Postgres, dialPostgresTLS, func(c *tlsClient) { c.postgres("") },
			dbserver.Message('Q', "SELECT length('"+value+"')\x00"), "select", 0,
		},
		ProtocolMySQL: {
			dbserver.MariaDB, dialMariaDBTLS, func(c *tlsClient) { c.mysql("") },
			framedMySQL(0, "\x03CALL sbtest.p('"+value+"')"), "call", 0,
		},
		ProtocolRedis: {
			dbserver.Redis, dialRedisTLS, func(c *tlsClient) { require.NoError(c.t, c.redis("")) },
			framedRedis("SET k " + value), "write", len("*3\r\n$3\r\nSET\r\n"),
		},
	} {
		db := s.start(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
		if protocol == ProtocolMySQL {
			db.MariaDB(t, "CREATE PROCEDURE sbtest.p(v TEXT) DO v")
		}

		eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
			random := rand.New(rand.NewPCG(112, uint64(protocol)))
			require.NoError(t, timer.Set(nil))
			c := s.dial(t, db)
			w := watchedWithTLS(t, s.operation, protocol, db)
			w.Audit = AuditRead | AuditWrite
			require.NoError(t, timer.Set([]Watched{w}))
			for i := range requests + 1 {
				rest := s.request
				for range min(i, random.IntN(5)) {
					at := s.first + 1 + random.IntN(200)>>random.IntN(8)
					c.write(rest[:at])
					rest = rest[at:]
				}
				c.write(rest)
				s.finish(c)
			}

			require.NoError(t, c.conn.Close())
			require.EventuallyWithT(t, func(c *assert.CollectT) {
				got := read(t, timer, w.ID)
				assert.EqualValues(c, requests+1, got[s.operation]+got["tls"], "%v", got)
				assert.LessOrEqual(c, got["tls"], uint64(1), "only the first request can be the rest of another")
				texts := map[uint64]uint64{}
				for _, r := range heard.of(w.ID) {
					texts[r.Hash] += uint64(boolean(r.Audited && r.Hash != 0))
				}
				assert.Equal(c, []uint64{got[s.operation]}, slices.Collect(maps.Values(texts)), "the records have one text")
			}, tlsPatience, tlsPoll)
		})
	}
}

func TestAKilledWriteIsAudited(t *testing.T) {
	const update = "UPDATE sbtest.t SET n = 2 WHERE sleep(600) = 0"
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	db.MariaDB(t, "CREATE TABLE sbtest.t AS SELECT 1 n")
	withoutNUMABalancing(t)
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		w := watchedWithTLS(t, "killed", ProtocolMySQL, db)
		w.Audit = AuditWrite
		require.NoError(t, timer.Set([]Watched{w}))
		dialMariaDBTLS(t, db).write(framedMySQL(0, "\x03"+update))
		var session string
		require.Eventually(t, func() bool {
			session = db.MariaDB(t, "SELECT id FROM information_schema.processlist WHERE state = 'User sleep'")
			return session != ""
		}, tlsPatience, tlsPoll)
		db.MariaDB(t, "KILL "+session)
		require.Eventually(t, func() bool {
			require.NoError(t, timer.Set([]Watched{w}))
			return heard.audited(w.ID, []string{update})[update]
		}, tlsPatience, 100*time.Millisecond)
	})
}
