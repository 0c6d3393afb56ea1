package activeprobe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// maxDescriptors limits how many of a server's file descriptors are inspected.
const maxDescriptors = 1 << 16

// socketTimeout limits both the wait for a socket's file system and the time spent trying further
// sockets. This leaves time to fall back to TCP. It does not apply if the target sets awaitSocket.
const socketTimeout = timeout / 4

// maxSlowSockets is the number of consecutive timeouts after which the socket's volume is
// considered unavailable, and a probe logs in over TCP.
const maxSlowSockets = 3

var errSlowSocket = &Failure{Reason: ReasonTimeout, Detail: "the unix socket could not be opened in time"}

// socketHangs reports whether an instance's probe has stopped waiting for the unix socket.
func (p *Prober) socketHangs(id string) bool {
	w := p.workerOf(id)
	return w != nil && w.slowSockets.Load() >= maxSlowSockets
}

// temporaryFailure converts a transient error of dialUnix to a Failure. It returns nil for other errors.
func temporaryFailure(ctx context.Context, err error) *Failure {
	if errors.Is(err, unix.EAGAIN) {
		return &Failure{Reason: ReasonTimeout, Detail: "the listen queue of the unix socket is full"}
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= 0 {
		return errSlowSocket
	}
	return nil
}

// dialUnix connects to the server's first usable unix socket, with the host UID user. The server chooses
// the socket's path, which may be on an unresponsive volume.
func dialUnix(ctx context.Context, files *safefile.Files, procRoot string, t Target, user int) (net.Conn, error) {
	began := time.Now()
	limit := socketTimeout
	if t.awaitSocket {
		limit = timeout
	}

	proc := filepath.Join(procRoot, strconv.Itoa(t.PID))
	paths, err := ownSockets(procRoot, t)
	if err != nil {
		return nil, err
	}

	for _, p := range paths {
		var c net.Conn
		if time.Since(began) > limit {
			break
		}

		c, err = safefile.Await(files, limit, fmt.Sprintf("connect to %s of process %d as user %d", p, t.PID, user),
			func() (net.Conn, error) {
				// Later callers share this attempt, so it must outlive ctx.
				return connectBelow(context.WithoutCancel(ctx), proc, p, user)
			})
		if err != nil {
			continue
		}
		if err = isPeer(c, t); err == nil {
			return c, nil
		}
		c.Close()
	}

	if err == nil {
		err = os.ErrNotExist
	}
	return nil, fmt.Errorf("connect to unix socket: %w", err)
}

// ownSockets returns the server's listening unix sockets for the client protocol. The paths are as seen
// by the server.
func ownSockets(procRoot string, t Target) ([]string, error) {
	sockets, err := proc.UnixSockets(procRoot, t.PID)
	if err != nil {
		return nil, err
	}

	sockets = slices.DeleteFunc(sockets, func(s proc.UnixSocket) bool {
		return !s.Listening || !s.Stream || s.Path == "" || s.Path[0] == '@'
	})
	if len(sockets) == 0 {
		return nil, nil
	}

	own, err := socketsOf(procRoot, t.PID)
	if err != nil {
		return nil, err
	}

	var out []string
	for _, s := range sockets {
		if own[s.Inode] && isClientSocket(t, path.Base(s.Path)) {
			out = append(out, s.Path)
		}
	}

	slices.Sort(out)
	return out, nil
}

// isClientSocket reports whether a socket's file name indicates the engine's client protocol.
func isClientSocket(t Target, base string) bool {
	if t.Engine == state.OceanBase {
		return base == "sql.sock" // its other sockets are for scripts and RPC
	}
	switch t.Engine.Wire() {
	case state.WirePostgreSQL:
		return strings.HasPrefix(base, postgresSocket) || strings.HasPrefix(base, dialectOf(t.Engine).socket)
	case state.WireMySQL:
		// The X protocol and its admin interface have sockets of their own.
		return !strings.Contains(base, "mysqlx") && !strings.Contains(base, "admin")
	}
	return true
}

// socketsOf returns the inodes of the sockets that a process has open.
func socketsOf(procRoot string, pid int) (map[uint64]bool, error) {
	inodes := map[uint64]bool{}
	_, _, err := proc.Descriptors(procRoot, pid, maxDescriptors, func(_ int, link string) bool {
		if inode := proc.SocketInode(link); inode != 0 {
			inodes[inode] = true
		}
		return true
	})

	return inodes, err
}

// connectBelow connects to a socket path inside the process's root or working directory. Symlinks cannot
// escape that directory. It connects through a file descriptor,
// so the path may exceed the 108 bytes of sun_path.
func connectBelow(ctx context.Context, proc, p string, user int) (net.Conn, error) {
	base := "root"
	how := uint64(unix.RESOLVE_IN_ROOT)
	if !path.IsAbs(p) {
		base = "cwd"
		how = unix.RESOLVE_BENEATH
	}

	dir, err := unix.Open(filepath.Join(proc, base), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", base, err)
	}
	defer unix.Close(dir)
	fd, err := safefile.OpenAt(dir, p, &unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: how | unix.RESOLVE_NO_MAGICLINKS})
	if err != nil {
		return nil, fmt.Errorf("open socket: %w", err)
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return nil, fmt.Errorf("stat socket: %w", err)
	}

	if st.Mode&unix.S_IFMT != unix.S_IFSOCK {
		return nil, fmt.Errorf("stat socket: %w", syscall.ENOTSOCK)
	}

	return connectAs(user, func() (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d", fd))
	})
}

// isPeer returns an error unless the peer is a process of the instance. Another process could have
// replaced the socket file.
func isPeer(c net.Conn, t Target) error {
	raw, err := c.(*net.UnixConn).SyscallConn()
	if err != nil {
		return err
	}

	var cred *unix.Ucred
	if ctl := raw.Control(func(fd uintptr) { cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); ctl != nil {
		return ctl
	}
	if err != nil {
		return fmt.Errorf("read peer: %w", err)
	}
	if pid := int(cred.Pid); pid != t.PID && !slices.Contains(t.PIDs, pid) {
		return fmt.Errorf("the socket belongs to process %d, which is not part of the instance", pid)
	}
	return nil
}
