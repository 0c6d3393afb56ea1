package activeprobe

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

	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// A ProbeSpec.SocketUser logs in without a password, by peer authentication on the unix socket. The
// server sees the effective UID of the connecting thread, mapped into the server's user namespace
// (SO_PEERCRED in unix(7)).

// maxPasswdBytes is the maximum size of a container's /etc/passwd, in bytes.
const maxPasswdBytes = 1 << 20

// dialPeer connects as the target's SocketUser. Unless the server is not accepting connections, errors
// are reported as login failures, because they do not show that the server is down.
func dialPeer(ctx context.Context, files *safefile.Files, procRoot string, t Target) (net.Conn, error) {
	numbers, err := os.ReadFile(filepath.Join(procRoot, strconv.Itoa(t.PID), "uid_map"))
	if err != nil {
		return nil, err // the process is gone
	}

	var conn net.Conn
	id := 0
	users, err := files.Read(procRoot, t.PID, "/etc/passwd", maxPasswdBytes)
	if err == nil || errors.Is(err, os.ErrNotExist) {
		id, err = hostUID(string(numbers), userID(string(users), t.Spec.SocketUser))
	}
	if err == nil {
		conn, err = dialUnix(ctx, files, procRoot, t, id)
	}

	if err == nil || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EAGAIN) {
		return conn, err
	}
	if errors.Is(err, os.ErrNotExist) {
		// The socket does not exist. The server counts as up only if it listens on TCP.
		if _, nowhere := listenAddresses(procRoot, t.PID, t.Ports); nowhere != nil {
			return nil, nowhere
		}
	}

	var errno syscall.Errno
	if errors.As(err, &errno) {
		err = errno // the rest of the message varies between attempts
	}
	return nil, &Failure{Reason: ReasonSecret, Detail: "cannot log in over the unix socket: " + err.Error()}
}

// userID looks up a user's UID in the contents of /etc/passwd. It returns 0 (root) for an unknown user.
func userID(passwd, name string) int {
	for line := range strings.Lines(passwd) {
		f := strings.Split(line, ":") // name, password, UID, ...
		if len(f) < 3 || f[0] != name {
			continue
		}
		if id, err := strconv.Atoi(f[2]); err == nil {
			return id
		}
	}
	return 0
}

// hostUID translates a UID from a user namespace to the agent's namespace (uid_map in
// user_namespaces(7)).
func hostUID(uidMap string, id int) (int, error) {
	for line := range strings.Lines(uidMap) {
		var in, out, n int
		if _, err := fmt.Sscan(line, &in, &out, &n); err == nil && id >= in && id < in+n {
			return out + id - in, nil
		}
	}
	return 0, fmt.Errorf("user %d is not mapped in the server's user namespace", id)
}

// connectAs calls connect with the effective UID id. If that is not the agent's UID, it uses a dedicated
// thread, which drops its privileges and is then discarded.
func connectAs(id int, connect func() (net.Conn, error)) (conn net.Conn, err error) {
	if id == os.Geteuid() {
		return connect()
	}

	proc.OnDiscardedThread(func() {
		const same = ^uintptr(0)
		// The raw system call affects only this thread. syscall.Setresuid would affect all threads.
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, same, uintptr(id), same); errno != 0 {
			err = fmt.Errorf("the agent needs the capability SETUID to connect as user %d (%s)", id, errno.Error())
			return
		}
		conn, err = connect()
	})
	return conn, err
}
