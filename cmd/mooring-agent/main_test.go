package main

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/exporter"
)

func TestProcRootIsFoundBeforeTheFlagsAreRead(t *testing.T) {
	for line, want := range map[string]string{
		"":                                        "/proc",
		"--kubernetes --log-json":                 "/proc",
		"--proc-root=/host/proc --kubernetes":     "/host/proc",
		"--kubernetes --proc-root /host/proc":     "/host/proc",
		"--proc-root /a --proc-root=/b":           "/b",
		"--proc-root":                             "/proc",
		"keeper /var/lib/mooring/keepers/f1":      "/proc",
		"uninstall --proc-root=/host/proc --stay": "/host/proc",
	} {
		require.Equal(t, want, procRoot(strings.Fields(line)), line)
	}
}

// empty is an agent on a node without databases.
type empty struct{}

func (empty) Snapshot() *state.Snapshot { return &state.Snapshot{Time: time.Now()} }

func TestProbesAreAnsweredWhileThePortIsFlooded(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- serveHTTP(ctx, l, exporter.New(empty{}, []time.Duration{time.Second}), nil) }()
	var flood []net.Conn
	for range 2 * maxClients {
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp4", l.Addr().String())
		require.NoError(t, err)
		defer c.Close()
		flood = append(flood, c)
	}

	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+l.Addr().String()+"/healthz", nil)
	require.NoError(t, err)
	answer, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	require.Equal(t, http.StatusOK, answer.StatusCode)
	require.NoError(t, flood[0].SetReadDeadline(time.Now().Add(5*time.Second)))
	_, err = flood[0].Read(make([]byte, 1))
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the agent keeps no more than it has room for")
	cancel()
	require.NoError(t, <-ended)
}

func TestInvalidListenAddressIsAUsageError(t *testing.T) {
	for name, c := range map[string]struct {
		args []string
		says string
	}{
		"no port":           {[]string{"--listen", "9751"}, `--listen "9751" is not host:port or :port`},
		"a relative folder": {[]string{"--listen", ":9751", "--tls-dir", "tls"}, `--tls-dir "tls" is not an absolute path`},
		"nobody to admit":   {[]string{"--listen", ":9751", "--controller-name", ""}, "--controller-name is empty"},
	} {
		t.Run(name, func(t *testing.T) {
			var out, errs bytes.Buffer
			require.Equal(t, 2, run(c.args, &out, &errs))
			require.Contains(t, errs.String(), c.says)
		})
	}
}
