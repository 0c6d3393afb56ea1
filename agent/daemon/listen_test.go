package daemon

import (
	"bytes"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/rpc"
)

func TestOversizedRequestIsRejected(t *testing.T) {
	e := newEdge(t, true)
	c := e.up()
	policy := func(size int) error {
		_, err := c.Apply(t.Context(), &agentpb.ApplyRequest{
			Epoch:   1,
			Desired: &agentpb.ApplyRequest_Policy{Policy: &agentpb.Policy{Digest: strings.Repeat("d", size)}},
		})
		return err
	}
	err := policy(rpc.MaxMessage)
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	require.ErrorContains(t, err, "larger than max")
	_, err = c.Status(t.Context(), &agentpb.StatusRequest{})
	require.NoError(t, err, "on the same connection")
	require.NotEqual(t, codes.ResourceExhausted, status.Code(policy(rpc.MaxMessage/2)))
}

// A client of gRPC keeps to the number of streams that it is told, so this one speaks HTTP/2 itself.
func TestStreamsPerClientAreLimited(t *testing.T) {
	e := newEdge(t, true)
	c := e.up()
	conn := e.greet()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err := conn.Write([]byte(http2.ClientPreface))
	require.NoError(t, err)
	frames := http2.NewFramer(conn, conn)
	require.NoError(t, frames.WriteSettings())
	var block bytes.Buffer
	headers := hpack.NewEncoder(&block)
	for i := range rpc.MaxStreams + 1 {
		block.Reset()
		for _, h := range [][2]string{
			{":method", "POST"}, {":scheme", "https"}, {":path", agentpb.Agent_Watch_FullMethodName}, {":authority", "mooring-agent"},
			{"content-type", "application/grpc"}, {"te", "trailers"},
		} {
			require.NoError(t, headers.WriteField(hpack.HeaderField{Name: h[0], Value: h[1]}))
		}
		require.NoError(t,
			frames.WriteHeaders(http2.HeadersFrameParam{StreamID: uint32(2*i + 1), BlockFragment: block.Bytes(), EndHeaders: true}))
	}

	for {
		f, err := frames.ReadFrame()
		require.NoError(t, err)
		if refused, ok := f.(*http2.RSTStreamFrame); ok {
			require.Equal(t, http2.ErrCodeRefusedStream, refused.ErrCode)
			require.EqualValues(t, 2*rpc.MaxStreams+1, refused.StreamID)
			break
		}
	}

	_, err = c.Status(t.Context(), &agentpb.StatusRequest{})
	require.NoError(t, err, "on a connection of its own")
}

// The controller must be served while the silent connections are still open, not after their
// handshakes time out. A stalled machine can reach that timeout first, so the test retries.
func TestSilentConnectionsKeepNoControllerOut(t *testing.T) {
	e := newEdge(t, true)
	e.up()
	servedFirst := func() bool {
		var newest net.Conn
		for range 2 * rpc.MaxConnections {
			c, err := new(net.Dialer).DialContext(t.Context(), "tcp", e.address)
			require.NoError(t, err)
			defer c.Close()
			newest = c
		}
		require.NoError(t, e.ask(e.dial(e.trusted, "mooring-controller", valid())))
		require.NoError(t, newest.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
		_, err := newest.Read(make([]byte, 1))
		return errors.Is(err, os.ErrDeadlineExceeded)
	}
	for range 5 {
		if servedFirst() {
			return
		}
	}
	require.Fail(t, "the controller was served only after the silent connections were closed")
}
