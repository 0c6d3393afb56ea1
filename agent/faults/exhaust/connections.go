package exhaust

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
)

// connectionLoad keeps idle connections open to a server. It connects from the instance's own network namespace,
// because servers do not block local clients.
type connectionLoad struct {
	namespace, counter int
	to                 netip.AddrPort
	want               int
	// open contains the established connections, and pending those still connecting.
	open, pending map[int]bool
	// sessions is nil unless the connections log in. Those that the server has admitted are not part of want.
	sessions *idleSessions
}

// prepareConnections rejects the load if the node cannot spare the memory that the server may use for the
// connections.
func prepareConnections(r *change.LoadRule, procRoot string) error {
	if r.NodeBytes == 0 {
		return nil
	}

	spare, err := nodeSpare(procRoot)
	if err != nil {
		return err
	}
	if spare < r.NodeBytes {
		return fmt.Errorf("the server may need %dMi for %d connections, but the node can spare only %dMi without affecting other pods: request fewer connections, or move a pod to another node",
			r.NodeBytes>>20, r.Count, max(0, spare)>>20)
	}
	return nil
}

// spareDescriptors is how many descriptors a process needs for itself.
const spareDescriptors = 64

func newConnectionLoad(r change.LoadRule) (*connectionLoad, error) {
	if err := allowDescriptors(uint64(r.Count)); err != nil {
		return nil, err
	}

	c := &connectionLoad{
		namespace: fileFD + 1,
		counter:   fileFD,
		to:        r.Address,
		want:      int(r.Count),
		open:      map[int]bool{},
		pending:   map[int]bool{},
	}
	var err error
	if r.LogIn {
		c.namespace = sessionNamespaceFD
		c.sessions, err = newIdleSessions(r)
	}
	return c, err
}

// allowDescriptors raises RLIMIT_NOFILE to at least n + spareDescriptors.
func allowDescriptors(n uint64) error {
	n += spareDescriptors
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("read the file descriptor limit: %w", err)
	}
	if limit.Cur >= n {
		return nil
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: n, Max: max(limit.Max, n)}); err != nil {
		return fmt.Errorf("allow %d descriptors: %w", n, err)
	}
	return nil
}

// work maintains the requested number of connections, replacing those that the server closes.
func (c *connectionLoad) work() error {
	runtime.LockOSThread()
	if err := unix.Setns(c.namespace, unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter the instance's network namespace: %w", err)
	}

	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return fmt.Errorf("watch connections: %w", err)
	}

	events := make([]unix.EpollEvent, 256)
	for {
		if err := c.logIn(); err != nil {
			return err
		}

		for made := 0; c.needsConnection() && made < len(events); made++ {
			if err := c.connect(epoll); err != nil {
				return err
			}
		}

		n, err := unix.EpollWait(epoll, events, int(pollInterval.Milliseconds()))
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("watch connections: %w", err)
		}

		refused := false
		for _, e := range events[:max(n, 0)] {
			refused = c.handleEvents(epoll, int(e.Fd), e.Events) || refused
		}
		if err := c.count(); err != nil {
			return err
		}
		if refused {
			// Avoid a busy loop if the server is full or down.
			time.Sleep(pollInterval)
		}
	}
}

// needsConnection is false once the server has refused a login, because it would close and log each new connection.
func (c *connectionLoad) needsConnection() bool {
	return len(c.open)+len(c.pending) < c.want && (c.sessions == nil || c.sessions.refused.IsZero())
}

// logIn replaces connections by sessions until the server is full. The first session shows that the fault can work.
// The others wait until the connections are open, because a full server keeps no new ones.
func (c *connectionLoad) logIn() error {
	for c.sessions != nil && c.want > 0 {
		if len(c.sessions.open) > 0 && c.needsConnection() && time.Since(c.sessions.started) < connectFirst {
			return nil
		}
		if admitted, err := c.sessions.add(); !admitted {
			return err
		}

		c.want--
		for fd := range c.open {
			delete(c.open, fd)
			_ = unix.Close(fd) // nothing was written
			break
		}
		if err := c.count(); err != nil {
			return err
		}
	}
	return nil
}

func (c *connectionLoad) count() error {
	n := len(c.open)
	if c.sessions != nil {
		n += len(c.sessions.open)
	}
	if err := unix.Ftruncate(c.counter, int64(n)); err != nil {
		return fmt.Errorf("count connections: %w", err)
	}
	return nil
}

func socketAddress(to netip.AddrPort) (family int, address unix.Sockaddr) {
	if ip := to.Addr().Unmap(); ip.Is4() {
		return unix.AF_INET, &unix.SockaddrInet4{Port: int(to.Port()), Addr: ip.As4()}
	}
	return unix.AF_INET6, &unix.SockaddrInet6{Port: int(to.Port()), Addr: to.Addr().As16()}
}

// connect starts a non-blocking connection attempt.
func (c *connectionLoad) connect(epoll int) error {
	family, address := socketAddress(c.to)
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("make a socket: %w", err)
	}
	// Close with a reset, so that no TIME_WAIT socket stays in the namespace.
	if err := unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}); err != nil {
		return errors.Join(fmt.Errorf("prepare a socket: %w", err), unix.Close(fd))
	}

	if err := unix.Connect(fd, address); err != nil && !errors.Is(err, unix.EINPROGRESS) {
		return errors.Join(fmt.Errorf("connect to %v: %w", c.to, err), unix.Close(fd))
	}

	c.pending[fd] = true
	err = unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLOUT | unix.EPOLLRDHUP, Fd: int32(fd)})
	if err != nil {
		return fmt.Errorf("watch a connection: %w", err)
	}
	return nil
}

// handleEvents handles a connection's epoll events and reports whether the connection has ended.
func (c *connectionLoad) handleEvents(epoll, fd int, events uint32) (over bool) {
	if events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) == 0 {
		delete(c.pending, fd)
		c.open[fd] = true
		// The connection is established. Watch only for its close.
		return unix.EpollCtl(epoll, unix.EPOLL_CTL_MOD, fd, &unix.EpollEvent{Events: unix.EPOLLRDHUP, Fd: int32(fd)}) != nil
	}
	delete(c.pending, fd)
	delete(c.open, fd)
	_ = unix.Close(fd) // the connection has already ended
	return true
}

// openNetworkFiles creates the counter and opens the network namespace for the load process.
func (h *Handler) openNetworkFiles(r change.LoadRule, loan *activeprobe.Loan) ([]*os.File, error) {
	namespace, err := os.Open(fmt.Sprintf("%s/%d/ns/net", h.procRoot, r.PID))
	if err != nil {
		return nil, fmt.Errorf("open the instance's network namespace: %w", err)
	}
	if r.LogIn {
		files, err := openSession(loan)
		if err != nil {
			return nil, errors.Join(err, namespace.Close())
		}
		return append(files, namespace), nil
	}

	counter, err := openCounter()
	if err != nil {
		return nil, errors.Join(err, namespace.Close())
	}
	return []*os.File{counter, namespace}, nil
}
