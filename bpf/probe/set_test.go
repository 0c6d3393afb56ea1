package probe

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckWatched(t *testing.T) {
	a := Watched{ID: "a", Protocol: ProtocolPostgres, CgroupID: 1, PIDs: []int{10}}
	for _, tt := range []struct {
		name string
		list []Watched
		err  string
	}{
		{"nothing", nil, ""},
		{"two servers", []Watched{a, {ID: "b", Protocol: ProtocolRedis, CgroupID: 2}}, ""},
		{"no ID", []Watched{{Protocol: ProtocolMySQL}}, "empty or duplicate name"},
		{"one ID twice", []Watched{a, a}, "duplicate name"},
		{"no protocol", []Watched{{ID: "b"}}, "protocol 0"},
		{"an unknown protocol", []Watched{{ID: "b", Protocol: 5}}, "protocol 5"},
		{"a shared cgroup", []Watched{a, {ID: "b", Protocol: ProtocolMySQL, CgroupID: 1}}, "same cgroup 1"},
		{
			"a shared process", []Watched{
				{ID: "b", Protocol: ProtocolMySQL, PIDs: []int{7}}, {ID: "c", Protocol: ProtocolMySQL, PIDs: []int{7}},
			}, "same process 7",
		},
		{"a process named twice", []Watched{{ID: "b", Protocol: ProtocolMySQL, PIDs: []int{7, 7}}}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := checkWatched(tt.list)
			if tt.err != "" {
				require.ErrorContains(t, err, tt.err)
				return
			}
			require.NoError(t, err)
		})
	}
}

func TestEarlierServersHavePriority(t *testing.T) {
	var list []Watched
	for i := range maxServers {
		list = append(list, Watched{ID: strconv.Itoa(i), Protocol: ProtocolRedis, PIDs: []int{i, 10_000 + i/2}})
	}

	together, refused := Together(list)
	require.NoError(t, checkWatched(together))
	require.Equal(t, []int{maxServers / 2, maxServers / 2}, []int{len(together), len(refused)})
	require.Equal(t, list[2], together[1])
	require.ErrorContains(t, refused[0], `"0" and "1" have the same process 10000`)
	more := Watched{ID: "more", Protocol: ProtocolRedis, PIDs: []int{1}}
	_, refused = Together(append(together, more))
	require.ErrorContains(t, errors.Join(refused...), "at most 512")
}

func TestPlan(t *testing.T) {
	s := &registry{servers: map[string]*watchedServer{}}
	set := func(w ...Watched) map[string]bool {
		next, fresh := s.plan(w)
		s.servers = next
		return fresh
	}
	a := Watched{ID: "a", Protocol: ProtocolPostgres, CgroupID: 1, PIDs: []int{1, 2}, Ports: []uint16{5432}}
	b := Watched{ID: "b", Protocol: ProtocolMySQL, CgroupID: 2, Ports: []uint16{3306}}

	require.Equal(t, map[string]bool{"a": true, "b": true}, set(a, b))
	slotA := s.servers["a"].slot
	slotB := s.servers["b"].slot
	require.NotEqual(t, slotA, slotB)

	t.Run("a server that stays keeps its slot", func(t *testing.T) {
		a.PIDs = []int{1, 2, 3}
		a.Ports = []uint16{5432, 5432}
		require.Equal(t, map[string]bool{"a": false, "b": false}, set(a, b))
		require.Equal(t, slotA, s.servers["a"].slot)
		require.Equal(t, []int{1, 2, 3}, s.servers["a"].PIDs)
	})
	t.Run("new ports make its sockets worth a look", func(t *testing.T) {
		a.Ports = []uint16{5433}
		require.True(t, set(a, b)["a"])
		require.Equal(t, slotA, s.servers["a"].slot)
	})
	t.Run("the list may be changed afterwards", func(t *testing.T) {
		a.Ports[0] = 1
		require.Equal(t, []uint16{5433}, s.servers["a"].Ports)
	})
	t.Run("a slot is never given again", func(t *testing.T) {
		set(a)
		require.NotContains(t, s.servers, "b")
		require.True(t, set(a, b)["b"])
		require.Greater(t, s.servers["b"].slot, slotB)
	})
	t.Run("another protocol is another server", func(t *testing.T) {
		old := s.servers["b"].slot
		b.Protocol = ProtocolRedis
		require.True(t, set(a, b)["b"])
		require.Greater(t, s.servers["b"].slot, old)
	})
}

func TestOneServerCannotTakeOthersPorts(t *testing.T) {
	spec, err := loadQueryCore()
	require.NoError(t, err)
	require.EqualValues(t, maxPorts, spec.Maps["ports"].MaxEntries)
	all := []Watched{{ID: "greedy", Protocol: ProtocolRedis, Ports: make([]uint16, serverPorts+1)}}
	for i := range maxPorts/serverPorts + 1 {
		all = append(all, Watched{ID: fmt.Sprint(i), Protocol: ProtocolRedis, Ports: make([]uint16, serverPorts)})
	}
	together, refused := Together(all)
	require.Equal(t, all[1:len(all)-1], together)
	require.Len(t, refused, 2)
	require.ErrorContains(t, refused[0], "listens on 65 ports")
}

func TestALogoutThatFindsNoRoomIsALoss(t *testing.T) {
	s := newStatements(ModeTracepoint, CapacityFor(0))
	s.ids = map[uint32]string{1: "a"}
	s.servers = map[string]*watchedServer{"a": {Watched: Watched{Audit: AuditSession}, serverCounters: newServerCounters()}}
	for key := range uint64(maxLogouts + 3) {
		s.logout(key, &queryCoreConnection{Slot: 1})
	}
	require.Equal(t, map[string]uint64{"sessions": 3, "audit": 3}, s.servers["a"].lost)
}
