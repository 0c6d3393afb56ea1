//go:build kernel

package network

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/link"
	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// testPod is a network namespace with one process in it.
type testPod struct {
	name    string
	process *exec.Cmd
	id      *change.NetNamespace
}

func startTestPod(t *testing.T, name string) *testPod {
	t.Helper()
	addNamespace(t, name)
	return enterPod(t, name)
}

// enterPod starts another process in the namespace of a pod.
func enterPod(t *testing.T, name string) *testPod {
	t.Helper()
	p := &testPod{name: name, process: exec.Command("sleep", "3600")}
	require.NoError(t, insideOf(name, p.process.Start))
	t.Cleanup(func() { stopProcess(p.process) })
	p.id = namespaceOf(t, p.process.Process.Pid)
	return p
}

// rule returns r for the pod.
func (p *testPod) rule(r change.NetRule) change.NetRule {
	r.Namespace = p.id
	return r
}

// state is what iproute2 reports about the pod's qdiscs, and therefore its interfaces.
func (p *testPod) state(t *testing.T) string { return runIn(t, p.name, "", "tc", "qdisc", "show") }

// udpPath is a client and an echo server at one address of a pod.
type udpPath struct {
	client   *net.UDPConn
	received atomic.Int64
	arrival  atomic.Int64 // of the last datagram, on the boot clock
}

func (p *testPod) path(t *testing.T, client, address string) *udpPath {
	t.Helper()
	u := &udpPath{}
	var server *net.UDPConn
	require.NoError(t, insideOf(p.name, func() (err error) {
		server, err = net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(address)})
		return err
	}))
	require.NoError(t, insideOf(client, func() (err error) {
		u.client, err = net.DialUDP("udp", nil, server.LocalAddr().(*net.UDPAddr))
		return err
	}))
	t.Cleanup(func() { require.NoError(t, errors.Join(server.Close(), u.client.Close())) })
	growReceiveBuffer(t, server)
	growReceiveBuffer(t, u.client)
	go func() {
		buf := make([]byte, 2048)
		for {
			n, from, err := server.ReadFromUDP(buf)
			if err != nil {
				return
			}
			u.arrival.Store(int64(kernel.BootTime()))
			u.received.Add(1)
			_, _ = server.WriteToUDP(buf[:n], from)
		}
	}()
	u.legs(t)
	return u
}

func (u *udpPath) echo(size int, limit time.Duration) error {
	if _, err := u.client.Write(make([]byte, size)); err != nil {
		return err
	}
	if err := u.client.SetReadDeadline(time.Now().Add(limit)); err != nil {
		return err
	}
	_, err := u.client.Read(make([]byte, size))
	return err
}

// legs returns how long a datagram takes to the pod and back from it.
func (u *udpPath) legs(t *testing.T) (in, out time.Duration) {
	t.Helper()
	sent := kernel.BootTime()
	require.NoError(t, u.echo(1, replyLimit))
	arrived := time.Duration(u.arrival.Load())
	return arrived - sent, kernel.BootTime() - arrived
}

// requireDelays checks that each leg is delayed exactly once, or not at all.
func (u *udpPath) requireDelays(t *testing.T, in, out time.Duration) {
	t.Helper()
	excess := kerneltest.Fastest(faultDelay/2, func() time.Duration {
		gotIn, gotOut := u.legs(t)
		require.GreaterOrEqual(t, gotIn, in)
		require.GreaterOrEqual(t, gotOut, out)
		return gotIn - in + gotOut - out
	})
	require.Less(t, excess, faultDelay/2)
}

// requireLoss checks that no reply comes, and whether the request arrives.
func (u *udpPath) requireLoss(t *testing.T, arrives bool) {
	t.Helper()
	before := u.received.Load()
	require.Error(t, u.echo(1, silence))
	if arrives {
		require.Eventually(t, func() bool { return u.received.Load() == before+1 }, replyLimit, time.Millisecond)
	} else {
		require.Equal(t, before, u.received.Load())
	}
}

// testDrops and testDelays try each direction on every path.
func testDrops(t *testing.T, n *NamespaceFaults, pod *testPod, paths ...*udpPath) {
	for name, r := range map[string]change.NetRule{
		"ingress loss": {LossPPM: allPackets}, "egress loss": {Sent: change.Drop, SentPPM: allPackets},
	} {
		t.Run(name, func(t *testing.T) {
			r := inject(t, n, pod.rule(r))
			for _, u := range paths {
				u.requireLoss(t, r.Sent != "")
			}
			require.Eventually(t, func() bool { return hitsOf(t, n, r) >= uint64(len(paths)) }, replyLimit, time.Millisecond)
		})
	}
}

func testDelays(t *testing.T, n *NamespaceFaults, pod *testPod, paths ...*udpPath) {
	for direction, want := range map[change.Direction][2]time.Duration{
		change.Ingress: {faultDelay, 0}, change.Egress: {0, faultDelay}, change.BothDirections: {faultDelay, faultDelay},
	} {
		t.Run("delay "+cmp.Or(string(direction), "ingress"), func(t *testing.T) {
			inject(t, n, pod.rule(change.NetRule{Delay: faultDelay, Delayed: direction}))
			for _, u := range paths {
				u.requireDelays(t, want[0], want[1])
			}
		})
	}
}

// startVethPod returns a pod whose only interface leads to the namespace client.
func startVethPod(t *testing.T) (*testPod, *udpPath) {
	addNamespace(t, "client")
	pod := startTestPod(t, "pod")
	ipBatch(t, "client", "link add veth0 up type veth peer name eth0 netns pod", "addr add 10.60.0.1/24 dev veth0")
	ipBatch(t, "pod", "addr add 10.60.0.2/24 dev eth0", "link set eth0 up")
	return pod, pod.path(t, "client", "10.60.0.2")
}

func TestNamespaceFaultsCoverEveryInterface(t *testing.T) {
	pod, veth := startVethPod(t)
	neighbor := startTestPod(t, "neighbor")
	addNamespace(t, "node")
	ipBatch(t, "node",
		"link add nic1 up type veth peer name lan1 netns client", "link add nic2 up type veth peer name lan2 netns client",
		"link add net1 link nic1 netns pod type macvlan mode bridge", "link add net2 link nic2 netns pod type ipvlan mode l2",
		"link add net1 link nic1 netns neighbor type macvlan mode bridge")
	ipBatch(t, "client", "addr add 10.60.1.1/24 dev lan1", "addr add fd60::1/64 dev lan2 nodad", "link set lan1 up", "link set lan2 up",
		"link add link lan1 name lan1.7 up type vlan id 7", "addr add 10.60.7.1/24 dev lan1.7")
	ipBatch(t, "pod", "addr add 10.60.1.2/24 dev net1", "addr add fd60::2/64 dev net2 nodad", "link set net1 up", "link set net2 up")
	ipBatch(t, "neighbor", "addr add 10.60.1.3/24 dev net1", "link set net1 up")
	paths := []*udpPath{veth, pod.path(t, "client", "10.60.1.2"), pod.path(t, "client", "fd60::2")}
	other := neighbor.path(t, "client", "10.60.1.3")
	otherState := neighbor.state(t)
	n := newNamespaceFaults(t)
	before := pod.state(t)

	testDrops(t, n, pod, paths...)
	testDelays(t, n, pod, paths...)
	require.Equal(t, before, pod.state(t))

	t.Run("a neighbor and a spared address are not affected", func(t *testing.T) {
		spared := []netip.Addr{netip.MustParseAddr("10.60.0.1")}
		inject(t, n, pod.rule(change.NetRule{LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets, Spared: spared}))
		other.legs(t)
		veth.legs(t)
		paths[1].requireLoss(t, false)
	})
	t.Run("a new interface is covered, and a stacked one once", func(t *testing.T) {
		inject(t, n, pod.rule(change.NetRule{Delay: faultDelay, Delayed: change.BothDirections}))
		ipBatch(t, "pod", "link add link net1 name net1.7 up type vlan id 7", "addr add 10.60.7.2/24 dev net1.7")
		require.NoError(t, n.Refresh())
		pod.path(t, "client", "10.60.7.2").requireDelays(t, faultDelay, faultDelay)
		other.requireDelays(t, 0, 0)
		require.Equal(t, otherState, neighbor.state(t))
	})
	t.Run("ipvlan without an ingress hook is rejected", func(t *testing.T) {
		ipBatch(t, "pod", "link set net2 type ipvlan mode l3s")
		require.ErrorContains(t, n.Check(pod.rule(change.NetRule{LossPPM: 1})), `"net2" uses ipvlan mode l3s`)
	})
	t.Run("ipvlan next to its parent is rejected", func(t *testing.T) {
		ipBatch(t, "pod", "link del net2", "link add net3 link eth0 up type ipvlan mode l2")
		require.ErrorContains(t, n.Check(pod.rule(change.NetRule{LossPPM: 1})), "in the same namespace as its parent")
	})
}

func TestNamespaceFaultEffects(t *testing.T) {
	pod, u := startVethPod(t)
	n := newNamespaceFaults(t)
	before := pod.state(t)
	t.Run("bandwidth", func(t *testing.T) {
		inject(t, n, pod.rule(change.NetRule{BytesPerSecond: 5000}))
		sent := time.Now()
		require.NoError(t, u.echo(1000, replyLimit))
		require.GreaterOrEqual(t, time.Since(sent), 200*time.Millisecond)
	})
	// This case counts all packets to the client, so it runs before any TCP connection exists.
	t.Run("a delayed packet meets each fault once", func(t *testing.T) {
		peer := prefixes("10.60.0.1/32")
		wide := inject(t, n, pod.rule(change.NetRule{Delay: faultDelay, Delayed: change.BothDirections}))
		narrow := inject(t, n, pod.rule(change.NetRule{Place: 1, Delay: 2 * faultDelay, Delayed: change.Egress, Peers: peer}))
		u.legs(t)
		require.EqualValues(t, 1, hitsOf(t, n, narrow))
		u.requireDelays(t, faultDelay, 2*faultDelay)
		require.NoError(t, n.Remove(wide))
		u.requireDelays(t, 0, 2*faultDelay)
	})
	t.Run("refused and reset connections", func(t *testing.T) {
		server := startTCPEcho(t, pod.name, "10.60.0.2")
		open := dialFrom(t, "client", "tcp", server.String())
		refuse := inject(t, n, pod.rule(change.NetRule{Sent: change.Refuse, SentPPM: allPackets}))
		require.ErrorIs(t, echoTCP("client", server, replyLimit), unix.ECONNREFUSED)
		require.NoError(t, roundTrip(open, replyLimit))
		reset := inject(t, n, pod.rule(change.NetRule{Place: 1, Sent: change.Reset, SentPPM: allPackets}))
		require.ErrorIs(t, roundTrip(open, replyLimit), unix.ECONNRESET)
		require.Positive(t, hitsOf(t, n, refuse))
		require.Positive(t, hitsOf(t, n, reset))
		require.NoError(t, errors.Join(n.Remove(refuse), n.Remove(reset)))
		require.NoError(t, echoTCP("client", server, replyLimit))
	})
	t.Run("delayed packets survive the removal", func(t *testing.T) {
		r := inject(t, n, pod.rule(change.NetRule{Delay: 5 * faultDelay}))
		received := u.received.Load()
		require.Error(t, u.echo(1, time.Millisecond))
		require.NoError(t, n.Remove(r))
		u.awaitReceived(t, received+1)
		u.countReplies(t) // the reply was not delayed, and the kernel drops what is sent while it deletes the hook
	})
	t.Run("corrupted packets do not reach the server", func(t *testing.T) {
		corrupt := pod.rule(change.NetRule{CorruptPPM: allPackets})
		if usesLegacyClassifiers() {
			require.ErrorIs(t, n.Set(corrupt), errLegacyClassifiers)
			return
		}

		inject(t, n, corrupt)
		before := u.received.Load()
		for range 50 {
			_ = u.echo(1400, time.Millisecond)
		}

		time.Sleep(silence)
		require.Less(t, u.received.Load()-before, int64(10), "only a change in the Ethernet header goes unnoticed")
	})
	t.Run("duplication", func(t *testing.T) {
		u := pod.path(t, "client", "10.60.0.2")
		inject(t, n, pod.rule(change.NetRule{DuplicatePPM: allPackets}))
		u.legs(t)
		require.Eventually(t, func() bool { return u.received.Load() == 3 }, replyLimit, time.Millisecond)
	})
	require.Equal(t, before, pod.state(t))
}

// attachPlugin attaches a program to an interface of a namespace as a network plugin would: with tcx where the kernel
// has it, and otherwise as a filter at the first priority.
func attachPlugin(t *testing.T, namespace, name string, attach ebpf.AttachType, code ...asm.Instruction) {
	t.Helper()
	program, err := ebpf.NewProgram(&ebpf.ProgramSpec{Type: ebpf.SchedCLS, License: "GPL", Instructions: code})
	require.NoError(t, err)
	defer program.Close()
	require.NoError(t, insideOf(namespace, func() error {
		l, err := netlink.LinkByName(name)
		if err != nil {
			return err
		}

		tcx, err := link.AttachTCX(link.TCXOptions{Interface: l.Attrs().Index, Program: program, Attach: attach})
		if err == nil {
			t.Logf("attached to %s with tcx", name)
			t.Cleanup(func() { require.NoError(t, tcx.Close()) })
		}
		if !errors.Is(err, ebpf.ErrNotSupported) {
			return err
		}
		if err := netlink.QdiscAdd(clsact(l.Attrs().Index)); err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}

		filter := &netlink.BpfFilter{
			FilterAttrs: netlink.FilterAttrs{
				LinkIndex: l.Attrs().Index, Parent: netlink.HANDLE_MIN_INGRESS, Handle: 1, Priority: 1, Protocol: unix.ETH_P_ALL,
			},
			Fd: program.FD(), Name: "plugin", DirectAction: true,
		}
		if attach == ebpf.AttachTCXEgress {
			filter.Parent = netlink.HANDLE_MIN_EGRESS
		}
		return netlink.FilterAdd(filter)
	}))
}

func verdict(action netlink.TcAct) []asm.Instruction {
	return []asm.Instruction{asm.Mov.Imm(asm.R0, int32(action)), asm.Return()}
}

// startRedirectedPod returns a pod whose packets are handled as by Cilium with eBPF host routing: the node's NIC
// redirects them into the pod, and a program on the host's veth redirects the replies to the NIC.
func startRedirectedPod(t *testing.T) (*testPod, *udpPath) {
	const (
		clientMAC = "02:00:00:00:00:01"
		podMAC    = "02:00:00:00:00:02"
	)
	addNamespace(t, "client")
	addNamespace(t, "node")
	pod := startTestPod(t, "pod")
	ipBatch(t, "node", "link add nic index 101 address "+podMAC+" up type veth peer name eth0 netns client",
		"link add lxc index 102 up type veth peer name eth0 netns pod")
	ipBatch(t, "client", "link set eth0 address "+clientMAC+" up", "addr add 10.60.0.1/24 dev eth0",
		"neigh add 10.60.0.2 lladdr "+podMAC+" dev eth0")
	ipBatch(t, "pod", "link set eth0 address "+podMAC+" up", "addr add 10.60.0.2/24 dev eth0",
		"neigh add 10.60.0.1 lladdr "+clientMAC+" dev eth0")
	redirect := func(helper asm.BuiltinFunc, index int32) []asm.Instruction {
		return []asm.Instruction{asm.Mov.Imm(asm.R1, index), asm.Mov.Imm(asm.R2, 0), helper.Call(), asm.Return()}
	}
	attachPlugin(t, "node", "nic", ebpf.AttachTCXIngress, redirect(asm.FnRedirectPeer, 102)...)
	attachPlugin(t, "node", "lxc", ebpf.AttachTCXIngress, redirect(asm.FnRedirect, 101)...)
	return pod, pod.path(t, "client", "10.60.0.2")
}

func TestHostProgramsCannotBypassAFault(t *testing.T) {
	for name, start := range map[string]func(*testing.T) (*testPod, *udpPath){
		"final verdicts": func(t *testing.T) (*testPod, *udpPath) {
			pod, u := startVethPod(t)
			attachPlugin(t, "client", "veth0", ebpf.AttachTCXIngress, verdict(netlink.TC_ACT_OK)...)
			attachPlugin(t, "client", "veth0", ebpf.AttachTCXEgress, verdict(netlink.TC_ACT_OK)...)
			return pod, u
		},
		// Replies arrive only through the host's program, so this also shows that delayed packets do not skip it.
		"redirects": startRedirectedPod,
	} {
		t.Run(name, func(t *testing.T) {
			pod, u := start(t)
			n := newNamespaceFaults(t)
			testDrops(t, n, pod, u)
			testDelays(t, n, pod, u)
		})
	}
}

func TestNamespaceFaultsRespectOtherSoftware(t *testing.T) {
	pod, u := startVethPod(t)
	n := newNamespaceFaults(t)
	loss := pod.rule(change.NetRule{LossPPM: allPackets, Deadline: kernel.BootTime() + time.Hour})
	runIn(t, pod.name, "", "tc", "qdisc", "add", "dev", "eth0", "clsact")
	before := pod.state(t)
	require.NoError(t, n.Remove(inject(t, n, loss)))
	require.Equal(t, before, pod.state(t), "an existing clsact qdisc stays")

	inject(t, n, loss)
	ipBatch(t, "pod", "link add net1 up type veth peer name net1 netns client")
	attachPlugin(t, "pod", "net1", ebpf.AttachTCXIngress, verdict(netlink.TC_ACT_OK)...)
	require.NoError(t, n.Refresh())
	require.Contains(t, n.Ended(loss), "of other software", "a fault that cannot cover a new interface ends")
	u.legs(t)

	require.NoError(t, n.Remove(loss))
	before = pod.state(t)
	require.ErrorContains(t, n.Set(loss), "of other software")
	require.Equal(t, before, pod.state(t))
	u.legs(t)
}

func TestNamespaceFaultsEndWithoutTheAgent(t *testing.T) {
	pod, u := startVethPod(t)
	before := pod.state(t)
	delay := pod.rule(change.NetRule{Delay: faultDelay, Delayed: change.BothDirections})
	loss := pod.rule(change.NetRule{Place: 1, LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets})

	dead := NewNamespaceFaults("/proc")
	deadline := kernel.BootTime() + time.Hour
	delay.Deadline = deadline
	loss.Deadline = deadline
	require.NoError(t, errors.Join(dead.Set(delay), dead.Set(loss), dead.Renew(time.Hour)))
	u.requireLoss(t, false)
	// A killed process closes its descriptors and writes nothing more.
	deadline = kernel.BootTime() + silence
	for _, f := range dead.active {
		require.NoError(t, f.setDeadline(deadline))
		f.close()
	}
	kerneltest.SleepUntil(t, deadline)
	u.requireDelays(t, 0, 0)
	require.Contains(t, pod.state(t), "netem")

	// The container restarts, so the journal's PID no longer leads to the namespace.
	restarted := enterPod(t, pod.name)
	next := newNamespaceFaults(t)
	stopProcess(pod.process)
	left, err := next.Describe(delay)
	require.NoError(t, err)
	require.Len(t, left, 5, "one queue and two filters for each fault")
	require.NoError(t, errors.Join(next.Remove(delay), next.Remove(loss)))
	require.Equal(t, before, pod.state(t))

	t.Run("a reused PID is not followed", func(t *testing.T) {
		active := inject(t, next, restarted.rule(loss))
		stale := loss
		stale.Namespace = &change.NetNamespace{Inode: 1, PID: restarted.id.PID, Started: restarted.id.Started}
		require.NoError(t, newNamespaceFaults(t).Remove(stale))
		u.requireLoss(t, false)
		_, err := next.Describe(stale)
		require.ErrorIs(t, err, ErrNoNamespace)
		require.ErrorContains(t, next.Check(stale), "has exited")
		stale.Namespace = &change.NetNamespace{Inode: active.Namespace.Inode, PID: restarted.id.PID, Started: 1}
		require.ErrorContains(t, next.Check(stale), "has exited")
	})
	t.Run("a deadline that has passed leaves nothing behind", func(t *testing.T) {
		late := restarted.rule(delay)
		late.Deadline = kernel.BootTime()
		require.ErrorContains(t, next.Set(late), "has passed")
		require.Equal(t, before, pod.state(t))
	})
}

func TestHostNetworkFaults(t *testing.T) {
	if os.Getenv(hostServerEnv) != "" {
		runHostServer()
	}
	testHostNetwork(t, 2, func() string { return dbserver.Cgroup(t) })
}
