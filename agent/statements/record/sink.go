package record

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"gopkg.in/natefinch/lumberjack.v2"
)

const (
	// fileMegabytes is the size at which the file is rotated. oldFiles is the number of rotated files to
	// keep.
	fileMegabytes = 100
	oldFiles      = 5
)

// Open returns the sink for name, which is "stdout" or the path of a file that is rotated by size. It
// returns nil for "". It makes the file readable only by root, even if the file already exists. The
// caller closes the sink.
func Open(name string, stdout io.Writer) (io.WriteCloser, error) {
	switch {
	case name == "":
		return nil, nil
	case name == "stdout":
		return unclosed{stdout}, nil
	case !filepath.IsAbs(name):
		return nil, fmt.Errorf("records %q is neither stdout nor an absolute path", name)
	}

	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open records: %w", err)
	}
	if err := errors.Join(prepare(f), f.Close()); err != nil {
		return nil, fmt.Errorf("open records: %w", err)
	}
	return &lumberjack.Logger{Filename: name, MaxSize: fileMegabytes, MaxBackups: oldFiles}, nil
}

// prepare checks the file's type, restricts its mode and ends an incomplete last line.
func prepare(f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		// Rotation would rename the device or pipe.
		return fmt.Errorf("%q is not a regular file", f.Name())
	}
	// lumberjack copies this mode to each new file.
	if err := f.Chmod(0o600); err != nil {
		return err
	}

	if info.Size() == 0 {
		return nil
	}

	var last [1]byte
	if _, err := f.ReadAt(last[:], info.Size()-1); err != nil {
		return err
	}
	if last[0] != '\n' {
		// A previous agent left an incomplete line. Ignore errors, because a full disk must not prevent
		// startup.
		_, _ = f.WriteString("\n")
	}
	return nil
}

// unclosed leaves standard output open.
type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }
