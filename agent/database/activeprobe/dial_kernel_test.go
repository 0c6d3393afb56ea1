//go:build kernel

package activeprobe

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

func TestDualStackListenerIsReachedWithoutIPv6(t *testing.T) {
	for off, want := range map[string]string{"0": "::1", "1": "127.0.0.1"} {
		var conn net.Conn
		var err error
		// The server is a thread in a network of its own.
		proc.OnDiscardedThread(func() {
			if err = unix.Unshare(unix.CLONE_NEWNET); err != nil {
				return
			}
			fd, failed := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
			defer unix.Close(fd)
			err = errors.Join(failed, os.WriteFile("/proc/sys/net/ipv6/conf/lo/disable_ipv6", []byte(off), 0),
				exec.Command("ip", "link", "set", "lo", "up").Run(),
				unix.Bind(fd, &unix.SockaddrInet6{Port: 3306}), unix.Listen(fd, 1))
			if err == nil {
				conn, err = dialTCP(t.Context(), "/proc", Target{PID: unix.Gettid(), Ports: []uint16{3306}})
			}
		})
		require.NoError(t, err)
		require.Equal(t, want, conn.LocalAddr().(*net.TCPAddr).IP.String())
		require.NoError(t, conn.Close())
	}
}
