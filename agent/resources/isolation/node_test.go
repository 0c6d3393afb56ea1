package isolation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestTheLinkRateIsReadOnceForEachSnapshot(t *testing.T) {
	n := &node{
		host: fakenode.NewNode(t).Host(t, t.TempDir(), nil),
		list: func() []discovery.Running { return nil },
	}
	link := n.host.SysRoot() + "/class/net/uplink"
	fakenode.Write(t, link+"/device/vendor", "")
	fakenode.Write(t, link+"/speed", "8\n")
	require.Equal(t, 1e6, n.LinkRate())

	fakenode.Write(t, link+"/speed", "16\n")
	require.Equal(t, 1e6, n.LinkRate())

	n.refresh(&state.Snapshot{})
	require.Equal(t, 2e6, n.LinkRate())
}
