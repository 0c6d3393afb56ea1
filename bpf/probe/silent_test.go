package probe

import (
	"fmt"
	"net/netip"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSilentSocketsAreListedInTurnsAndForgottenWhenClosed(t *testing.T) {
	s := newStatements(ModeTracepoint, Capacity{})
	s.proc.Root = t.TempDir()
	for pid := 1; pid <= 3; pid++ {
		fakeProcess(t, s.proc.Root, pid, map[int]string{3: "socket:[101]", 4: "socket:[102]", 5: "socket:[202]"})
		server := &watchedServer{Watched: Watched{ID: fmt.Sprint(pid), PIDs: []int{pid}, Ports: []uint16{5432}}, slot: uint32(pid)}
		s.servers[server.ID] = server
		s.ids[server.slot] = server.ID
	}
	counts := func() map[string]int {
		_, err := s.refreshSilent(2)
		require.NoError(t, err)
		all, err := s.sample(noneRunning, func(func(uint64, *queryCoreConnection)) error { return nil }, nil)
		require.NoError(t, err)
		require.Empty(t, all.Activity)
		return all.Silent
	}
	require.Empty(t, counts())
	require.Len(t, counts(), 2, "the third server is unknown, not zero")
	require.Equal(t, map[string]int{"1": 2, "2": 2, "3": 2}, counts())
	client := netip.MustParseAddrPort("127.0.0.1:50000")
	require.Equal(t, []Activity{{PID: 1, Silent: true}, {PID: 1, Silent: true, Client: client}}, s.Silent("1"))

	require.NoError(t, os.Remove(s.proc.Path(1, "fd", "4")))
	s.silent[1] = silentSockets{s.silent[1].byName, -silentCheck}
	require.Equal(t, 1, counts()["1"])
}
