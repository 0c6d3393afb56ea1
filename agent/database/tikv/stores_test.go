package tikv

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// replies has the rows for each path or statement.
type replies map[string][][]string

func (r replies) Ask(words ...string) (reply.Rows, error) {
	if rows, ok := r[words[min(1, len(words)-1)]]; ok {
		return reply.Of(rows...), nil
	}
	return reply.Rows{}, errors.New("no reply")
}

func unhealthy(t *testing.T, read func(reply.Querier) ([]store, error), r replies) (all []string) {
	stores, err := read(r)
	require.NoError(t, err)
	summary := summarize(stores)
	require.Empty(t, summary.GetError())
	for _, s := range summary.GetUnhealthy() {
		all = append(all, fmt.Sprint(s.GetAddress(), " ", s.GetUp()))
	}
	return all
}

func TestStoresFromPD(t *testing.T) {
	const (
		stores    = "/pd/api/v1/stores"
		downPeers = "/pd/api/v1/regions/check/down-peer"
	)
	const pendingPeers = "/pd/api/v1/regions/check/pending-peer"
	r := replies{stores: {{"200", `{"count": 6, "stores": [
		{"store": {"id": 1, "address": "kv-0.peer:20160", "state_name": "Up"}, "status": {"region_count": 9}},
		{"store": {"id": 2, "address": "kv-1.peer:20160", "state_name": "Disconnected"}},
		{"store": {"id": 3, "address": "kv-2.peer:20160", "state_name": "Up"}, "status": {"pending_peer_count": 4}},
		{"store": {"id": 4, "address": "kv-3.peer:20160", "state_name": "Up"}},
		{"store": {"id": 5, "address": "kv-4.peer:20160", "state_name": "Tombstone"}},
		{"store": {"id": 6, "address": "f:3930", "state_name": "Down", "labels": [{"key": "engine", "value": "tiflash"}]}}]}`}}}
	require.Contains(t, unhealthy(t, fromPD, r), " true", "down peers that cannot be listed are not zero")
	r[downPeers] = [][]string{{"200", `{"count": 1, "regions": [{"down_peers": [{"peer": {"id": 8, "store_id": 4}}]}]}`}}
	require.Contains(t, unhealthy(t, fromPD, r), " true", "nor are pending peers")
	r[pendingPeers] = [][]string{{"200", `{"count": 0, "regions": null}`}}
	require.Equal(t, []string{"kv-1.peer:20160 false", "kv-2.peer:20160 true", "kv-3.peer:20160 true"}, unhealthy(t, fromPD, r))
	// Before PD 8.2, only this list shows that the first store is catching up.
	r[pendingPeers] = [][]string{{"200", `{"count": 1, "regions": [{"id": 7, "pending_peers": [{"id": 8, "store_id": 1}]}]}`}}
	require.Contains(t, unhealthy(t, fromPD, r), "kv-0.peer:20160 true")
	for _, reply := range [][]string{{"400", "Client sent an HTTP request to an HTTPS server."}, {"200", "<html>"}} {
		_, err := fromPD(replies{stores: {reply}})
		require.Error(t, err)
	}
	require.NotEmpty(t, summarize(nil).GetError())
}

func TestStoresFromTiDB(t *testing.T) {
	r := replies{tidbStores: {
		{"1", "kv-0:20160", "Up", "null"}, {"2", "\x1b[2J", "Down", ""}, {"3", "kv-2:20160", "Up", `[{"key": "zone", "value": "a"}]`},
		{"4", "f:3930", "Down", `[{"key": "engine", "value": "tiflash"}]`},
	}}
	_, err := fromTiDB(r)
	require.ErrorContains(t, err, "tikv_region_peers")
	r[tidbPeers] = [][]string{{"3", "12"}}
	require.Equal(t, []string{" false", "kv-2:20160 true"}, unhealthy(t, fromTiDB, r))
}
