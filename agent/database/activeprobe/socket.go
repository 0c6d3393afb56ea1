package activeprobe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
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
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// acceptsConnections is __SO_ACCEPTCON of include/uapi/linux/net.h.
	acceptsConnections = 0x10000
	// maxDescriptors limits how many of a server's file descriptors are inspected.
	maxDescriptors = 1 << 16
)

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
	began, limit := time.Now(), socketTimeout
	if t.awaitSocket {
		limit = timeout
	}
	proc := filepath.Join(procRoot, strconv.Itoa(t.PID))
	paths, err := ownSockets(proc, t)
	if err != nil {
		return nil, err
	}
	for _, p := range paths {
		var c net.Conn
		if time.Since(began) > limit {
			break
		}
		c, err = safefile.Await(files, limit, fmt.Sprintf("connect to %s of process %d as user %d", p, t.PID, user), func() (net.Conn, error) {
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
func ownSockets(proc string, t Target) ([]string, error) {
	f, err := os.Open(filepath.Join(proc, "net/unix"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, err := listeningSockets(f)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	own, err := socketsOf(filepath.Join(proc, "fd"))
	if err != nil {
		return nil, err
	}
	var out []string
	for inode, p := range all {
		if own[inode] && isClientSocket(t, path.Base(p)) {
			out = append(out, p)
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

// listeningSockets reads /proc/net/unix and returns the paths of listening
// stream sockets by inode. Abstract names are left out.
func listeningSockets(r io.Reader) (map[uint64]string, error) {
	out := map[uint64]string{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		// Num RefCount Protocol Flags Type St Inode Path, where a path may hold
		// spaces (unix_seq_show in net/unix/af_unix.c).
		f := strings.Fields(lines.Text())
		if len(f) < 8 || !strings.HasSuffix(f[0], ":") || f[4] != "0001" || f[7][0] == '@' {
			continue
		}
		flags, err := strconv.ParseUint(f[3], 16, 32)
		if err != nil || flags&acceptsConnections == 0 {
			continue
		}
		inode, err := strconv.ParseUint(f[6], 10, 64)
		if err != nil || inode == 0 {
			continue
		}
		if _, p, ok := strings.Cut(lines.Text(), " "+f[6]+" "); ok {
			out[inode] = p
		}
	}
	return out, lines.Err()
}

// socketsOf returns the inodes of the sockets that a process has open.
func socketsOf(dir string) (map[uint64]bool, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(maxDescriptors)
	if err != nil {
		return nil, err
	}
	out := map[uint64]bool{}
	for _, n := range names {
		link, err := os.Readlink(filepath.Join(dir, n))
		if err != nil {
			continue
		}
		if s, ok := strings.CutPrefix(link, "socket:["); ok {
			if inode, err := strconv.ParseUint(strings.TrimSuffix(s, "]"), 10, 64); err == nil {
				out[inode] = true
			}
		}
	}
	return out, nil
}

// connectBelow connects to a socket path inside the process's root or working directory. Symlinks cannot
// escape that directory. It connects through a file descriptor,
// so the path may exceed the 108 bytes of sun_path.
func connectBelow(ctx context.Context, proc, p string, user int) (net.Conn, error) {
	base, how := "root", uint64(unix.RESOLVE_IN_ROOT)
	if !path.IsAbs(p) {
		base, how = "cwd", unix.RESOLVE_BENEATH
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
