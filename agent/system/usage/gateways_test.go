package usage

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func between(local, remote string, inode uint32) socket {
	l := netip.MustParseAddrPort(local)
	r := netip.MustParseAddrPort(remote)
	return socket{local: l.Addr(), port: l.Port(), client: r, inode: inode, cookie: uint64(r.Port())}
}

func TestGatewayLinks(t *testing.T) {
	here := scope{"a", 1}
	there := scope{"b", 1}
	backends := gatewaySockets{own: map[uint32]bool{1: true}, tcp: []socket{
		between("10.0.0.1:40001", "10.96.0.1:5432", 1), between("10.0.0.1:40002", "10.0.0.2:5432", 1),
		between("127.0.0.1:40003", "127.0.0.1:5432", 1), between("10.0.0.1:40002", "10.0.0.4:5432", 2),
	}}.backends(here, nil)
	for name, c := range map[string]struct {
		where    scope
		accepted socket
		want     []string
	}{
		"through a Service":                  {there, between("10.0.0.3:5432", "10.0.0.1:40001", 9), []string{"10.96.0.1:5432"}},
		"masqueraded":                        {there, between("10.0.0.2:5432", "10.1.0.1:50000", 9), []string{"10.0.0.2:5432"}},
		"sidecar":                            {here, between("127.0.0.1:5432", "127.0.0.1:40003", 9), []string{"127.0.0.1:5432"}},
		"loopback of another node":           {there, between("127.0.0.1:5432", "127.0.0.1:40003", 9), nil},
		"another process with the same port": {there, between("10.0.0.4:5432", "10.0.0.1:40002", 9), nil},
	} {
		ends := c.where.accepted([]uint16{5432}, []socket{c.accepted})
		var linked []string
		for _, b := range backends {
			if slices.ContainsFunc(b.Endpoints, func(e uint64) bool { return slices.Contains(ends, e) }) {
				linked = append(linked, b.Address)
			}
		}
		require.Equal(t, c.want, linked, name)
	}
}

func TestGatewayQueues(t *testing.T) {
	in := &state.InstanceStatus{Instance: state.Instance{Engine: state.Pgpool, Ports: []uint16{9999}}, Statements: &state.Statements{}}
	in.Statements.InFlight = 5
	g := gatewaySockets{own: map[uint32]bool{1: true}, tcp: []socket{
		between("10.0.0.1:40001", "10.0.0.2:5432", 1),
		between("10.0.0.1:9999", "10.0.0.9:50001", 1), between("10.0.0.1:9999", "10.0.0.9:50002", 0),
	}}
	first := g.sample("a", in, 0, gatewaySample{})
	require.Equal(t, []int{1, 4, 0}, []int{first.Connections(), first.Waiting, first.Unaccepted})
	require.Equal(t, 1, g.sample("a", in, 0, first).Unaccepted)

	in.Engine = state.PgBouncer
	in.Statements.IdleTransactions = 1
	require.Equal(t, 5, g.sample("a", in, 0, first).Waiting, "an idle transaction holds the only connection")
}

func TestIdleConnectionsDoNotHideAQueue(t *testing.T) {
	g := gatewaySockets{own: map[uint32]bool{1: true}}
	for _, silent := range []time.Duration{0, time.Minute, time.Minute, time.Minute} {
		c := between("10.0.0.1:40001", "10.0.0.2:5432", 1)
		c.silent = silent
		g.tcp = append(g.tcp, c)
	}

	for name, c := range map[string]struct {
		engine      state.Engine
		oldest, age time.Duration
		waiting     int
	}{
		"other pools are idle":        {engine: state.PgBouncer, oldest: time.Second, waiting: 3},
		"long statements":             {engine: state.PgBouncer, oldest: time.Minute},
		"the sockets are listed late": {engine: state.PgBouncer, oldest: time.Second, age: time.Minute},
		"clients monitor mongos":      {engine: state.Mongos, oldest: time.Second},
	} {
		in := &state.InstanceStatus{
			Instance:   state.Instance{Engine: c.engine},
			Statements: &state.Statements{InFlight: 4, OldestInFlight: c.oldest},
		}
		require.Equal(t, c.waiting, g.sample("a", in, c.age, gatewaySample{}).Waiting, name)
	}
}
