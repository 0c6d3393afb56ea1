package activeprobe

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// maxMetrics is the size limit for a response that is filtered by line, such as /metrics.
const maxMetrics = 64 << 20

// HasStatusPort reports whether the agent queries an engine over HTTP, without a login.
func HasStatusPort(e state.Engine) bool { return e == state.TiKV }

// OpenStatus is like Loan.Open for a server with a status port. The session's Ask takes an HTTP method,
// a path and a third argument. For POST, that is the body. For GET, it is the prefix of the lines to
// return, or "" for all. The result is one row with the status code and the body.
func OpenStatus(ctx context.Context, procRoot string, t Target) (*Session, error) {
	port, err := statusPortOf(procRoot, t)
	if err != nil {
		return nil, err
	}

	t.Ports = []uint16{port}
	dial := func(ctx context.Context, t Target) (net.Conn, error) { return dialTCP(ctx, procRoot, t) }
	return open(ctx, dial, t, func(conn *limitedConn) (querier, error) {
		s := &statusPort{conn, bufio.NewReader(conn)}
		_, err := s.execute(http.MethodGet, "/status", "")
		if err != nil && transportFailure(err).Reason != ReasonTimeout {
			// A server that requires TLS closes plaintext connections.
			return nil, &Failure{
				Reason: ReasonTLS,
				Detail: fmt.Sprintf("status port %d does not answer plain HTTP, and the agent has no client certificate for TLS", port),
			}
		}
		return s, err
	})
}

// statusPortOf returns the status port from the server's command line, or the default.
func statusPortOf(procRoot string, t Target) (uint16, error) {
	line, err := safefile.Head(filepath.Join(procRoot, strconv.Itoa(t.PID), "cmdline"), 64<<10)
	if err != nil {
		return 0, transportFailure(err)
	}

	sizing := cmp.Or(t.Engine, state.TiKV).Sizing()
	text := sizing.StatusPort
	args := strings.Split(string(line), "\x00")
	for i, arg := range args {
		addr, named := strings.CutPrefix(strings.TrimLeft(arg, "-"), sizing.StatusFlag+"=")
		if named || i > 0 && strings.TrimLeft(args[i-1], "-") == sizing.StatusFlag {
			text = addr[strings.LastIndexByte(addr, ':')+1:]
		}
	}

	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || !slices.Contains(t.Ports, uint16(port)) {
		return 0, fmt.Errorf("the server does not listen on the status port %.10q: start it with --%s", text, sizing.StatusFlag)
	}
	return uint16(port), nil
}

// statusPort is an HTTP client on one fixed connection, so redirects and proxies cannot send it to
// another host.
type statusPort struct {
	conn *limitedConn
	in   *bufio.Reader
}

// execute sends an HTTP request. words has the method, the path and the body. For GET, the third word is instead a
// prefix that selects the lines of the reply.
func (s *statusPort) execute(words ...string) ([][]string, error) {
	method := words[0]
	path := words[1]
	body := words[2]
	wanted := ""
	if method == http.MethodGet {
		wanted = body
		body = ""
	}

	request, err := http.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if err := request.Write(s.conn); err != nil {
		return nil, err
	}

	reply, err := http.ReadResponse(s.in, request)
	if err != nil {
		return nil, err
	}
	if wanted != "" {
		s.conn.allow(maxMetrics)
	}

	var kept strings.Builder
	lines := bufio.NewScanner(reply.Body)
	lines.Buffer(nil, maxReply)
	for lines.Scan() && kept.Len() <= maxReply {
		if strings.HasPrefix(lines.Text(), wanted) {
			kept.WriteString(lines.Text() + "\n")
		}
	}
	if kept.Len() > maxReply || errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, errReplyTooLong
	}
	return [][]string{{strconv.Itoa(reply.StatusCode), kept.String()}}, lines.Err()
}

// Close implements querier. HTTP needs no logout.
func (*statusPort) Close() {}
