package canary

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// listenWith serves each connection with a function, and then closes it.
func listenWith(t *testing.T, serve func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestTLSIsUsedWhereTheServerOffersIt(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only for its certificate
	web.Close()
	encrypted := func(conn net.Conn) { _ = tls.Server(conn, web.TLS).Handshake() }
	replying := func(reply string) func(net.Conn) {
		return func(conn net.Conn) {
			_, _ = conn.Read(make([]byte, 4096))
			_, _ = io.WriteString(conn, reply)
		}
	}

	for name, c := range map[string]struct {
		probe tlsProbe
		serve func(net.Conn)
		want  bool
	}{
		"PostgreSQL": {postgresOffersTLS, replying("N"), false},
		"PostgreSQL with TLS": {postgresOffersTLS, func(conn net.Conn) {
			replying("S")(conn)
			encrypted(conn)
		}, true},
		"Redis":            {redisOffersTLS, replying("-NOAUTH\r\n"), false},
		"Redis with TLS":   {redisOffersTLS, encrypted, true},
		"MongoDB":          {mongoOffersTLS, replying(""), false},
		"MongoDB with TLS": {mongoOffersTLS, encrypted, true},
	} {
		address := listenWith(t, c.serve)
		r := &route{engine: engine{offersTLS: c.probe}, login: &login{tls: &tls.Config{InsecureSkipVerify: true}, tlsOptional: true}}
		usesTLS := func(_ context.Context, l *login, _ dialFunc) (bool, error) { return l.tls != nil, nil }

		// The second login has no dialer, because it must not probe again.
		for _, dial := range []dialFunc{dialer(address, ignoreLoginEvents), nil} {
			got, err := withPreferredTLS(t.Context(), r, address, dial, usesTLS)
			require.NoError(t, err, name)
			require.Equal(t, c.want, got, name)
		}
	}
}

// The canary logs in to Redis Cluster once before it can choose its keys.
func TestALaterLoginHasTheChosenHashTag(t *testing.T) {
	plainText := func(context.Context, dialFunc, *tls.Config) (bool, error) { return false, nil }
	r := &route{engine: engine{offersTLS: plainText}, login: &login{tlsOptional: true}}
	hashTag := func(_ context.Context, l *login, _ dialFunc) (string, error) { return l.hashTag, nil }

	for _, want := range []string{"", "{7}"} {
		r.login.hashTag = want

		got, err := withPreferredTLS(t.Context(), r, "10.0.0.1:6379", nil, hashTag)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
