//go:build kernel

package discovery

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const scriptedVariable = "MOORING_TEST_SCRIPTED_SERVER"

// serveScripted replaces its listener for each port that it reads, and answers with the result.
func serveScripted() {
	for fd := -1; ; {
		var port int
		if _, err := fmt.Scanln(&port); err != nil {
			return
		}
		unix.Close(fd)
		fd, _ = unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
		fmt.Println(unix.Bind(fd, &unix.SockaddrInet4{Port: port}) == nil && unix.Listen(fd, 1) == nil)
	}
}

func TestTheNextScanSeesEachChangeAndSkipsTheRest(t *testing.T) {
	if os.Getenv(scriptedVariable) != "" {
		serveScripted()
		return
	}
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `read line; exec "$0" -test.run "$1"`, self, t.Name())
	cmd.Env = []string{scriptedVariable + "=1"}
	cmd.SysProcAttr = &unix.SysProcAttr{Cloneflags: unix.CLONE_NEWNET}
	orders, err := cmd.StdinPipe()
	require.NoError(t, err)
	answers, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	pid := cmd.Process.Pid

	s := newScanner(Options{HostPID: os.Getpid()})
	// A supervised gateway can be the child of a process with the same executable.
	s.byExecutable = map[string]state.Engine{filepath.Base(self): supervisedEngine()}
	ports := func() []uint16 {
		s.lastFull = time.Now()
		v, err := s.scan(t.Context())
		require.NoError(t, err)
		if i := slices.IndexFunc(v.servers, func(srv server) bool { return srv.pid == pid }); i >= 0 {
			return v.servers[i].ports
		}
		return nil
	}
	require.Empty(t, ports())

	fmt.Fprintln(orders)
	for _, port := range []uint16{7001, 7002} {
		fmt.Fprintln(orders, port)
		var listens bool
		_, err := fmt.Fscanln(answers, &listens)
		require.NoError(t, err)
		require.True(t, listens)
		require.Eventually(t, func() bool { return cpuTime(pid) != s.table[pid].cpuTime }, time.Minute, time.Millisecond)
		require.Equal(t, []uint16{port}, ports())
		require.Eventually(t, func() bool {
			before := s.listening[s.table[pid].netns]
			return len(ports()) == 1 && s.listening[s.table[pid].netns] == before
		}, time.Minute, 10*time.Millisecond, "the sockets of a sleeping server are not listed")
	}

	impostor := s.table[pid]
	impostor.inode = impostor.inode + 1
	impostor.executable = "former"
	impostor.worker = true
	require.Equal(t, []uint16{7002}, ports(), "the PID was reused")

	require.NoError(t, orders.Close())
	require.NoError(t, cmd.Wait())
	require.Empty(t, ports())
	require.NotContains(t, s.table, pid)
}

func supervisedEngine() state.Engine {
	all := Engines()
	return all[slices.IndexFunc(all, func(e state.Engine) bool { return e.Gateway() && e.Traits().Supervised })]
}
