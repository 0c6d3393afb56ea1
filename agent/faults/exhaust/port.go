package exhaust

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// portLoad binds a server's port as soon as the server exits, so that a restarted server cannot. It
// resets incoming connections.
type portLoad struct {
	namespace, counter, port int
	ipv6                     bool // whether clients reach the server by IPv6
	held                     []int
}

// bindInterval is the interval between bind attempts. It is shorter than a server restart.
const bindInterval = 2 * time.Millisecond

func newPortLoad(r change.LoadRule) *portLoad {
	return &portLoad{namespace: fileFD + 1, counter: fileFD, port: int(r.Address.Port()), ipv6: !r.Address.Addr().Unmap().Is4()}
}

func (o *portLoad) work() error {
	runtime.LockOSThread()
	if err := unix.Setns(o.namespace, unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter the instance's network namespace: %w", err)
	}

	// Bind the server's address family first. The other family may be free while the server runs, and
	// clients rely on connections to it being refused.
	missing := []unix.Sockaddr{&unix.SockaddrInet4{Port: o.port}, &unix.SockaddrInet6{Port: o.port}}
	if o.ipv6 {
		slices.Reverse(missing)
	}

	for {
		for len(missing) > 0 {
			fd, err := listen(missing[0])
			if errors.Is(err, unix.EADDRINUSE) {
				break
			}

			off := len(o.held) > 0 && (errors.Is(err, unix.EAFNOSUPPORT) || errors.Is(err, unix.EADDRNOTAVAIL))
			if err != nil && !off {
				return fmt.Errorf("listen on port %d: %w", o.port, err)
			}
			if !off {
				o.held = append(o.held, fd)
			}
			missing = missing[1:]
		}

		if err := unix.Ftruncate(o.counter, int64(len(o.held))); err != nil {
			return fmt.Errorf("count what is held: %w", err)
		}

		o.resetPending()
		time.Sleep(bindInterval)
	}
}

// listen opens an exclusive listening socket, even if connections of the previous server linger on the
// port.
func listen(address unix.Sockaddr) (int, error) {
	family := unix.AF_INET
	if _, six := address.(*unix.SockaddrInet6); six {
		family = unix.AF_INET6
	}

	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}

	err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	if err == nil && family == unix.AF_INET6 {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1)
	}
	if err == nil {
		err = unix.Bind(fd, address)
	}
	if err == nil {
		err = unix.Listen(fd, 16)
	}

	if err != nil {
		_ = unix.Close(fd) // report the first error
		return -1, err
	}
	return fd, nil
}

// resetPending resets all pending connections.
func (o *portLoad) resetPending() {
	for _, fd := range o.held {
		for {
			c, _, err := unix.Accept4(fd, unix.SOCK_CLOEXEC)
			if err != nil {
				break
			}
			_ = unix.SetsockoptLinger(c, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
			_ = unix.Close(c)
		}
	}
}
