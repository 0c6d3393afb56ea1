//go:build kernel

package probe

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// podEnv makes the test binary, when run by TestOnePortInTwoPods, play a
// database and its client in a network namespace. Its value is their statement.
const podEnv = "MOORING_TEST_POD"

// podPort is the same in each.
const podPort = 5432

func TestOnePortInTwoPods(t *testing.T) {
	if text := os.Getenv(podEnv); text != "" {
		playPod(t, text)
		return
	}

	for _, mode := range testModes(t) {
		timer := openTimer(t, mode)
		for _, byProcess := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, by process %v", mode, byProcess), func(t *testing.T) {
				a := startPod(t, "a", "SELECT 1")
				b := startPod(t, "b", "DELETE FROM t")
				watched := []Watched{a.Watched, b.Watched}
				for i := range watched {
					if byProcess {
						watched[i].CgroupID = 0
					}
				}

				require.NoError(t, timer.Set(watched))
				a.play(t, 7)
				b.play(t, 11)
				a.play(t, 2)
				requireCounts(t, timer, "a", counts{"select": 9})
				requireCounts(t, timer, "b", counts{"delete": 11})
				require.NoError(t, timer.Set(nil))
			})
		}
	}
}

// pod is a process in a cgroup and a network namespace of its own.
type pod struct {
	Watched
	in  io.Writer
	out *bufio.Reader
}

func startPod(t *testing.T, id, text string) *pod {
	t.Helper()
	cgroup := dbserver.Cgroup(t)
	dir, err := os.Open(cgroup)
	require.NoError(t, err)
	defer dir.Close()
	cmd := exec.Command("/proc/self/exe", "-test.run=^TestOnePortInTwoPods$")
	cmd.Env = append(os.Environ(), podEnv+"="+text)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET, UseCgroupFD: true, CgroupFD: int(dir.Fd()), Pdeathsig: syscall.SIGKILL,
	}
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, dbserver.Launch(cmd.Start))
	t.Cleanup(func() {
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // killed
	})
	p := &pod{in: in, out: bufio.NewReader(out), Watched: Watched{
		ID: id, Protocol: ProtocolPostgres, Ports: []uint16{podPort},
		CgroupID: dbserver.CgroupID(t, cgroup), PIDs: []int{cmd.Process.Pid},
	}}
	p.hears(t, "ready")
	return p
}

func (p *pod) hears(t *testing.T, want string) {
	t.Helper()
	line, err := p.out.ReadString('\n')
	require.NoError(t, err, line)
	require.Equal(t, want+"\n", line)
}

// play has the pod's client ask so many times.
func (p *pod) play(t *testing.T, times int) {
	t.Helper()
	_, err := fmt.Fprintln(p.in, times)
	require.NoError(t, err)
	p.hears(t, "played")
}

// playPod asks as often as each line of the standard input says.
func playPod(t *testing.T, text string) {
	lo, err := netlink.LinkByName("lo")
	require.NoError(t, err)
	require.NoError(t, netlink.LinkSetUp(lo))
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: podPort})
	require.NoError(t, err)
	fmt.Println("ready")
	for {
		var times int
		_, err := fmt.Scanln(&times)
		require.NoError(t, err)
		c, err := wire.Open(t.Context(), l, wire.RecvSend)
		require.NoError(t, err)
		for range times {
			require.NoError(t, c.Ask(pgAsk(text), pgAnswer("DONE")))
		}
		require.NoError(t, c.Close())
		fmt.Println("played")
	}
}
