package rpc

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestASocketHasOneAgent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "agent.sock")
	s := NewServer(&Components{Config: ServerConfig{Socket: path}}, slog.New(slog.DiscardHandler))
	answers := func() bool {
		c, err := net.Dial("unix", path)
		return err == nil && c.Close() == nil
	}
	first, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	require.NoError(t, err)
	require.ErrorContains(t, s.ServeUnix(t.Context()), "another agent is listening on "+path)
	require.True(t, answers(), "the first one is left alone")

	first.SetUnlinkOnClose(false) // as where an agent was killed
	require.NoError(t, first.Close())
	require.False(t, answers())
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.ServeUnix(ctx) }()
	require.Eventually(t, answers, fakenode.WaitTimeout, time.Millisecond)
	stop()
	require.NoError(t, <-done)
}

func TestPanicInARequestReturnsAnError(t *testing.T) {
	log := &fakenode.Log{}
	s := NewServer(nil, slog.New(slog.NewTextHandler(log, nil)))
	err := s.recoverStream(nil, nil, &grpc.StreamServerInfo{FullMethod: "/Watch"}, func(any, grpc.ServerStream) error { panic("boom") })
	require.Equal(t, codes.Internal, status.Code(err))
	require.ErrorContains(t, err, "boom")
	_, err = s.recoverUnary(t.Context(), nil, &grpc.UnaryServerInfo{FullMethod: "/Apply"},
		func(context.Context, any) (any, error) { panic("boom") })
	require.Equal(t, codes.Internal, status.Code(err))
	require.Contains(t, log.String(), "request panicked")
}
