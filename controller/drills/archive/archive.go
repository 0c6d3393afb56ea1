// Package archive stores files in a directory or in an S3-compatible bucket. A new file replaces an
// existing one with the same name.
package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"strings"
)

// maxLocationBytes limits the length of the archive's URL. It leaves space for file names in an S3 key, which
// has at most 1,024 bytes.
const maxLocationBytes = 670

// Archive is a directory or a bucket. It is safe for concurrent use.
type Archive struct {
	// at is the base URL of all files.
	at  *url.URL
	put func(ctx context.Context, name string, data []byte) error
}

// Open returns the archive at a location: the absolute path of an existing directory, or
// s3://BUCKET/PREFIX?endpoint=HOST:PORT&region=R&insecure=true, in which only the bucket is required. It
// validates the location but does not contact the object store.
func Open(where string) (*Archive, error) {
	var a *Archive
	var err error
	switch {
	case strings.HasPrefix(where, "s3://"):
		a, err = openBucket(where)
	case filepath.IsAbs(where):
		a, err = openDirectory(filepath.Clean(where))
	default:
		return nil, fmt.Errorf("%q is neither an absolute directory nor s3://BUCKET/PREFIX", where)
	}

	if err != nil {
		return nil, err
	}
	if n := len(a.at.String()); n > maxLocationBytes {
		return nil, fmt.Errorf("the archive location is %d bytes long, but the maximum is %d", n, maxLocationBytes)
	}
	return a, nil
}

// Put writes a file atomically. name is a slash-separated path inside the archive. Put returns early if
// ctx ends, but the write may still complete. The caller must therefore not modify data unless Put has
// succeeded.
func (a *Archive) Put(ctx context.Context, name string, data []byte) error {
	if !fs.ValidPath(name) || name == "." {
		return fmt.Errorf("write file: %q is not a path inside the archive", name)
	}
	if err := a.put(ctx, name, data); err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("write file: the store did not respond in time: %w", err)
		}
		return fmt.Errorf("write file: %w", err)
	}
	return nil
}

// URL returns the location of the named file.
func (a *Archive) URL(name string) string { return a.at.JoinPath(name).String() }
