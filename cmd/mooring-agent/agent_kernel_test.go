//go:build kernel

package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// TestMain lets the test binary stand in for the agent's own, which starts
// itself again as a keeper.
func TestMain(m *testing.M) {
	if os.Args[0] == "mooring-agent" {
		os.Exit(start(os.Args[1:], os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// noProbe is for agents that time no statements: verifying the probe takes 20 s on an emulated CPU.
const noProbe = "--probe=off"

// node is two Redis servers under one agent.
type node struct {
	t      *testing.T
	dir    string
	orders *dbserver.Database
	ledger *dbserver.Database
	agent  *rig.Agent
	client agentpb.AgentClient
}

func newNode(t *testing.T) *node { return newNodeOn(t, dbserver.Dir(t)) }

// newNodeOn has the data of orders in a directory of the caller's choice.
func newNodeOn(t *testing.T, orders string) *node {
	// On a disk, as an agent's state is: the timer of block requests is tried there.
	dir, err := os.MkdirTemp("/scratch", "agent")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	dbserver.Run(t, "modprobe", "dm-mod") // as on any node with LVM
	process, err := rig.NewAgent("/proc/self/exe", dir)
	require.NoError(t, err)
	n := &node{t: t, dir: dir, agent: process}
	n.orders = dbserver.Redis(t, orders, dbserver.Port(t), dbserver.Cgroup(t))
	n.ledger = dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	// The default backoff grows to two minutes while an agent starts.
	retry := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second},
		MinConnectTimeout: time.Minute,
	}
	conn, err := grpc.NewClient("unix:"+n.agent.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(retry))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close()) })
	n.client = agentpb.NewAgentClient(conn)
	t.Cleanup(func() {
		if n.agent.Process != nil {
			n.end(syscall.SIGKILL)
		}
		// Whatever a failed test left frozen must thaw, or nothing ends.
		for _, db := range []*dbserver.Database{n.orders, n.ledger} {
			_ = os.WriteFile(filepath.Join(db.Cgroup, "cgroup.freeze"), []byte("0"), 0)
		}
	})
	return n
}

// start runs an agent and waits until it sees both servers.
func (n *node) start() {
	n.t.Helper()
	require.NoError(n.t, n.agent.Launch("--discover", "1s", "--require-verified=false"))
	require.Eventually(n.t, func() bool { return len(n.status().GetInstances()) == 2 }, 10*time.Minute, 100*time.Millisecond, "%s", n.log())
}

// end signals the agent and waits for it to be gone.
func (n *node) end(sig syscall.Signal) error {
	n.t.Helper()
	require.NoError(n.t, n.agent.Signal(sig))
	return n.agent.Wait(context.Background())
}

func (n *node) log() string {
	b, err := os.ReadFile(n.agent.LogFile)
	require.NoError(n.t, err)
	return string(b)
}

// status is nil while the agent does not answer.
func (n *node) status() *agentpb.StatusReply {
	s, err := n.client.Status(n.t.Context(), &agentpb.StatusRequest{}, grpc.WaitForReady(false))
	if err != nil {
		return nil
	}
	return s
}

// phase is where the agent says a fault stands.
func (n *node) phase(uid string) string {
	for _, f := range n.status().GetFaults() {
		if f.GetUid() == uid {
			return f.GetPhase()
		}
	}
	return "unknown"
}

func (n *node) apply(r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), time.Minute)
	defer cancel()
	return n.client.Apply(ctx, r, grpc.WaitForReady(true))
}

// id is what the agent calls the server in this cgroup.
func id(db *dbserver.Database) string { return "/" + filepath.Base(db.Cgroup) }

func (n *node) freeze(uid string, d time.Duration) *agentpb.Fault {
	n.t.Helper()
	r, err := n.apply(&agentpb.ApplyRequest{Uid: uid, Instance: id(n.orders), Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: "freeze", Duration: durationpb.New(d)},
	}})
	require.NoError(n.t, err)
	require.True(n.t, frozen(n.orders))
	require.False(n.t, frozen(n.ledger))
	require.NoError(n.t, ping(n.ledger), "the neighbour answers")
	return r.GetFault()
}

func frozen(db *dbserver.Database) bool {
	b, err := os.ReadFile(filepath.Join(db.Cgroup, "cgroup.events"))
	return err == nil && strings.Contains(string(b), "frozen 1")
}

// requireThawedAt waits for a freeze to end, no earlier than deadline and at most grace later.
func requireThawedAt(t *testing.T, db *dbserver.Database, deadline time.Time, grace time.Duration) {
	t.Helper()
	require.LessOrEqual(t, kerneltest.Overrun(deadline, func() bool { return frozen(db) }), grace)
	// The deadline was converted from the boot clock.
	require.Less(t, time.Until(deadline), 50*time.Millisecond, "the freeze ended early")
}

// ping asks a Redis server for one reply.
func ping(db *dbserver.Database) error {
	c, err := net.DialTimeout("tcp", db.Address(), 5*time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}

	fmt.Fprint(c, "*1\r\n$4\r\nPING\r\n")
	reply, err := bufio.NewReader(c).ReadString('\n')
	if err == nil && reply != "+PONG\r\n" {
		err = fmt.Errorf("reply %q", reply)
	}
	return err
}

// controls is every control file an operation of ours may write.
func (n *node) controls() map[string]string {
	all := map[string]string{}
	for _, db := range []*dbserver.Database{n.orders, n.ledger} {
		for _, f := range []string{"cpu.max", "memory.max", "cpuset.cpus", "cpuset.mems", "cgroup.freeze"} {
			b, err := os.ReadFile(filepath.Join(db.Cgroup, f))
			require.NoError(n.t, err)
			all[filepath.Join(db.Cgroup, f)] = strings.TrimSpace(string(b))
		}
	}
	return all
}

func TestAgentOnARealKernel(t *testing.T) {
	// Limits on a disk are for those who have it to themselves.
	n := newNodeOn(t, dbserver.NewVolume(t, "orders").Mount)
	kernelLog := dbserver.KernelLog(t)
	n.start()
	t.Run("startup loads no program that writes to process memory", func(t *testing.T) {
		require.NotEmpty(t, n.status().GetCapabilities())
		require.NotContains(t, kernelLog(), "bpf_probe_write_user")
	})
	t.Run("all probes of a stock kernel succeed", func(t *testing.T) {
		// These have to be allowed by the operator, or take systemd, a container runtime or that the
		// kernel's own balancing of memory is switched off.
		missing := []string{
			"custom-command", "audit", "service-stop", "node-isolate", "node-restart", "node-restart-no-sync", "node-power-off", "runtime",
			"numa-balancing",
		}
		for _, c := range n.status().GetCapabilities() {
			require.Equal(t, !slices.Contains(missing, c.GetName()), c.GetOk(), "%s: %s", c.GetName(), c.GetDetail())
		}
		require.Equal(t, "fentry", n.status().GetProbe().GetMode())
	})
	t.Run("the fentry probe counts statements", n.countsStatements)
	t.Run("bad requests change nothing on the node", n.badRequests)
	t.Run("a resize up and down is read back", n.resizes)
	t.Run("a pin confines memory and can be given back", n.pins)
	t.Run("each limit is lowered and put back", n.limits)
	n.agent.Args = []string{noProbe}
	t.Run("a stopped agent ends its faults first", func(t *testing.T) {
		n.freeze("f-term", time.Minute)
		require.NoError(t, n.end(syscall.SIGTERM))
		require.False(t, frozen(n.orders))
		require.NoError(t, ping(n.orders))
		n.start()
	})
	t.Run("the same fault asked for twice is one fault", func(t *testing.T) {
		first := n.freeze("f-twice", time.Minute)
		second := n.freeze("f-twice", time.Minute)
		require.Equal(t, first.GetStarted().AsTime(), second.GetStarted().AsTime())
		r, err := n.apply(&agentpb.ApplyRequest{Uid: "f-twice", Withdraw: true})
		require.NoError(t, err)
		require.Equal(t, "ended", r.GetFault().GetPhase())
		require.False(t, frozen(n.orders))
	})
	t.Run("a fault ends at its deadline", func(t *testing.T) {
		f := n.freeze("f-deadline", 5*time.Second)
		requireThawedAt(t, n.orders, f.GetDeadline().AsTime(), time.Second)
		// The keeper may have been quicker than the agent, which then verifies.
		require.Eventually(t, func() bool { return n.phase("f-deadline") == "ended" }, 45*time.Second, 20*time.Millisecond)
	})
	t.Run("a killed agent's freeze is undone by the next one", func(t *testing.T) {
		n.freeze("f-kill", 5*time.Minute)
		require.Error(t, n.end(syscall.SIGKILL))
		require.True(t, frozen(n.orders))
		n.start()
		require.False(t, frozen(n.orders), "the agent recovers its journal before it serves")
		require.Equal(t, "recovered", n.fault("f-kill").GetReason())
	})
	t.Run("a killed agent's freeze ends at its deadline with no agent at all", func(t *testing.T) {
		before := lowered(t, n.ledger)

		// If the machine is too slow to kill the agent well before the deadline, the test repeats with a later one.
		var deadline time.Time
		for lasts := 10 * time.Second; ; lasts *= 2 {
			require.Less(t, lasts, 2*time.Minute)
			deadline = n.freeze("f-keeper-"+lasts.String(), lasts).GetDeadline().AsTime()
			n.begin(n.ledger, "f-limit-"+lasts.String(), "cpu-throttle", lasts, map[string]string{"cpu": "0.2"})
			require.Error(t, n.end(syscall.SIGKILL))

			if time.Until(deadline) > lasts/2 {
				break
			}
			n.start()
		}

		require.True(t, frozen(n.orders))
		require.NotEqual(t, before, lowered(t, n.ledger))
		requireThawedAt(t, n.orders, deadline, time.Second)
		require.NoError(t, ping(n.orders))
		require.Eventually(t, func() bool { return lowered(t, n.ledger)["cpu.max"] == before["cpu.max"] }, 45*time.Second, time.Millisecond)
	})
	t.Run("a damaged journal is set aside and the agent starts", func(t *testing.T) {
		require.NoError(t, os.WriteFile(filepath.Join(n.dir, "state", "journal"), []byte("garbage\x00\xff"), 0o600))
		n.start()
		require.Contains(t, n.status().GetJournal(), "damaged")
	})
	t.Run("a server is killed, and no other", n.kills)
}

func (n *node) countsStatements(t *testing.T) {
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.NoError(c, ping(n.orders))
		pings := map[string]uint64{}
		for _, in := range n.status().GetInstances() {
			for _, op := range in.GetOperations() {
				if op.GetName() == "ping" {
					pings[in.GetId()] += op.GetCount()
				}
			}
		}
		require.Positive(c, pings[id(n.orders)])
		require.Zero(c, pings[id(n.ledger)])
	}, 2*time.Minute, 500*time.Millisecond)
}

func (n *node) badRequests(t *testing.T) {
	before := n.controls()
	fault := func(d time.Duration, kind string) *agentpb.ApplyRequest {
		return &agentpb.ApplyRequest{Uid: "bad", Instance: id(n.orders), Desired: &agentpb.ApplyRequest_Fault{
			Fault: &agentpb.FaultSpec{Kind: kind, Duration: durationpb.New(d)},
		}}
	}
	seven := int32(7)
	tooMuch := int64(1) << 50
	tooLittle := int64(4096)
	for name, c := range map[string]struct {
		request *agentpb.ApplyRequest
		code    codes.Code
		says    string
	}{
		"no such node": {
			&agentpb.ApplyRequest{
				Instance: id(n.orders),
				Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: &seven}},
			}, codes.FailedPrecondition, "NUMA node 7",
		},
		"no such instance": {
			&agentpb.ApplyRequest{Instance: "ghost", Desired: &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{}}},
			codes.InvalidArgument, "ghost",
		},
		"beyond the machine": {
			&agentpb.ApplyRequest{Instance: id(n.orders), Desired: &agentpb.ApplyRequest_Size{Size: &agentpb.Size{MemoryBytes: &tooMuch}}},
			codes.OutOfRange, "more than this machine has",
		},
		"below use": {
			&agentpb.ApplyRequest{
				Instance: id(n.orders),
				Desired:  &agentpb.ApplyRequest_Size{Size: &agentpb.Size{MemoryBytes: &tooLittle}},
			}, codes.FailedPrecondition, "--force",
		},
		"no duration":       {fault(0, "freeze"), codes.InvalidArgument, "duration"},
		"negative duration": {fault(-time.Second, "freeze"), codes.InvalidArgument, "duration"},
		"unknown fault":     {fault(time.Second, "meteor"), codes.InvalidArgument, "meteor"},
		"only loopback": {
			&agentpb.ApplyRequest{
				Uid:      "bad",
				Instance: id(n.orders),
				Desired: &agentpb.ApplyRequest_Fault{
					Fault: &agentpb.FaultSpec{
						Kind:     "net-loss",
						Params:   map[string]string{"percent": "100"},
						Duration: durationpb.New(time.Second),
					},
				},
			}, codes.FailedPrecondition, "no network interface",
		},
		"nothing asked":      {&agentpb.ApplyRequest{Instance: id(n.orders)}, codes.InvalidArgument, "contains no placement"},
		"unknown withdrawal": {&agentpb.ApplyRequest{Uid: "ghost", Withdraw: true}, codes.InvalidArgument, "ghost"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := n.apply(c.request)
			require.Equal(t, c.code, status.Code(err), err)
			require.ErrorContains(t, err, c.says)
		})
	}
	require.Equal(t, before, n.controls())
}

func (n *node) resizes(t *testing.T) {
	neighbour := n.controls()
	for _, size := range []struct {
		cpu, memory int64
		max         string
	}{{1000, 256 << 20, "100000 100000"}, {500, 128 << 20, "50000 100000"}} {
		r, err := n.apply(&agentpb.ApplyRequest{Instance: id(n.orders), AcceptUnknownCache: true, Desired: &agentpb.ApplyRequest_Size{
			Size: &agentpb.Size{CpuMillicores: &size.cpu, MemoryBytes: &size.memory},
		}})
		require.NoError(t, err)
		require.Equal(t, size.cpu, r.GetResources().GetCpuMillicores())
		now := n.controls()
		require.Equal(t, size.max, now[filepath.Join(n.orders.Cgroup, "cpu.max")])
		require.Equal(t, fmt.Sprint(size.memory), now[filepath.Join(n.orders.Cgroup, "memory.max")])
		require.NoError(t, ping(n.orders))
	}

	now := n.controls()
	for _, f := range []string{"cpu.max", "memory.max"} {
		path := filepath.Join(n.ledger.Cgroup, f)
		require.Equal(t, neighbour[path], now[path], "the neighbour's %s", f)
	}
}

func (n *node) pins(t *testing.T) {
	one := int32(1)
	_, err := n.apply(&agentpb.ApplyRequest{
		Instance: id(n.orders),
		Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: &one}},
	})
	require.NoError(t, err)
	require.Equal(t, "1", n.controls()[filepath.Join(n.orders.Cgroup, "cpuset.mems")])
	require.Eventually(t, func() bool {
		for _, in := range n.status().GetInstances() {
			if in.GetId() == id(n.orders) {
				return in.NumaNode != nil && in.GetNumaNode() == 1 && in.GetLocalShare() > 0.9
			}
		}
		return false
	}, 45*time.Second, 200*time.Millisecond)
	r, err := n.apply(&agentpb.ApplyRequest{
		Instance: id(n.orders),
		Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{AllNodes: true}},
	})
	require.NoError(t, err)
	require.Equal(t, "0-1", r.GetResources().GetMemoryNodes())
}
