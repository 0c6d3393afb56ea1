package archive

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path"

	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

func openDirectory(dir string) (*Archive, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, fmt.Errorf("open directory: %w; is the volume mounted?", err)
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory", dir)
	}
	return &Archive{at: &url.URL{Scheme: "file", Path: dir}, put: cancelable(func(name string, data []byte) error {
		return write(dir, name, data)
	})}, nil
}

// cancelable wraps write so that the caller stops waiting when its context ends. A hung network volume can
// block a write indefinitely, so only one write runs at a time.
func cancelable(write func(name string, data []byte) error) func(context.Context, string, []byte) error {
	busy := make(chan struct{}, 1)
	return func(ctx context.Context, name string, data []byte) error {
		select {
		case busy <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}

		done := make(chan error, 1)
		go func() {
			defer func() { <-busy }()
			done <- write(name, data)
		}()
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// write creates a file atomically. It follows no symbolic link that leads out of dir.
func write(dir, name string, data []byte) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	return atomicfile.WriteShared(root, name, data, 0o644)
}
