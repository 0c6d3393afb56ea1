package session

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func newTracker() *Tracker {
	records := record.New("n1", nil)
	records.Watch(map[string]record.Origin{"a": {}})
	return NewTracker(digest.New(nil), records)
}

func (t *Tracker) send(connection uint64, text string) {
	t.Text(&probe.Text{ID: "a", Protocol: probe.ProtocolPostgres, Connection: connection, Hash: 1, Text: []byte(text)})
}

func TestAnUncertainRoleIsUnknown(t *testing.T) {
	for name, tt := range map[string]struct {
		texts  []string
		result probe.SessionRequest
	}{
		"an unread request":     {nil, probe.SessionRequest{Unread: true}},
		"a lost text":           {nil, probe.SessionRequest{Hash: 1}},
		"a function":            {[]string{"select set_config($1, $2, true)"}, probe.SessionRequest{}},
		"a batch":               {[]string{"set role a"}, probe.SessionRequest{Batch: true}},
		"two texts of one hash": {[]string{"set role 'a'", "set role 'b'"}, probe.SessionRequest{Hash: 1}},
		"a partial failure":     {[]string{"set role a; commit; select 1"}, probe.SessionRequest{Hash: 1, Several: true, Failed: true}},
	} {
		tracker := newTracker()
		r := tt.result
		for _, text := range tt.texts {
			tracker.send(1, text)
		}
		r.ID = "a"
		r.Protocol = probe.ProtocolPostgres
		r.Connection = 1
		r.Idle = true
		tracker.Finish(&r)
		require.Equal(t, record.UnknownRole, tracker.records.Settings("a", 1, netip.AddrPort{}).Role, name)
	}
}

func TestSessionsWithoutALogoutAreBounded(t *testing.T) {
	tracker := newTracker()
	for connection := range uint64(100) {
		tracker.account(tracker.session(key{"ledger", connection}, netip.AddrPort{}))
	}
	for connection := range uint64(maxSize / sessionSize * 5 / 4) {
		tracker.send(connection, "set role a")
	}
	require.Less(t, len(tracker.sessions), maxSize/sessionSize)
	require.Equal(t, 100*sessionSize, tracker.sizes["ledger"], "a smaller instance keeps its sessions")
}

func TestGBKThatIsAlsoValidUTF8(t *testing.T) {
	require.Equal(t, "select 状态", string(decode("gbk", []byte("select \xd7\xb4\xcc\xac"), false)))
	require.Nil(t, decode("gbk", []byte("select 状态"), false))
}

// A session that claims GBK may send GBK or UTF-8, and its text may be cut anywhere.
func FuzzDecodingRevealsNoLiteral(f *testing.F) {
	for _, value := range []string{"錦", "密'", "中\\", "𠀀`"} {
		f.Add(value, uint8(30))
	}

	f.Fuzz(func(t *testing.T, value string, cut uint8) {
		value = strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(strings.ToValidUTF8(value, ""))
		text := []byte("select `客户`, '" + value + " secret', '" + value + "', ' secret 密'")
		encoded, err := simplifiedchinese.GB18030.NewEncoder().Bytes(text)
		require.NoError(t, err)
		for _, sent := range [][]byte{text, encoded} {
			whole := decode("GBK", sent, false)
			head := decode("GBK", sent[:int(cut)%len(sent)], true)
			require.NotContains(t, string(sqltext.AppendNormalized(nil, sqltext.MySQL|sqltext.Complete, whole, 1024)), "secret")
			require.NotContains(t, string(sqltext.AppendNormalized(nil, sqltext.MySQL, head, 1024)), "secret")
		}
	})
}
