package record

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestARefusedLoginCountsTheHoldersOfConnections(t *testing.T) {
	r := New("node", nil)
	r.Watch(map[string]Origin{"a": {}, "b": {}})
	for i, id := range []string{"a", "a", "a", "b"} {
		r.Session(&Session{ID: id, Kind: KindLogin, Connection: uint64(i), User: "leaky"})
	}

	r.Session(&Session{ID: "a", Kind: KindLogout})
	require.Equal(t, []state.Sender{{Of: state.SentLogin, User: "leaky", Count: 3}}, r.TakeLogins("a"))
	r.Session(&Session{ID: "a", Kind: KindRefused, User: "teller"})
	require.Equal(t, []state.Sender{
		{Of: state.SentRefusedLogin, User: "teller", Count: 1}, {Of: state.SentConnection, User: "leaky", Count: 2},
	}, r.TakeLogins("a"))
	require.Empty(t, r.TakeLogins("a"))
}
