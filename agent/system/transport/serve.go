package transport

import (
	"context"
	"errors"
	"net"
	"net/http"
)

// Serve runs an HTTP server on l until ctx ends. It then closes all connections and returns nil.
func Serve(ctx context.Context, s *http.Server, l net.Listener) error {
	stop := context.AfterFunc(ctx, func() { s.Close() })
	defer stop()

	err := s.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}
