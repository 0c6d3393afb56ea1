//go:build kernel

package probe

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// The types of records, the version of TLCP, and what GCM adds to a record in it.
const (
	recordChangeCipher = 20
	recordHandshake    = 22
	recordData         = 23
	versionTLCP        = 0x101
	gcmNonce           = 8
	gcmTag             = 16
)

// sealer makes records with random bodies, as good as any ciphertext.
type sealer struct {
	*rand.Rand
	version uint16
}

func (s sealer) record(kind byte, size int) []byte {
	record := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16([]byte{kind}, s.version), uint16(size))
	record = append(record, make([]byte, size)...)
	fillRandom(s.Rand, record[tlsHeaderSize:])
	return record
}

// serverHello selects TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, after an empty session ID.
func (s sealer) serverHello() []byte {
	const (
		kind      = 2
		sessionID = 4 + 2 + 32
	)
	record := s.record(recordHandshake, 900)
	record[tlsHeaderSize] = kind
	copy(record[tlsHeaderSize+sessionID:], "\x00\xc0\x2f")
	return record
}

// receivers returns the ways in which TLS libraries receive a record.
func receivers() map[string]func([]byte) []wire.Step {
	return map[string]func([]byte) []wire.Step{
		"the body in another buffer, as wolfSSL": func(r []byte) []wire.Step {
			return []wire.Step{wire.Client(r[:tlsHeaderSize]), wire.Client(r[tlsHeaderSize:])}
		},
		"decrypted elsewhere": func(r []byte) []wire.Step { return []wire.Step{wire.Client(r[:tlsHeaderSize], r[tlsHeaderSize:])} },
		"read ahead":          func(r []byte) []wire.Step { return []wire.Step{wire.Client(r)} },
		"the version first, as Tongsuo": func(r []byte) []wire.Step {
			if r[0] == recordHandshake {
				return []wire.Step{wire.Client(r[:3]), wire.Client(r[3:])}
			}
			return []wire.Step{wire.Client(r)}
		},
	}
}

// beforeTLS returns what precedes the handshake in a protocol.
func beforeTLS(protocol Protocol) []wire.Step {
	switch protocol {
	case ProtocolPostgres:
		return []wire.Step{wire.Client(wire.PG(0, "\x04\xd2\x16\x2f")), wire.Server([]byte("S"))}
	case ProtocolMySQL:
		return []wire.Step{{Pieces: wire.Pieces(wire.Packet(1, "\x05\x8a"+strings.Repeat("\x00", 30)))}}
	}
	return nil
}

// Trying to read never shows less than not trying, whatever the library and the version, and no parser sees ciphertext.
func TestUnreadableTLSIsTimed(t *testing.T) {
	const requests = 12
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		random := rand.New(rand.NewPCG(1, 2))
		listen(t, timer)
		for _, p := range conversations() {
			for name, receive := range receivers() {
				for _, version := range []uint16{0x301, 0x303, versionTLCP} {
					s := sealer{random, version}
					steps := slices.Concat(beforeTLS(p.protocol),
						receive(s.record(recordHandshake, 200)), []wire.Step{wire.Server(s.serverHello())},
						receive(s.record(recordChangeCipher, 1)), []wire.Step{wire.Server(s.record(recordChangeCipher, 1))})
					handshake := len(steps)
					shortest := 19
					least := requests // as long as an alert of TLS 1.3
					if p.protocol == ProtocolMongo {
						shortest = 60
						least = requests - 1 // a first reply that is not found passes for session tickets
					}

					for i := range requests + 1 { // the first is the login
						steps = append(append(steps, receive(s.record(recordData, 40+i))...), wire.Server(s.record(recordData, shortest+i)))
					}

					for _, from := range []int{0, handshake, handshake + 1} {
						for _, l.readsTLS = range []bool{false, true} {
							got := l.accountOf(t, p.protocol, wire.Scenario{Steps: steps}, from)
							what := fmt.Sprintf("%s, %s, version %x, from step %d, reading %v: %+v", p.name, name, version, from,
								l.readsTLS, got)
							assert.GreaterOrEqual(t, got.encrypted, least, what)
							assert.LessOrEqual(t, got.encrypted, requests+1, what)
							assert.EqualValues(t, got.named["auth"], got.counted()-got.encrypted, what)
							assert.Zero(t, got.lost, what)
						}
					}
				}
			}
		}
	})
}

// After a client has asked for encryption and the server has agreed, the format does not matter.
func TestEncryptionOfAnUnknownFormatIsTimed(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		random := rand.New(rand.NewPCG(1, 2))
		gss := []wire.Step{wire.Client(wire.PG(0, "\x04\xd2\x16\x30")), wire.Server([]byte("G"))}
		mysql := append(beforeTLS(ProtocolMySQL), wire.Client([]byte("a hello")), wire.Server([]byte("another hello")))
		for protocol, opening := range map[Protocol][]wire.Step{ProtocolPostgres: gss, ProtocolMySQL: mysql} {
			exchange := []wire.Step{wire.Client(make([]byte, 60)), wire.Server(make([]byte, 90))}
			steps := withNoise(random, slices.Concat(opening, slices.Repeat(exchange, 5)), len(opening))
			require.Equal(t, account{named: counts{"auth": 1}, encrypted: 5}, l.accountOf(t, protocol, wire.Scenario{Steps: steps}, 0))
		}
	})
}

// sendDescribed sends a record with the description of its plaintext on the stack, as OpenSSL 3.2 and Tongsuo 8.5 do.
//
//go:noinline
func sendDescribed(fd uintptr, record, text []byte) syscall.Errno {
	description := [...]uint64{recordData | versionTLCP<<32, uint64(uintptr(unsafe.Pointer(&text[0]))), uint64(len(text))}
	_, _, errno := syscall.RawSyscall6(syscall.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&record[0])), uintptr(len(record)), 0, 0, 0)
	runtime.KeepAlive(&description)
	runtime.KeepAlive(text)
	return errno
}

// tlcpServer handles its buffers as a library for TLCP does. No distribution has one.
type tlcpServer struct {
	sealer
	*wire.Conn
	t      *testing.T
	buffer []byte
}

func (l *hostileLab) openTLCP(t *testing.T) tlcpServer {
	return tlcpServer{sealer{rand.New(rand.NewPCG(1, 2)), versionTLCP}, l.open(t), t, make([]byte, 1<<20)}
}

// receive receives a record's header and its body, and decrypts that in place.
func (s tlcpServer) receive(request []byte) {
	record := s.record(recordData, gcmNonce+len(request)+gcmTag)
	_, err := s.Client.Write(record)
	require.NoError(s.t, err)
	require.NoError(s.t, s.Receive(s.buffer[:tlsHeaderSize]))
	require.NoError(s.t, s.Receive(s.buffer[tlsHeaderSize:len(record)]))
	copy(s.buffer[tlsHeaderSize+gcmNonce:], request)
}

func (s tlcpServer) ask(request, reply []byte) {
	s.receive(request)
	record := s.record(recordData, gcmNonce+len(reply)+gcmTag)
	raw, err := s.Server.SyscallConn()
	require.NoError(s.t, err)
	require.NoError(s.t, raw.Control(func(fd uintptr) { require.Zero(s.t, sendDescribed(fd, record, reply)) }))
	_, err = io.ReadFull(s.Client, record)
	require.NoError(s.t, err)
}

func TestTLCPIsReadInPlace(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		listen(t, timer)
		l.readsTLS = true
		id := l.watch(t, ProtocolRedis)
		s := l.openTLCP(t)
		for range 3 {
			s.ask(wire.RESP("SET", "k", "v"), []byte("+OK\r\n"))
			s.ask(wire.RESP("LPUSH", "k", "v"), []byte("-WRONGTYPE Operation\r\n"))
		}

		requireCounts(t, timer, id, counts{"write": 3, "write!": 3})
		requireErrors(t, timer, id, map[string]uint64{"WRONGTYPE": 3})
		require.NoError(t, s.Close())
	})
}

// MySQL does not even try to send after KILL, so only the close can have the record parsed.
func TestARecordIsParsedWhenTheServerCloses(t *testing.T) {
	const update = "UPDATE t SET a = 1"
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		w := l.watched(ProtocolMySQL)
		w.TLSText = true
		w.Audit = AuditWrite
		require.NoError(t, timer.Set([]Watched{w}))
		s := l.openTLCP(t)
		s.ask(wire.Packet(0, "\x0e"), wire.Packet(1, mysqlOK))
		s.receive(wire.Packet(0, "\x03"+update))
		require.NoError(t, s.Server.Close())
		require.Eventually(t, func() bool {
			require.NoError(t, timer.Set([]Watched{w}))
			return heard.audited(w.ID, []string{update})[update]
		}, tlsPatience, tlsPoll)
		require.True(t, heard.of(w.ID)[0].Aborted)
		require.NoError(t, s.Client.Close())
	})
}
