package daemon

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAnInstancesMemoryIsFoundInItsPageTables(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	size := os.Getpagesize()
	fakenode.Write(t, filepath.Join(f.Root, "proc/zoneinfo"),
		"Node 0, zone Normal\n spanned 99\n start_pfn: 1\nNode 1, zone Normal\n spanned 100\n start_pfn: 100\n")
	fakenode.Write(t, filepath.Join(f.Root, "proc/4242/maps"), fmt.Sprintf("0-%x rw-p 0 00:00 0\n", 4*size))
	var pagemap []byte
	for _, frame := range []uint64{10, 110, 111, 112} {
		pagemap = binary.NativeEndian.AppendUint64(pagemap, 1<<63|frame)
	}

	fakenode.Write(t, filepath.Join(f.Root, "proc/4242/pagemap"), string(pagemap))
	a := f.agent(t)
	where := func() *agentpb.WhereReply {
		a.tick(t.Context())
		r, err := NewServer(a, a.log).Where(t.Context(), &agentpb.WhereRequest{Instance: "orders"})
		require.NoError(t, err)
		return r
	}
	r := where()
	require.Equal(t, map[int32]float64{0: 0.25, 1: 0.75}, r.GetShares())
	require.Nil(t, r.LocalShare, "it is confined to none")
	(&fakeCpuset{t: t, dir: dir}).set("2-3", "1")
	require.InDelta(t, 0.75, where().GetLocalShare(), 1e-9)
	_, err := NewServer(a, a.log).Where(t.Context(), &agentpb.WhereRequest{Instance: "nobody"})
	require.ErrorContains(t, err, "nobody")
}
