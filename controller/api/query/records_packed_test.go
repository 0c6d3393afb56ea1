package query

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// packedPage returns a page as JSON, and the same page as it arrives when it is packed.
func packedPage(t *testing.T) (plain []byte, arrived *Records) {
	page := &Records{Next: "cursor"}
	for i := range 50 {
		x := Record{Member: fmt.Sprint("orders-", i%3), Shard: "s1", Gateway: i%2 == 0, Workload: "job/report"}
		x.Record.Value = &agentpb.Record{Statement: fmt.Sprint("select ", i), Rows: uint64(i), Tags: map[string]string{"route": "/pay"}}
		page.Records = append(page.Records, x)
	}

	plain, err := json.Marshal(page)
	require.NoError(t, err)

	key, err := kem().GenerateKey()
	require.NoError(t, err)

	require.NoError(t, page.Pack())
	sealed, err := Seal(key.PublicKey().Bytes(), page)
	require.NoError(t, err)

	arrived = &Records{}
	require.NoError(t, open(key, sealed, arrived))
	return plain, arrived
}

func TestPackedRecordsArriveUnchanged(t *testing.T) {
	plain, page := packedPage(t)
	require.Empty(t, page.Records)
	require.Equal(t, 50, page.length())

	require.NoError(t, page.unpack())
	unpacked, err := json.Marshal(page)
	require.NoError(t, err)
	require.JSONEq(t, string(plain), string(unpacked))
}

func TestDamagedPackedRecordsAreAnError(t *testing.T) {
	for name, damage := range map[string]func(*PackedRecords){
		"cut data":         func(p *PackedRecords) { p.Data = p.Data[:len(p.Data)/2] },
		"a missing record": func(p *PackedRecords) { p.Count++ },
		"a missing origin": func(p *PackedRecords) { p.Origins = p.Origins[:1] },
	} {
		_, page := packedPage(t)
		damage(page.Packed)
		require.Error(t, page.unpack(), name)
	}
}
