package activeprobe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestRedisCache(t *testing.T) {
	const info = "# Memory\r\nused_memory:900\r\nmem_not_counted_for_evict:100\r\nmaxmemory:1000\r\n" +
		"rdb_last_cow_size:30\r\naof_last_cow_size:9223372036854775807\r\nmaxmemory_policy:"
	for policy, rejects := range map[string]bool{
		"noeviction":  true,
		"allkeys-lru": false,
		"volatile-lru\r\ndb0:keys=9,expires=0,avg_ttl=0":                                   true,
		"volatile-lru\r\ndb0:keys=9,expires=5,avg_ttl=9\r\ndb1:keys=9,expires=0,avg_ttl=0": false,
	} {
		want := &state.ServerCache{Bytes: 1000, UsedBytes: 800, ForkBytes: 30, RejectsWrites: rejects}
		require.Equal(t, want, redisCache(redisFields(info+policy)), policy)
	}
}

func TestSegmentStart(t *testing.T) {
	start, ok := segmentStart("00000002000000A1000000FE", 16<<20)
	require.True(t, ok)
	require.EqualValues(t, 0xA1_FE000000, start)
	_, ok = segmentStart("00000002.history", 16<<20)
	require.False(t, ok)
}

func walHolders(row map[string]string, seen *walRetention, at time.Duration) []state.Holder {
	var v inventory
	v.addRetainedWAL(row, seen, time.Unix(0, 0).Add(at))
	return v.holders
}

func TestSlotOnStandbyIsStalledOnlyIfNotAdvanced(t *testing.T) {
	var seen walRetention
	row := map[string]string{"segment": "16", "retained": "99", "active": "f", "standby": "t", "restart_lsn": "0/1"}
	require.False(t, walHolders(row, &seen, 0)[0].Stalled)
	require.True(t, walHolders(row, &seen, time.Hour)[0].Stalled)
	row["restart_lsn"] = "0/2"
	require.False(t, walHolders(row, &seen, time.Hour)[0].Stalled)
	row["standby"] = "f"
	require.True(t, walHolders(row, &seen, time.Hour)[0].Stalled)
}

func TestArchiverFailsAfterPromotion(t *testing.T) {
	var seen walRetention
	row := map[string]string{
		"segment": "16", "position": "1000", "archives": "t", "failing": "t", "last_failed_wal": "00000002.history",
	}
	require.Empty(t, walHolders(row, &seen, 0))
	row["position"] = "1064"
	want := state.Holder{Of: state.HeldLog, Kind: state.HolderArchiver, Amount: 64, Stalled: true}
	require.Equal(t, []state.Holder{want}, walHolders(row, &seen, time.Minute))
}

func TestTiDBSupplies(t *testing.T) {
	var v inventory
	read := func(s tidb) {
		v = inventory{}
		require.NoError(t, s.readSupplies(&v))
	}
	sessions := []string{holdsRow, "SET GLOBAL max_connections = 8", "SET GLOBAL tidb_server_memory_limit = '4GB'"}
	read(replayTiDB(t, tidbAnswers(t, read, sessions...)))
	require.Equal(t, state.Supply{Kind: state.SupplyConnections, Used: 5, Limit: 8}, v.supplies[0])
	require.EqualValues(t, 4<<30, v.supplies[1].Limit)
	require.Len(t, v.holders, 2)
	require.Equal(t, state.SessionIdleInTransaction, v.holders[0].Session.State)
	require.EqualValues(t, 4, v.holders[1].Amount)
}
