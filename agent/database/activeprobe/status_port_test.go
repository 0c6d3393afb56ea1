package activeprobe

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// commandLine returns a proc file system in which this process was started with some arguments.
func commandLine(t *testing.T, args string) string {
	root := t.TempDir()
	dir := filepath.Join(root, strconv.Itoa(os.Getpid()))
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(dir+"/cmdline", []byte(strings.ReplaceAll("/tikv-server "+args+" ", " ", "\x00")), 0o644))
	require.NoError(t, os.Symlink("/proc/self", root+"/self"))
	for _, name := range []string{"fd", "net", "ns"} {
		require.NoError(t, os.Symlink("/proc/self/"+name, dir+"/"+name))
	}
	return root
}

func openStatusAt(t *testing.T, l net.Listener) (*Session, error) {
	port := uint16(l.Addr().(*net.TCPAddr).Port)
	return OpenStatus(t.Context(), commandLine(t, "--status-addr="+l.Addr().String()), Target{PID: os.Getpid(), Ports: []uint16{1, port}})
}

func TestTheStatusPortIsOneOfTheServersOwn(t *testing.T) {
	for args, want := range map[string]uint16{
		"--addr 0.0.0.0:20160": 20180,
		"--status-addr 0.0.0.0:20181 --advertise-status-addr a:1": 20181,
		"--status-addr=[::]:20181":                                20181,
		"--status-addr=0.0.0.0:22":                                0,
		"--status-addr=":                                          0,
	} {
		port, err := statusPortOf(commandLine(t, args), Target{PID: os.Getpid(), Ports: []uint16{20160, 20180, 20181}})
		require.Equal(t, want, port, args)
		if want == 0 {
			require.ErrorContains(t, err, "start it with --status-addr", args)
		}
	}
}

func TestStatusPortIgnoresRedirectsAndBoundsReads(t *testing.T) {
	noise := strings.Repeat("other 1\n", 1<<17)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/echo":
			_, _ = io.Copy(w, r.Body)
		case "/moved":
			w.Header().Set("Location", "/echo")
			w.WriteHeader(http.StatusTemporaryRedirect)
		case "/metrics":
			fmt.Fprint(w, noise, noise, "wanted 2\n", noise)
		case "/endless":
			for err := error(nil); err == nil; {
				_, err = io.WriteString(w, noise)
			}
		case "/silent":
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	s, err := openStatusAt(t, server.Listener)
	require.NoError(t, err)
	for _, c := range [][]string{
		{"POST", "/echo", "{}", "200", "{}\n"}, {"POST", "/moved", "{}", "307", ""}, {"GET", "/metrics", "wanted", "200", "wanted 2\n"},
	} {
		rows, err := s.Ask(c[:3]...)
		require.NoError(t, err, c)
		require.Equal(t, reply.Of(c[3:]), rows)
	}
	require.NoError(t, s.Close())

	for _, c := range [][]string{
		{"/metrics", "", ReasonProtocol}, {"/endless", "other", ReasonProtocol}, {"/endless", "wanted", ReasonProtocol},
		{"/silent", "", ReasonTimeout},
	} {
		s, err := openStatusAt(t, server.Listener)
		require.NoError(t, err)
		if c[2] == ReasonTimeout {
			require.NoError(t, s.Within(50*time.Millisecond))
		}
		_, err = s.Ask("GET", c[0], c[1])
		require.ErrorContains(t, err, c[2]+": ", c)
		require.NoError(t, s.Close())
	}
}

func TestAStatusPortWithTLSIsRefusedForThat(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			_ = tls.Server(c, &tls.Config{}).Handshake()
			c.Close()
		}
	}()
	_, err = openStatusAt(t, l)
	require.ErrorContains(t, err, "does not answer plain HTTP, and the agent has no client certificate")
}
