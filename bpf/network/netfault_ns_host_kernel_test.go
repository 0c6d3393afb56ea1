//go:build kernel || kernelv1

package network

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// hostServerEnv makes the test binary act as a database on the host network.
const hostServerEnv = "MOORING_TEST_HOST_SERVER"

// The addresses of the node, of its macvlan interface, of a pod on its bridge, and of another machine.
const (
	nodeIP   = "10.61.0.1"
	shimIP   = "10.61.1.1"
	bridgeIP = "10.61.2.1"
	remoteIP = "10.61.0.2"
)

// runHostServer executes commands from the standard input, and answers each with an error or "<nil>".
func runHostServer() {
	connections := map[string]net.Conn{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var err error
		switch f := strings.Fields(lines.Text()); f[0] {
		case "listen": // ADDRESS
			var l net.Listener

			l, err = net.Listen("tcp", f[1])
			if err == nil {
				go serveEcho(l)
			}
		case "dial": // NAME NETWORK ADDRESS TIMEOUT
			limit, _ := time.ParseDuration(f[4])
			connections[f[1]], err = dialQuietly(f[2], f[3], limit)
		case "echo": // NAME TIMEOUT
			limit, _ := time.ParseDuration(f[2])
			err = roundTrip(connections[f[1]], limit)
		}
		fmt.Println(err)
	}
	os.Exit(0)
}

// dialQuietly connects without keep-alive probes, which the faults would count.
func dialQuietly(network, address string, limit time.Duration) (net.Conn, error) {
	return (&net.Dialer{Timeout: limit, KeepAlive: -1}).Dial(network, address)
}

func serveEcho(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		_ = c.(*net.TCPConn).SetKeepAlive(false) // fails only if the client has gone
		go func() {
			defer c.Close()
			_, _ = io.Copy(c, c)
		}()
	}
}

// roundTrip sends a unique message and waits for its echo, skipping the late echoes of earlier ones.
func roundTrip(c net.Conn, limit time.Duration) error {
	want := fmt.Sprintf("%020d", kernel.BootTime())
	if err := c.SetDeadline(time.Now().Add(limit)); err != nil {
		return err
	}
	_, err := io.WriteString(c, want)
	for got := make([]byte, len(want)); err == nil && string(got) != want; {
		_, err = io.ReadFull(c, got)
	}
	return err
}

// hostServer is a process on the host network in its own cgroup.
type hostServer struct {
	stdin  io.Writer
	stdout *bufio.Reader
	base   change.NetRule
}

func startHostServer(t *testing.T, version int, dir, address string) *hostServer {
	t.Helper()
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), hostServerEnv+"=1")
	stdin, err1 := cmd.StdinPipe()
	stdout, err2 := cmd.StdoutPipe()
	require.NoError(t, errors.Join(err1, err2, cmd.Start()))
	t.Cleanup(func() { stopProcess(cmd) })
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(cmd.Process.Pid)), 0))
	var stat unix.Stat_t
	require.NoError(t, unix.Stat(dir, &stat))
	s := &hostServer{stdin: stdin, stdout: bufio.NewReader(stdout), base: change.NetRule{
		Namespace: namespaceOf(t, cmd.Process.Pid), Sockets: &change.NetSockets{Version: version, CgroupID: stat.Ino, Dir: dir},
	}}
	require.NoError(t, s.do("listen", address))
	return s
}

func (s *hostServer) do(command ...any) error {
	if _, err := fmt.Fprintln(s.stdin, command...); err != nil {
		return err
	}
	answer, err := s.stdout.ReadString('\n')
	if err == nil && answer != "<nil>\n" {
		err = errors.New(answer)
	}
	return err
}

func (s *hostServer) rule(r change.NetRule) change.NetRule {
	r.Namespace = s.base.Namespace
	r.Sockets = s.base.Sockets
	return r
}

func dialFrom(t *testing.T, namespace, network, address string) (c net.Conn) {
	t.Helper()
	require.NoError(t, insideOf(namespace, func() (err error) {
		c, err = dialQuietly(network, address, replyLimit)
		return err
	}))
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c
}

// startHostNetwork connects the test's namespace, as a node, to another machine with echo servers and to a pod.
func startHostNetwork(t *testing.T) {
	addNamespace(t, "remote")
	addNamespace(t, "bridged")
	ipBatch(t, "", "link add nic up type veth peer name eth0 netns remote", "addr add "+nodeIP+"/24 dev nic",
		"link add shim link nic up type macvlan mode bridge", "addr add "+shimIP+"/24 dev shim",
		"link add cni up type bridge", "addr add "+bridgeIP+"/24 dev cni",
		"link add port master cni up type veth peer name eth0 netns bridged")
	t.Cleanup(func() { ipBatch(t, "", "link del nic", "link del port", "link del cni") })
	// Each address must resolve to its own interface.
	for _, name := range []string{"nic", "shim"} {
		require.NoError(t, os.WriteFile("/proc/sys/net/ipv4/conf/"+name+"/arp_ignore", []byte("1"), 0))
	}

	iproute(t, "tc qdisc add dev nic root handle 1: pfifo limit 1000")
	ipBatch(t, "remote", "addr add "+remoteIP+"/24 dev eth0", "addr add 10.61.1.2/24 dev eth0", "link set eth0 up")
	ipBatch(t, "bridged", "addr add 10.61.2.2/24 dev eth0", "link set eth0 up")
	require.NoError(t, insideOf("remote", func() error {
		tcp, err1 := net.Listen("tcp", remoteIP+":5432")
		udp, err2 := net.ListenPacket("udp", remoteIP+":53")
		if err := errors.Join(err1, err2); err != nil {
			return err
		}

		t.Cleanup(func() { require.NoError(t, errors.Join(tcp.Close(), udp.Close())) })
		go serveEcho(tcp)
		go func() {
			for buf := make([]byte, 64); ; {
				n, from, err := udp.ReadFrom(buf)
				if err != nil {
					return
				}
				_, _ = udp.WriteTo(buf[:n], from)
			}
		}()
		return nil
	}))
}

// startBystander exchanges datagrams over the NIC from outside both databases, as the kubelet or SSH would. Nothing is
// retransmitted, so each lost packet shows. The returned function stops it and checks the counts.
func startBystander(t *testing.T) (stop func()) {
	c, err := net.Dial("udp", remoteIP+":53")
	require.NoError(t, err)
	var stopping atomic.Bool
	done := make(chan error)
	count := 0
	go func() {
		var err error
		for ; err == nil && !stopping.Load(); count++ {
			err = roundTrip(c, replyLimit)
			time.Sleep(time.Millisecond)
		}
		done <- errors.Join(err, c.Close())
	}()
	return func() {
		stopping.Store(true)
		require.NoError(t, <-done, "datagram %d of the bystander was lost", count)
		t.Logf("the bystander lost none of %d datagrams", count)
		require.Greater(t, count, 100)
	}
}

// nicRoot returns the root qdisc of the NIC with its drop counter.
func nicRoot(t *testing.T) string {
	var all []struct {
		Kind, Handle string
		Root         bool
		Drops        int
	}
	require.NoError(t, json.Unmarshal([]byte(iproute(t, "tc -json -stats qdisc show dev nic root")), &all))
	return fmt.Sprint(all)
}

// testHostNetwork runs two databases on the host network. newCgroup returns a new cgroup of the given version.
func testHostNetwork(t *testing.T, version int, newCgroup func() string) {
	startHostNetwork(t)
	db := startHostServer(t, version, newCgroup(), ":6001")
	other := startHostServer(t, version, newCgroup(), nodeIP+":6002")
	// The port of the other database, at another address.
	sshd, err := net.Listen("tcp", shimIP+":6002")
	require.NoError(t, err)
	defer sshd.Close()
	go serveEcho(sshd)
	clients := []net.Conn{
		dialFrom(t, "remote", "tcp", nodeIP+":6001"), dialFrom(t, "remote", "tcp", shimIP+":6001"),
		dialFrom(t, "bridged", "tcp", bridgeIP+":6001"),
	}
	otherClient := dialFrom(t, "remote", "tcp", nodeIP+":6002")
	ssh := dialFrom(t, "remote", "tcp", shimIP+":6002")
	for _, s := range []*hostServer{db, other} {
		require.NoError(t, s.do("dial", "replication", "tcp", remoteIP+":5432", replyLimit))
		require.NoError(t, s.do("dial", "dns", "udp", remoteIP+":53", replyLimit))
	}
	// exchanges are all kinds of the instance's traffic, and neighbors those of the other processes.
	exchanges := []func(time.Duration) error{
		func(limit time.Duration) error { return db.do("echo", "replication", limit) },
		func(limit time.Duration) error { return db.do("echo", "dns", limit) },
		func(limit time.Duration) error { return db.do("dial", "new", "tcp", remoteIP+":5432", limit) },
	}
	for _, c := range clients {
		exchanges = append(exchanges, func(limit time.Duration) error { return roundTrip(c, limit) })
	}
	neighbors := func(t *testing.T) {
		for range 10 {
			require.NoError(t, errors.Join(roundTrip(otherClient, replyLimit), roundTrip(ssh, replyLimit),
				other.do("echo", "replication", replyLimit), other.do("echo", "dns", replyLimit),
				other.do("dial", "new", "tcp", remoteIP+":5432", replyLimit)))
		}
	}
	n := newNamespaceFaults(t)
	// The first fault on a node adds the clsact qdiscs, which briefly stops the NIC's queues.
	require.NoError(t, n.Remove(inject(t, n, db.rule(change.NetRule{LossPPM: 1, Ports: []uint16{1}}))))
	root := nicRoot(t)
	qdiscs := iproute(t, "tc qdisc show")
	stopBystander := startBystander(t)

	t.Run("only the instance's packets are counted", func(t *testing.T) {
		r := inject(t, n, db.rule(change.NetRule{LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets}))
		neighbors(t)
		require.Zero(t, hitsOf(t, n, r))
		require.Error(t, db.do("echo", "dns", silence))
		require.EqualValues(t, 1, hitsOf(t, n, r))
	})
	for name, r := range map[string]change.NetRule{
		"ingress loss": {LossPPM: allPackets}, "egress loss": {Sent: change.Drop, SentPPM: allPackets},
	} {
		t.Run(name, func(t *testing.T) {
			inject(t, n, db.rule(r))
			for i, try := range exchanges {
				require.ErrorContains(t, try(faultDelay), "timeout", "exchange %d", i)
			}
			neighbors(t)
		})
	}
	t.Run("each database has its own fault", func(t *testing.T) {
		inject(t, n, db.rule(change.NetRule{Delay: faultDelay, Delayed: change.BothDirections}))
		theirs := inject(t, n, other.rule(change.NetRule{Delay: time.Millisecond, Delayed: change.BothDirections}))
		took := func(limit time.Duration, try func(time.Duration) error) time.Duration {
			return kerneltest.Fastest(limit, func() time.Duration {
				start := time.Now()
				require.NoError(t, try(replyLimit))
				return time.Since(start)
			})
		}
		for i, try := range exchanges {
			require.NoError(t, try(replyLimit)) // lets TCP recover from the losses
			rtt := took(3*faultDelay, try)
			require.GreaterOrEqual(t, rtt, 2*faultDelay, "exchange %d", i)
			require.Less(t, rtt, 3*faultDelay, "exchange %d", i)
		}
		require.NoError(t, roundTrip(ssh, replyLimit))
		require.Zero(t, hitsOf(t, n, theirs))
		require.Less(t, took(faultDelay, func(limit time.Duration) error { return other.do("echo", "dns", limit) }), faultDelay)
		require.Positive(t, hitsOf(t, n, theirs))

		partition := inject(t, n, db.rule(change.NetRule{Place: 1, LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets}))
		neighbors(t)
		require.NoError(t, n.Remove(theirs))
		require.Error(t, db.do("echo", "dns", silence))
		require.NoError(t, n.Remove(partition))
		require.NoError(t, db.do("dial", "dns", "udp", remoteIP+":53", replyLimit))
		require.GreaterOrEqual(t, took(3*faultDelay, exchanges[1]), 2*faultDelay, "the remaining fault still finds new sockets")
	})
	t.Run("the next agent removes a fault", func(t *testing.T) {
		dead := NewNamespaceFaults("/proc")
		r := db.rule(change.NetRule{Delay: faultDelay, Deadline: kernel.BootTime() + time.Hour})
		require.NoError(t, errors.Join(dead.Set(r), dead.Close(), n.Remove(r)))
		left, err := n.Describe(r)
		require.NoError(t, err)
		require.Empty(t, left)
	})
	stopBystander()
	require.Equal(t, root, nicRoot(t))
	require.Contains(t, root, "{pfifo 1: true ")
	require.Equal(t, qdiscs, iproute(t, "tc qdisc show"))
	require.Empty(t, iproute(t, "tc filter show dev nic ingress")+iproute(t, "tc filter show dev nic egress"))

	loss := db.rule(change.NetRule{LossPPM: allPackets})
	if version == 1 {
		id, err := readClassID(loss.Sockets)
		require.NoError(t, err)
		require.Zero(t, id)
		require.NoError(t, writeClassID(loss.Sockets, 0x10001))
		require.ErrorContains(t, n.Check(loss), "other software has set")
	}
	loss.Sockets = other.base.Sockets
	require.ErrorContains(t, n.Check(loss), loss.Sockets.Dir, "the process is not in that cgroup")
	loss.Sockets = nil
	require.ErrorContains(t, n.Check(loss), "would affect every process")
}
