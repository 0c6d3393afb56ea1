//go:build kernel || kernelv1

package exhaust

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// reader is a process that reads a file once it is told to.
func reader(t *testing.T, file string) (cmd *exec.Cmd, begin func() <-chan error) {
	t.Helper()
	cmd = exec.Command("sh", "-c", `read word; exec cat "$0"`, file)
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	return cmd, func() <-chan error {
		_, err := fmt.Fprintln(in, "go")
		require.NoError(t, err)
		return done
	}
}

func finished(done <-chan error, within time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(within):
		return false
	}
}

func (n *node) reads(t *testing.T, dir string) change.LoadRule {
	r := n.space(t, dir)
	r.Resource = change.Reads
	return r
}

// confine runs start, and whatever that starts, in a cgroup of its own that can be frozen as a
// container runtime freezes a container.
func confine(t *testing.T, start func()) (freeze func()) {
	t.Helper()
	root := cgroups
	file := "cgroup.freeze"
	frozen := "1"
	thawed := "0"
	if !unified() {
		root = filepath.Join(cgroups, "freezer")
		file = "freezer.state"
		frozen = "FROZEN"
		thawed = "THAWED"
	}

	dir := filepath.Join(root, "mooring-confined")
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Cleanup(func() {
		require.Eventually(t, func() bool { return syscall.Rmdir(dir) == nil }, 45*time.Second, 10*time.Millisecond)
	})
	put(t, strconv.Itoa(os.Getpid()), dir, "cgroup.procs")
	start()
	put(t, strconv.Itoa(os.Getpid()), root, "cgroup.procs")
	t.Cleanup(func() { put(t, thawed, dir, file) }) // first of all, or nothing in it ends
	return func() { put(t, frozen, dir, file) }
}

func TestReadsOfTheInstanceWaitAndThoseOfOthersDoNot(t *testing.T) {
	dir := volume(t)
	file := filepath.Join(dir, "table")
	require.NoError(t, os.WriteFile(file, []byte("rows"), 0o644))
	n := newNode(t, 1<<30, 2000, dir)
	inside := func() func() <-chan error {
		cmd, begin := reader(t, file)
		for _, group := range n.dirs {
			put(t, strconv.Itoa(cmd.Process.Pid), group, "cgroup.procs")
		}
		return begin
	}
	writer, err := os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_WRONLY, 0o644)
	require.NoError(t, err)
	defer writer.Close()

	own := inside()
	other := func() func() <-chan error { _, begin := reader(t, file); return begin }()
	r := n.reads(t, dir)
	h, fault := begin(t, &r)
	waiting := own()
	require.Eventually(t, func() bool {
		hits, err := h.Hits(fault)
		return err == nil && hits > 0
	}, 45*time.Second, 10*time.Millisecond)
	require.True(t, finished(other(), 5*time.Second), "a stranger reads the same file by the same mount")
	require.False(t, finished(waiting, time.Second))
	_, err = writer.WriteString("x")
	require.NoError(t, err)
	require.NoError(t, h.Revert(fault))
	require.True(t, finished(waiting, time.Second), "it goes on when the fault is over")
	left, err := h.Remains(fault)
	require.NoError(t, err)
	require.Empty(t, left)

	t.Run("with an agent that is killed", func(t *testing.T) {
		next := inside()
		last := inside()
		r := n.reads(t, dir)
		a := run(t, "agent", encode(t, r), "")
		waiting := next()
		require.False(t, finished(waiting, 500*time.Millisecond))
		a.kill()
		require.True(t, finished(waiting, time.Second))
		require.True(t, finished(last(), 5*time.Second))
	})
	t.Run("with an agent that is frozen with all in its cgroups", func(t *testing.T) {
		t.Setenv(leaves, cgroups)
		next := inside()
		last := inside()
		r := n.reads(t, dir)
		freeze := confine(t, func() { run(t, "agent", encode(t, r), "") })
		waiting := next()
		require.False(t, finished(waiting, 500*time.Millisecond))
		freeze()
		require.True(t, finished(waiting, Lease+2*time.Second))
		require.True(t, finished(last(), 5*time.Second))
	})
	t.Run("programs are not held up with the data", func(t *testing.T) {
		n := newNode(t, 1<<30, 2000, "/")
		r := n.reads(t, "/")
		err := New("/proc").Prepare(&change.Change{Class: change.Load, Load: &r})
		require.ErrorContains(t, err, "put the data on its own volume")
	})
}

func TestAServerThatIsFullOfConnections(t *testing.T) {
	o := dbserver.Options{
		Dir: "/srv/test/flood", Address: "127.0.0.1", Port: int(dbserver.Port(t)), Cgroup: dbserver.Cgroup(t),
		Args: []string{"--max-connections=20", "--connect-timeout=3"},
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(o.Dir)) })
	s, err := dbserver.StartMariaDB(t.Context(), o)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Stop()) }()
	ask := func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		out, err := s.Query(ctx, "SELECT 'well'")
		if err != nil {
			return err.Error()
		}
		return out
	}
	require.Equal(t, "well", ask())
	established := func() (n int) {
		b, err := os.ReadFile("/proc/net/tcp")
		require.NoError(t, err)
		for line := range strings.Lines(string(b)) {
			if f := strings.Fields(line); f[1] == fmt.Sprintf("0100007F:%04X", o.Port) && f[3] == "01" {
				n++
			}
		}
		return n
	}

	r := change.LoadRule{Resource: change.Connections, PID: s.PID, Life: s.PID, Count: 100, Deadline: bootTime() + time.Minute}
	r.Address = netip.AddrPortFrom(netip.MustParseAddr(o.Address), uint16(o.Port))
	h, fault := begin(t, &r)
	full := func() bool { return strings.Contains(ask(), "Too many connections") }
	require.Eventually(t, full, 45*time.Second, 100*time.Millisecond)
	time.Sleep(4 * time.Second) // the server ends those that do not log in, and gets others
	// A client can get in before the fault has replaced a closed connection.
	require.Eventually(t, full, 45*time.Second, 100*time.Millisecond)
	hits, err := h.Hits(fault)
	require.NoError(t, err)
	require.Positive(t, hits)
	require.NoError(t, h.Revert(fault))
	require.Eventually(t, func() bool { return ask() == "well" }, 45*time.Second, 100*time.Millisecond)
	require.Eventually(t, func() bool { return established() == 0 }, 45*time.Second, 10*time.Millisecond)
}

func TestReadsCanBeHeldUpHere(t *testing.T) {
	detail, err := ProbeReads()
	require.NoError(t, err)
	require.Contains(t, detail, "was blocked")
}

// TestTheNextServerFindsItsPortTaken ends a server under the fault, and starts another.
func TestTheNextServerFindsItsPortTaken(t *testing.T) {
	l, err := net.Listen("tcp4", ":0") // which leaves the port to others by IPv6
	require.NoError(t, err)
	port := l.Addr().(*net.TCPAddr).AddrPort().Port()
	client, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	require.NoError(t, err)
	defer client.Close()
	served, err := l.Accept()
	require.NoError(t, err)

	r := change.LoadRule{Resource: change.Port, PID: os.Getpid(), Life: os.Getpid(), Deadline: bootTime() + time.Minute}
	r.Address = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)
	h, fault := begin(t, &r)
	time.Sleep(500 * time.Millisecond)
	hits, err := h.Hits(fault)
	require.NoError(t, err)
	require.Zero(t, hits, "a server that runs keeps its port")
	require.NoError(t, served.Close())
	require.NoError(t, l.Close())
	require.Eventually(t, func() bool {
		hits, err := h.Hits(fault)
		return err == nil && hits == 2
	}, 45*time.Second, time.Millisecond)
	_, err = net.Listen("tcp", fmt.Sprintf(":%d", port))
	require.ErrorIs(t, err, syscall.EADDRINUSE)
	if c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
		_, err = c.Read(make([]byte, 1))
		require.Error(t, err, "nobody is served")
		require.NoError(t, c.Close())
	}
	require.NoError(t, h.Revert(fault))
	l, err = net.Listen("tcp", fmt.Sprintf(":%d", port))
	require.NoError(t, err)
	require.NoError(t, l.Close())
}

func TestAKilledAgentLeavesThePort(t *testing.T) {
	l, err := net.Listen("tcp4", ":0")
	require.NoError(t, err)
	port := l.Addr().(*net.TCPAddr).AddrPort().Port()
	require.NoError(t, l.Close())
	pod := run(t, "database", "", "")
	r := change.LoadRule{Resource: change.Port, PID: pod.Process.Pid, Life: pod.Process.Pid, Deadline: bootTime() + time.Minute}
	r.Address = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)
	a := run(t, "agent", encode(t, r), "")
	listen := func() error {
		l, err := net.Listen("tcp4", fmt.Sprintf(":%d", port))
		if err == nil {
			err = l.Close()
		}
		return err
	}
	require.Eventually(t, func() bool { return errors.Is(listen(), syscall.EADDRINUSE) }, 45*time.Second, 10*time.Millisecond)
	a.kill()
	requireGone(t, r, time.Second)
	// An exiting process loses its command line before its sockets (do_exit in kernel/exit.c).
	require.Eventually(t, func() bool { return listen() == nil }, 45*time.Second, 10*time.Millisecond)
	require.NoError(t, pod.Process.Signal(syscall.Signal(0)), "the pod lives")
}
