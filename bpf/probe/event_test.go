package probe

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// told keeps what a dispatcher hands on.
type told struct {
	texts    []Text
	records  []Record
	sessions []Session
}

func (h *told) Text(x *Text) {
	kept := *x
	kept.Text = append([]byte(nil), x.Text...)
	h.texts = append(h.texts, kept)
}
func (h *told) Record(r *Record)   { h.records = append(h.records, *r) }
func (h *told) Session(s *Session) { h.sessions = append(h.sessions, *s) }

// slotA is that of the only server.
const slotA = 7

func newDispatcher() (*dispatcher, *told) {
	h := &told{}
	return &dispatcher{
		reader: &eventReader{registry: &registry{ids: map[uint32]string{slotA: "a"}}, logouts: make(chan Session, 1)},
		h:      h,
	}, h
}

// raw is the memory of an event.
func raw[T any](event T) []byte {
	return append([]byte(nil), unsafe.Slice((*byte)(unsafe.Pointer(&event)), unsafe.Sizeof(event))...)
}

// sessionOf is an event of a connection from a port of 10.0.0.1.
func sessionOf(connection uint64, kind uint8, port uint16, at time.Duration, names string) []byte {
	e := queryCoreSessionEvent{Head: queryCoreEventHead{
		Connection: connection, At: uint64(at), Slot: slotA, Kind: eventSession, Detail: kind,
		Address: [16]uint8{10, 0, 0, 1}, Port: port, Family: 2, Protocol: uint8(ProtocolPostgres),
	}, Code: uint64(len(names))}
	copy(e.Names[:], names)
	return raw(e)
}

func TestALoginHasTheNamesThatItCameWith(t *testing.T) {
	const names = "user\x00eve\x00database\x00shop\x00\x00"
	for name, tt := range map[string]struct {
		port uint16
		at   time.Duration
		want string
	}{
		"the same client":           {1, time.Minute, "eve shop"},
		"another client since":      {2, time.Minute, " "},
		"a login that takes longer": {1, 2 * longestLogin, " "},
	} {
		t.Run(name, func(t *testing.T) {
			d, h := newDispatcher()
			d.dispatch(sessionOf(1, sessionHello, 1, 0, names))
			for at := longestLogin; at <= tt.at; at += longestLogin {
				d.dispatch(sessionOf(2, sessionHello, 9, at, names))
			}
			for range 2 {
				d.dispatch(sessionOf(1, sessionLogin, tt.port, tt.at, ""))
			}
			require.Len(t, h.sessions, 2)
			require.Equal(t, tt.want, h.sessions[0].User+" "+h.sessions[0].Database)
			require.Empty(t, h.sessions[1].User, "names are for one login")
		})
	}
}

func TestTheDatabaseOfALoginIsNamedByItsParameters(t *testing.T) {
	options := "options\x00" + strings.Repeat("o", 600) + "\x00"
	for parameters, want := range map[string]string{
		"user\x00eve\x00\x00":                                          "eve eve",
		"user\x00eve\x00options\x00-c a=b\x00\x00":                     "eve eve",
		"user\x00eve\x00database\x00shop\x00x\x00y\x00\x00":            "eve shop",
		"user\x00eve\x00" + options + "database\x00shop\x00\x00":       "eve ",
		"user\x00eve\x00database\x00shop\x00" + options + "\x00":       "eve shop",
		options + "user\x00eve\x00\x00":                                " ",
		"user\x00eve\x00database\x00" + strings.Repeat("d", 600) + "x": "eve ",
	} {
		var raw [len(queryCoreSessionEvent{}.Names)]byte
		got := names(ProtocolPostgres, raw[:], uint64(copy(raw[:], parameters)))
		require.Equal(t, want, got[0]+" "+got[1], parameters)
	}
}

func TestAPasswordAloneIsThatOfRedisDefaultUser(t *testing.T) {
	for named, want := range map[string]string{"": "default", "eve": "eve"} {
		require.Equal(t, [2]string{want}, names(ProtocolRedis, []byte(named+" secret"), uint64(len(named))))
	}
}

func TestSpecialCharactersInMongoDBNames(t *testing.T) {
	for named, want := range map[string]string{"eve": "eve", "a=2Cb=3D2C": "a,b=2C", "": ""} {
		require.Equal(t, [2]string{want}, names(ProtocolMongo, []byte(named+",r=x"), uint64(len(named))))
	}
}

// Of two logins in one pipeline neither is known to be the last that was accepted.
func TestALoginAmongOthersHasNoName(t *testing.T) {
	d, h := newDispatcher()
	d.dispatch(sessionOf(1, sessionHello, 1, 0, "user\x00eve\x00\x00"))
	d.dispatch(sessionOf(1, sessionUnclear, 1, 0, ""))
	d.dispatch(sessionOf(1, sessionLogin, 1, 0, ""))
	require.Len(t, h.sessions, 2)
	for _, s := range h.sessions {
		require.Equal(t, SessionLogin, s.Event)
		require.Empty(t, s.User)
	}
}

func TestUnfinishedLoginsDoNotBlockOthers(t *testing.T) {
	d, h := newDispatcher()
	const lost = 3 * maxHellos
	for i := range lost {
		d.dispatch(sessionOf(uint64(i), sessionHello, 1, time.Second, fmt.Sprintf("user\x00u%d\x00\x00", i)))
	}

	require.LessOrEqual(t, len(d.hellos.young)+len(d.hellos.old), 2*maxHellos)
	d.dispatch(sessionOf(lost-1, sessionLogin, 1, time.Second, ""))
	d.dispatch(sessionOf(lost-maxHellos, sessionLogin, 1, time.Second, ""))
	d.dispatch(sessionOf(0, sessionLogin, 1, time.Second, ""))
	require.Equal(t, fmt.Sprintf("u%d", lost-1), h.sessions[0].User)
	require.Equal(t, fmt.Sprintf("u%d", lost-maxHellos), h.sessions[1].User)
	require.Empty(t, h.sessions[2].User)
}

func TestATextThatWasOverwrittenIsNotTold(t *testing.T) {
	text := []byte("SELECT 1")
	e := queryCoreTextEvent{
		Head: queryCoreEventHead{Slot: slotA, Kind: eventText, Protocol: uint8(ProtocolMySQL)},
		Hash: textHash(ProtocolMySQL, 0, text, 8, shaped), Length: 8, Size: 8,
	}
	copy(e.Text[:], text)
	whole := raw(e)
	front := int(unsafe.Offsetof(e.Text))
	d, h := newDispatcher()
	d.dispatch(whole[:front+len(text)])
	require.Len(t, h.texts, 1)
	require.Equal(t, "SELECT 1", string(h.texts[0].Text))
	d.dispatch(whole[:front+len(text)-1])
	e.Text[0] = 'D'
	d.dispatch(raw(e))
	e.Size = uint32(len(e.Text))
	d.dispatch(raw(e))
	require.Len(t, h.texts, 1, "cut, overwritten, and longer than can be")
}

// FuzzEvents checks, for any bytes in the place of an event, that what is handed on
// is within its bounds.
func FuzzEvents(f *testing.F) {
	text := []byte("SELECT 'x'")
	e := queryCoreTextEvent{
		Head:   queryCoreEventHead{Slot: slotA, Kind: eventText},
		Hash:   textHash(0, 0, text, 10, shaped),
		Length: 10,
		Size:   10,
	}
	copy(e.Text[:], text)
	f.Add(raw(e), []byte{})
	f.Add(raw(queryCoreRecordEvent{Head: queryCoreEventHead{Slot: slotA, Kind: eventRecord, Detail: 15, Operation: 200}, Code: 1<<64 - 1}),
		[]byte{1})
	f.Add(sessionOf(1, sessionHello, 1, 0, "user\x00u\x00database\x00d\x00\x00"), sessionOf(1, sessionLogin, 1, 1, ""))
	f.Add(sessionOf(1, sessionHello, 1, 0, strings.Repeat("user", 32)), sessionOf(1, sessionLogout, 1, 1, ""))
	f.Add(sessionOf(1, sessionProxy, 1, 0, "PROXY TCP4 10.0.0.5 10.0.0.2 7 3306\r"), sessionOf(1, sessionLogin, 1, 1, ""))
	f.Add(sessionOf(1, sessionDatabase, 1, 0, "shop"), sessionOf(1, sessionRequest, 1, 1, "\x04"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		d, h := newDispatcher()
		mysqlOptions(first, uint16(len(second)))
		proxySource(first)
		for _, event := range [][]byte{first, second} {
			seen := len(h.texts)
			d.dispatch(event)
			for _, x := range h.texts[seen:] {
				require.Equal(t, "a", x.ID)
				if event[unsafe.Offsetof(e.Head.Kind)] == eventBatch {
					require.Empty(t, x.Text, "a batch has members instead of a text")
					continue
				}
				require.LessOrEqual(t, len(x.Text), len(e.Text)-8)
				operation := event[unsafe.Offsetof(e.Head.Operation)]
				require.Equal(t, x.Hash, textHash(x.Protocol, operation, x.Text, x.Length, shaped))
			}
		}

		for _, r := range h.records {
			require.Equal(t, "a", r.ID)
			require.Contains(t, operationNames(), r.Operation)
			require.LessOrEqual(t, len(r.Code), 20)
			require.Equal(t, r.Client.IsValid(), r.Client != netip.AddrPort{})
		}

		for _, s := range h.sessions {
			require.Equal(t, "a", s.ID)
			require.NotZero(t, s.Event)
			require.LessOrEqual(t, len(s.User)+len(s.Database), 2*len(queryCoreSessionEvent{}.Names))
			require.NotContains(t, s.User+s.Database, "\x00")
		}
		require.LessOrEqual(t, len(h.texts)+len(h.records)+len(h.sessions), 2)
	})
}
