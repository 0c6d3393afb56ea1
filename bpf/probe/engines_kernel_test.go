//go:build kernel && engines

package probe

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// The tests of this file need what cmd/test/setup.sh engines makes, on the machine
// itself.

func TestStatementsOfMySQL(t *testing.T) {
	for _, mode := range testModes(t) {
		timer := openTimer(t, mode)
		for _, release := range []string{"8.0", "8.4", "9"} {
			start := func(ctx context.Context, o dbserver.Options) (*dbserver.Server, error) {
				return dbserver.StartMySQL(ctx, release, o)
			}
			e := engineTest{release, "", ProtocolMySQL, start, "DO 1", "call"}
			t.Run(string(mode)+", "+release, func(t *testing.T) { e.run(t, timer) })
		}
	}
}

func TestStatementsOfMongoDB(t *testing.T) {
	for _, mode := range testModes(t) {
		timer := openTimer(t, mode)
		for _, release := range []string{"7.0", "8"} {
			t.Run(string(mode)+", "+release, func(t *testing.T) {
				o := options(t, "")
				s, err := dbserver.StartMongoDB(t.Context(), release, o)
				require.NoError(t, err)
				defer func() { require.NoError(t, s.Stop()) }()
				w := watchServer(t, timer, o, ProtocolMongo)
				talkMongo(t, timer, w, o)
				require.NoError(t, dbserver.MakeMongoUser(s, "eve", "secret", "readWrite"))
				heard := listen(t, timer)
				loginMongo(t, o, "eve", "secret")
				require.Eventually(t, func() bool { return heard.login(w.ID).User == "eve" }, 45*time.Second, 20*time.Millisecond)
			})
		}
	}
}

// loginMongo logs in by SCRAM-SHA-256 (RFC 5802 and 7677).
func loginMongo(t *testing.T, o dbserver.Options, user, password string) {
	t.Helper()
	conn, err := net.Dial("tcp4", net.JoinHostPort(o.Address, strconv.Itoa(o.Port)))
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	ask := func(command, payload string, more ...wire.E) string {
		_, err := conn.Write(wire.Msg(0, append(wire.D{
			{Name: command, Value: int32(1)}, {Name: "payload", Value: []byte(payload)}, {Name: "$db", Value: "admin"},
		}, more...)))
		require.NoError(t, err)
		var size [4]byte
		_, err = io.ReadFull(conn, size[:])
		require.NoError(t, err)
		answer := make([]byte, binary.LittleEndian.Uint32(size[:])-4)
		_, err = io.ReadFull(conn, answer)
		require.NoError(t, err)
		_, value, found := bytes.Cut(answer, []byte("payload\x00"))
		require.True(t, found, "%q", answer)
		return string(value[5 : 5+binary.LittleEndian.Uint32(value)])
	}
	sum := func(key []byte, text string) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	bare := "n=" + user + ",r=once"
	challenge := ask("saslStart", "n,,"+bare, wire.E{Name: "mechanism", Value: "SCRAM-SHA-256"},
		wire.E{Name: "options", Value: wire.D{{Name: "skipEmptyExchange", Value: true}}})
	var nonce, salt string
	var rounds int
	_, err = fmt.Sscanf(strings.ReplaceAll(challenge, ",", " "), "r=%s s=%s i=%d", &nonce, &salt, &rounds)
	require.NoError(t, err, challenge)
	salted, err := base64.StdEncoding.DecodeString(salt)
	require.NoError(t, err)
	key, err := pbkdf2.Key(sha256.New, password, salted, rounds, sha256.Size)
	require.NoError(t, err)
	client := sum(key, "Client Key")
	last := "c=biws,r=" + nonce
	stored := sha256.Sum256(client)
	proof := make([]byte, sha256.Size)
	subtle.XORBytes(proof, client, sum(stored[:], bare+","+challenge+","+last))
	require.Contains(t,
		ask("saslContinue", last+",p="+base64.StdEncoding.EncodeToString(proof), wire.E{Name: "conversationId", Value: int32(1)}), "v=")
}
