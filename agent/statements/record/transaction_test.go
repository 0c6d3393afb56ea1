package record

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestApplicationAt(t *testing.T) {
	client := netip.MustParseAddrPort("10.0.0.1:7")
	source := netip.MustParseAddrPort("10.9.0.1:8")
	r := New("node", nil)
	r.Watch(map[string]Origin{"a": {}, "b": {}})
	login := Session{ID: "a", Kind: KindLogin, Connection: 1, Client: client, Source: source, User: "backup", Application: "mysqldump"}
	r.Session(&login)
	require.Equal(t, "mysqldump", r.ApplicationAt("a", "backup", client))
	require.Equal(t, "mysqldump", r.ApplicationAt("a", "backup", source), "behind a proxy")
	require.Empty(t, r.ApplicationAt("b", "backup", client), "another instance")
	require.Empty(t, r.ApplicationAt("a", "teller", client), "another user has reused the port")

	login.Connection = 2
	login.Application = "report"
	r.Session(&login)
	require.Empty(t, r.ApplicationAt("a", "backup", client), "the address is ambiguous")
	r.Session(&Session{ID: "a", Kind: KindLogout, Connection: 1, Client: client})
	require.Equal(t, "report", r.ApplicationAt("a", "backup", client))
}
