//go:build kernel && engines

package activeprobe

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// testBlockersInMySQL shares the servers of TestProbeOnMySQL, because they start slowly.
func testBlockersInMySQL(t *testing.T, s *dbserver.Server) {
	query(t, s, "DROP USER mooring@localhost")
	l := testBlockersInInnoDB(t, state.MySQL, s, [2]string{"data_lock_waits", grant("data_lock_waits")})
	b := l.run(t, rowLock, [2]string{"events_statements_current", grant("events_statements_current")})
	require.Equal(t, "update t set v = ? where id = ?", b.Chain[0].Text)
	t.Run("prepared", func(t *testing.T) { l.preparedXA(t, "SET xa_detach_on_prepare = OFF;") })
	query(t, s, "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
	t.Run("semi-sync", func(t *testing.T) { l.semiSync(t, "source") })
}

// testBlockersInMongoDB shares the primary of TestMongoDBPrimaryAndSecondary.
func testBlockersInMongoDB(t *testing.T, s *dbserver.Server) {
	connect := func(db string) func(string) {
		c := ruler(t, s)
		require.NoError(t, c.authenticate("admin", &Login{Username: "dba", Password: []byte("pass word")}, nil))
		return func(text string) {
			var command bson.D
			assert.NoError(t, bson.UnmarshalExtJSON([]byte(text), false, &command))
			_, err := c.do(db, command...)
			assert.NoError(t, err, text)
		}
	}
	chain := func(depth int) (b *state.Blocking) {
		require.Eventually(t, func() bool {
			b = readGraph(t, state.MongoDB, s).Blocking()
			return b != nil && b.Chain[len(b.Chain)-1].Depth == depth
		}, time.Minute, 100*time.Millisecond)
		require.Len(t, b.Chain, depth+1)
		require.Equal(t, state.SessionIdleInTransaction, b.Chain[0].State)
		return b
	}
	const (
		holderID = "00000000-0000-4000-8000-000000000001"
		otherID  = "00000000-0000-4000-8000-000000000002"
		write    = `{"update": %q, "updates": [{"q": {"_id": 1}, "u": {"$inc": {"secret": 1}}, "upsert": true}]%s}`
		inside   = `, "lsid": {"id": {"$uuid": %q}}, "txnNumber": {"$numberLong": "1"}, "startTransaction": true, "autocommit": false`
	)
	holder := connect("locks")
	writer := connect("locks")
	changer := connect("locks")
	for collection, id := range map[string]string{"t": holderID, "bystander": otherID} {
		holder(fmt.Sprintf(write, collection, ""))
		holder(fmt.Sprintf(write, collection, fmt.Sprintf(inside, id)))
	}
	var waiters sync.WaitGroup
	waiters.Go(func() { writer(fmt.Sprintf(write, "t", "")) })
	b := chain(1)
	require.True(t, b.Guess)
	require.Equal(t, writeConflict, b.Chain[1].Wait)

	waiters.Go(func() { changer(`{"collMod": "t"}`) })
	b = chain(2)
	require.Equal(t, `db.adminCommand({killSessions: [{id: UUID("`+holderID+`")}]})`, b.Chain[0].EndCommand)
	require.Equal(t, "dba update locks.t", b.Chain[2].User+" "+b.Chain[2].Text)
	holder(`{"killSessions": [{"id": {"$uuid": "` + holderID + `"}}]}`)
	waiters.Wait()

	// Only a cluster's members may prepare a transaction.
	admin := connect("admin")
	admin(`{"grantRolesToUser": "dba", "roles": ["__system"]}`)
	const other = `"lsid": {"id": {"$uuid": "` + otherID + `"}}, "txnNumber": {"$numberLong": "1"}, "autocommit": false`
	admin(`{"prepareTransaction": 1, "writeConcern": {"w": "majority"}, ` + other + `}`)
	waiters.Go(func() { changer(`{"collMod": "bystander"}`) })
	lockLab{Server: s, engine: state.MongoDB}.expectCaution(t, "prepared")
	admin(`{"abortTransaction": 1, ` + other + `}`)
	waiters.Wait()

	expectStatistics(t, state.MongoDB, s, "find t", `of the server.* [1-9]\d* documents examined.* [1-9]\d* scans without`, func() {
		holder(`{"find": "t", "filter": {"secret": 0}}`)
	})
	requireCounters(t, state.MongoDB, s, state.Checkpoints)
	v := readInventory(t, state.MongoDB, s)
	requireSupplies(t, v, state.SupplyConnections, state.SupplyPageCache, state.SupplyDirtyCache)
}
