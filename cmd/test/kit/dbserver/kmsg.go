package dbserver

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// KernelLog returns a function that reads what the kernel has logged since the previous call.
func KernelLog(t testing.TB) func() string {
	t.Helper()
	fd, err := unix.Open("/dev/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, unix.Close(fd)) })
	_, err = unix.Seek(fd, 0, io.SeekEnd)
	require.NoError(t, err)
	return func() string {
		var log strings.Builder
		for record := make([]byte, 8192); ; {
			n, err := unix.Read(fd, record)
			if errors.Is(err, unix.EAGAIN) {
				return log.String()
			}
			require.NoError(t, err)
			log.Write(record[:n])
		}
	}
}
