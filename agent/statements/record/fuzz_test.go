package record

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// FuzzRecords checks that whatever clients call themselves and databases answer, a
// record is one line of JSON, and fits the wire of subscribers, which takes nothing
// but UTF-8.
func FuzzRecords(f *testing.F) {
	f.Add("app", "shop", "42P01", uint64(7), uint64(1), int64(1), byte(0))
	f.Add("e\nve\"", "\xff\x00", "", uint64(1<<63), uint64(1<<64-1), int64(-1<<63), byte(255))
	f.Add("\u2028</script>", "\xe4\xb8", "1", uint64(0), uint64(0), int64(1<<62), byte(3))
	f.Fuzz(func(t *testing.T, user, database, code string, connection, amount uint64, ns int64, flags byte) {
		var out bytes.Buffer
		r := New("node-a", &out, WithClock(at))
		r.Watch(map[string]Origin{"a": {Sessions: true}})
		sub, cancel := r.Subscribe("", nil)
		defer cancel()
		var client netip.AddrPort
		if flags&1 != 0 {
			client = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, flags}), uint16(amount))
		}

		when := at().Add(time.Duration(ns))
		r.Session(&Session{
			ID:         "a",
			Kind:       KindLogin,
			Connection: connection,
			Client:     client,
			User:       user,
			Database:   database,
			Code:       code,
			At:         when,
		})
		r.Statement(&Statement{
			ID: "a", Slow: flags&2 != 0, Failed: flags&4 != 0, Audited: true, Privileges: flags&8 != 0, Operation: "select", Code: code,
			Ended: when, Duration: time.Duration(ns), Rows: amount, RequestBytes: amount, Connection: connection, Client: client,
		})
		r.Session(&Session{ID: "a", Kind: KindLogout, Connection: connection, Client: client, At: when})
		drain(t, r)
		require.Zero(t, r.Stats().SinkFailed)
		require.Zero(t, r.Stats().Sessions)
		lines := bytes.Split(bytes.TrimSuffix(out.Bytes(), []byte("\n")), []byte("\n"))
		require.Len(t, lines, 3)
		for _, line := range lines {
			d := <-sub.C
			require.True(t, utf8.ValidString(d.User+d.Database), "%q %q", d.User, d.Database)
			require.LessOrEqual(t, max(len(d.User), len(d.Database)), maxName)
			var written Record
			require.NoError(t, json.Unmarshal(line, &written), "%q", line)
			require.Equal(t, d.User, written.User)
			require.Equal(t, d.Database, written.Database)
			require.Equal(t, sanitizeName(user), d.User, "the connection's, in each record")
		}
	})
}
