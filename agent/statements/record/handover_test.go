package record

import (
	"encoding/json"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

const orders = "db/pg-0/postgres"

// sockets are those from which login and slow come, and another one.
func sockets() map[netip.AddrPort]uint64 {
	return map[netip.AddrPort]uint64{netip.MustParseAddrPort("10.0.0.1:4711"): 70, netip.MustParseAddrPort("10.0.0.2:1"): 90}
}

// keeping is what a recorder leaves the next one, as that reads it.
func keeping(t *testing.T) []Kept {
	t.Helper()
	r := New("node-a", nil, WithClock(at))
	r.Watch(map[string]Origin{orders: {}, "other": {}})
	r.Session(login(7))
	r.Session(&Session{ID: orders, Kind: KindLogin, Connection: 8, User: "root"})
	for number, user := range map[uint64]string{9: "one", 10: "two"} {
		r.Session(&Session{ID: orders, Kind: KindLogin, Connection: number, User: user, Client: netip.MustParseAddrPort("10.0.0.2:1")})
	}

	r.Session(&Session{ID: orders, Kind: KindLogin, Connection: 11, User: "gone", Client: netip.MustParseAddrPort("10.0.0.3:1")})
	require.Empty(t, r.Keep("other", sockets()))
	written, err := json.Marshal(r.Keep(orders, sockets()))
	require.NoError(t, err)
	var kept []Kept
	require.NoError(t, json.Unmarshal(written, &kept))
	return kept
}

// resumed is a recorder that goes on with what was kept, and who it says sent a statement.
func resumed(t *testing.T, now map[netip.AddrPort]uint64) (r *Recorder, told *Subscription, user func(*Statement) string) {
	t.Helper()
	r = New("node-a", nil, WithClock(at))
	r.Watch(map[string]Origin{orders: {Sessions: true}})
	r.Resume(orders, keeping(t), now)
	told, cancel := r.Subscribe("", nil)
	t.Cleanup(cancel)
	return r, told, func(s *Statement) string {
		r.Statement(s)
		return (<-told.C).User
	}
}

func TestHandoverKeepsConnectionUsers(t *testing.T) {
	client := netip.MustParseAddrPort("10.0.0.1:4711")
	kept := keeping(t)
	require.Equal(t, []Kept{{Socket: 70, Client: client, User: "app", Database: "shop"}}, kept,
		"nothing tells apart those of a local socket, nor two at one address, and one is closed")
	r, told, user := resumed(t, sockets())
	require.Equal(t, 1, r.Stats().Sessions)
	require.Equal(t, "app", user(slow(4)), "its number is another one now")
	require.Equal(t, kept, r.Keep(orders, sockets()), "it outlives many agents")
	r.Session(&Session{ID: orders, Kind: KindLogout, Connection: 4, Client: client})
	require.Equal(t, "app", (<-told.C).User)
	require.Empty(t, user(slow(4)))
	require.Zero(t, r.Stats().Sessions)
}

func TestReusedAddressDoesNotInheritAUser(t *testing.T) {
	_, _, user := resumed(t, map[netip.AddrPort]uint64{netip.MustParseAddrPort("10.0.0.1:4711"): 71})
	require.Empty(t, user(slow(7)), "it came while there was no recorder")
	for kind, want := range map[string]string{KindLogin: "eve", KindRefused: ""} {
		r, told, user := resumed(t, sockets())
		s := login(4)
		s.Kind = kind
		s.User = "eve"
		r.Session(s)
		<-told.C
		require.Equal(t, want, user(slow(4)), kind)
	}

	r, _, _ := resumed(t, sockets())
	r.Watch(nil)
	require.Zero(t, r.Stats().Sessions, "its instance is gone")
}

func TestLostSessionEventsClearOldUsers(t *testing.T) {
	r, _, user := resumed(t, sockets())
	require.Equal(t, "app", user(slow(4)))
	r.SessionsLostOf(func(string) bool { return true })
	require.Empty(t, user(slow(4)), "the address may have been somebody else's since")
}
