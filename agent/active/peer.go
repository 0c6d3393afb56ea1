package active

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/osthread"
	"github.com/mooring-dev/mooring/agent/peek"
)

// Who logs in as a ProbeSpec.SocketUser has no password: the server asks the kernel who is at the
// other end of its unix socket. That is the effective user of the thread which connects, by the
// numbers of the server's own user namespace (SO_PEERCRED in unix(7)).

// maxUsers bounds the file of a server's users.
const maxUsers = 1 << 20

// dialPeer connects as the target's SocketUser. What is in the way of that is a failure of the
// login, unless it is that nobody listens: it says nothing of the server.
func dialPeer(ctx context.Context, files *peek.Files, procRoot string, t Target) (net.Conn, error) {
	numbers, err := os.ReadFile(filepath.Join(procRoot, strconv.Itoa(t.PID), "uid_map"))
	if err != nil {
		return nil, err // the process is gone
	}
	var conn net.Conn
	id := 0
	users, err := files.Read(procRoot, t.PID, "/etc/passwd", maxUsers)
	if err == nil || errors.Is(err, os.ErrNotExist) {
		id, err = outside(string(numbers), userID(string(users), t.Spec.SocketUser))
	}
	if err == nil {
		conn, err = dialUnix(ctx, files, procRoot, t, id)
	}
	if err == nil || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EAGAIN) {
		return conn, err
	}
	if errors.Is(err, os.ErrNotExist) {
		// There is no such socket. Only a server that clients reach all the same is up.
		if _, nowhere := listens(filepath.Join(procRoot, strconv.Itoa(t.PID)), t.Ports); nowhere != nil {
			return nil, nowhere
		}
	}
	var errno syscall.Errno
	if errors.As(err, &errno) {
		err = errno // the rest differs each time
	}
	return nil, &Failure{Reason: ReasonSecret, Detail: "cannot log in over the unix socket: " + err.Error()}
}

// userID finds somebody in a file of users; who is not there is root.
func userID(passwd, name string) int {
	for line := range strings.Lines(passwd) {
		f := strings.Split(line, ":") // name, password, number, ...
		if len(f) < 3 || f[0] != name {
			continue
		}
		if id, err := strconv.Atoi(f[2]); err == nil {
			return id
		}
	}
	return 0
}

// outside returns what a number inside a user namespace is here, by its uid_map
// (user_namespaces(7)).
func outside(uidMap string, id int) (int, error) {
	for line := range strings.Lines(uidMap) {
		var in, out, n int
		if _, err := fmt.Sscan(line, &in, &out, &n); err == nil && id >= in && id < in+n {
			return out + id - in, nil
		}
	}
	return 0, fmt.Errorf("user %d is not mapped in the server's user namespace", id)
}

// connectAs has a user connect. Unless the agent is that one, a thread of its own does, which may do
// no more than the user from then on.
func connectAs(id int, connect func() (net.Conn, error)) (conn net.Conn, err error) {
	if id == os.Geteuid() {
		return connect()
	}
	osthread.Discard(func() {
		const same = ^uintptr(0)
		// The bare system call is for one thread, syscall.Setresuid for all.
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, same, uintptr(id), same); errno != 0 {
			err = fmt.Errorf("the agent needs the capability SETUID to connect as user %d (%s)", id, errno.Error())
			return
		}
		conn, err = connect()
	})
	return conn, err
}
