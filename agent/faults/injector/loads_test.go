package injector

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// started makes a process that began at a time.
func (f *fixture) started(t *testing.T, pid, at string) {
	t.Helper()
	fakenode.Write(t, filepath.Join(f.Root, "proc", pid, "stat"),
		pid+" (a name) with (1) S 1 1 1 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 1 0 "+at+" 1 1\n")
}

func TestTheTargetOfALoadIsKnownInFull(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/kubepods/podu1/db", "orders")
	in.PodUID = "u1"
	for file, text := range map[string]string{"cgroup.procs": "", "memory.max": "2147483648\n", "memory.stat": "anon 419430400\n"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/kubepods/podu1", file), text)
	}

	fakenode.Write(t, filepath.Join(f.Root, "cgroup/kubepods/podu1/sandbox/cgroup.procs"), "5000\n")
	f.started(t, "4242", "200")
	f.started(t, "5000", "100")
	require.NoError(t, os.MkdirAll(filepath.Join(f.Root, "proc/1/root/var/lib/kubelet"), 0o755))
	fakenode.Write(t, filepath.Join(f.Root, "proc/4242/mountinfo"), "36 35 253:1 / /data rw - ext4 /dev/dm-1 rw\n")
	fakenode.Write(t, filepath.Join(f.Root, "proc/1/mountinfo"), "")
	a := f.agent(t)
	snap, found, err := a.snapshots.Target("orders", "")
	require.NoError(t, err)
	kind := func(name string) chaos.Kind {
		k, err := chaos.Find(name)
		require.NoError(t, err)
		return k
	}
	aim := a.inspector.inspect(kind("disk-fill"), snap, found)
	require.Len(t, aim.Processor, 1)
	require.EqualValues(t, 500, aim.CPUMillicores)
	require.Equal(t, 4, aim.CPUs)
	require.Equal(t, filepath.Join(f.Root, "cgroup/kubepods/podu1"), aim.Pod.Path)
	require.EqualValues(t, 2<<30, aim.PodMemoryBytes)
	require.Equal(t, 5000, aim.PodProcess, "the sandbox is older than the server")
	var st unix.Stat_t
	require.NoError(t, unix.Stat(f.Root, &st))
	require.Equal(t, map[state.Device]string{{Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev)}: "the node's root directory"},
		aim.Taken)
	require.Zero(t, aim.Controls, "which are for faults that lower a limit")
	log := filepath.Join(f.Root, "proc/1/root/var/log")
	require.NoError(t, os.Symlink("log", log))
	require.Nil(t, a.inspector.inspect(kind("disk-fill"), snap, found).Taken, "what cannot determine whether may be there as well")
	require.NoError(t, os.Remove(log))
	require.False(t, aim.Login, "nobody has allowed it")
	prober := activeprobe.New(nil, nil)
	a.attach(prober)
	prober.Set([]activeprobe.Target{{ID: found.ID, Engine: state.PostgreSQL, PID: found.MainPID}})
	require.True(t, a.inspector.inspect(kind("table-lock"), snap, found).Login)
	require.True(t, state.Percona.Traits().Workloads)
	require.False(t, state.OceanBase.Traits().Workloads, "the effects are not tested")
	throttle := a.inspector.inspect(kind("cpu-throttle"), snap, found)
	require.Zero(t, throttle.Charge)
	require.EqualValues(t, 500, throttle.Controls.CPU.Millicores)
	require.Zero(t, throttle.Controls.Disk)
	delay := a.inspector.inspect(kind("net-delay"), snap, found)
	require.False(t, delay.Sealed(), "nobody has asked it anything")
	delay.Sealed = nil
	require.Equal(t, chaos.Target{Instance: found.Instance}, delay)
}

// lender lends a login to a server that is the test itself.
type lender struct{ to activeprobe.Target }

func (l lender) Lend(context.Context, int) (*activeprobe.Loan, error) {
	return &activeprobe.Loan{Target: l.to, Login: activeprobe.Login{Username: "mooring", Password: []byte("secret")}}, nil
}

func (lender) Refused(*activeprobe.Loan, bool) {}

// room makes the cgroup to which loads go that leave the agent's.
func (f *fixture) room(t *testing.T) {
	t.Helper()
	for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
	}
}

func TestAServerThatDoesNotAnswerHoldsUpNoOtherFault(t *testing.T) {
	server, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	f := newFixture(t)
	f.room(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.MainPID = os.Getpid()
	for _, dir := range []string{"self", strconv.Itoa(in.MainPID)} {
		require.NoError(t, os.Symlink(filepath.Join("/proc", dir), filepath.Join(f.Root, "proc", dir)))
	}
	f.AddInstance(t, "/db/other", "other")
	a := f.agent(t)
	to := activeprobe.Target{
		ID:     in.ID,
		Engine: state.PostgreSQL,
		PID:    in.MainPID,
		Ports:  []uint16{uint16(server.Addr().(*net.TCPAddr).Port)},
		Spec:   state.ProbeSpec{TLS: state.TLSDisable},
	}
	prober := activeprobe.New(nil, nil)
	a.attach(prober)
	prober.Set([]activeprobe.Target{to})
	a.load.Logins = lender{to}
	burst := chaos.Spec{UID: "burst", Kind: "query-burst", Instance: "orders", Duration: time.Minute}
	started := make(chan error, 1)
	go func() {
		_, _, err := a.faults.Start(context.Background(), burst, Options{})
		started <- err
	}()
	require.Eventually(t, func() bool { return len(a.faults.Unfinished()) == 1 }, fakenode.WaitTimeout, time.Millisecond)
	_, _, err = a.faults.Start(t.Context(), chaos.Spec{UID: "other", Kind: "freeze", Instance: "other", Duration: time.Second},
		Options{DryRun: true})
	require.NoError(t, err)
	require.Empty(t, started, "the login is still waited for")

	require.NoError(t, server.Close())
	require.ErrorContains(t, <-started, "the load exited immediately")
	require.Empty(t, a.faults.Unfinished())
	_, _, err = a.faults.Start(t.Context(), burst, Options{})
	require.ErrorContains(t, err, "the load exited immediately", "it is not begun again")
}

func TestALoadThatEndsWithItsServerTellsWhetherTheContainerDid(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		procs, reason string
		expires       bool // the deadline passes while the agent waits for the container to end
	}{{"", "container ended", false}, {"4243\n", "ended early", false}, {"4243\n", "ended early", true}} {
		f := newFixture(t)
		f.room(t)
		in, ended := serving(t, f)
		a := f.agent(t)
		_, _, err := a.faults.Start(t.Context(), chaos.Spec{UID: "burn", Kind: "cpu-burn", Instance: "orders", Duration: 10 * time.Minute},
			Options{})
		require.NoError(t, err)
		// Hold the lock so that the agent sees the server's exit and the cgroup's new state together.
		func() {
			a.faults.mu.Lock()
			defer a.faults.mu.Unlock()
			require.NoError(t, unix.Kill(in.MainPID, unix.SIGKILL))
			require.Error(t, <-ended)
			fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cgroup.procs"), c.procs)
			if burn := a.faults.faults["burn"]; c.expires {
				require.Eventually(t, func() bool { return a.handlers.endedEarly(burn) != "" }, fakenode.WaitTimeout, 10*time.Millisecond)
				require.Empty(t, a.faults.expired(burn))
				burn.op.Deadline = a.host.Uptime()
				require.Equal(t, c.reason, a.faults.expired(burn))
			}
		}()
		require.Eventually(t, func() bool { return a.faultNamed(t, "burn").Phase == state.FaultEnded }, fakenode.WaitTimeout,
			10*time.Millisecond)
		require.Equal(t, c.reason, a.faultNamed(t, "burn").Reason)
	}
}

func TestInvalidLoadIsRejectedUpFront(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	for kind, says := range map[string]string{"memory-load": "not in a Kubernetes pod", "disk-fill": "cannot determine whether"} {
		_, _, err := a.faults.Start(t.Context(), chaos.Spec{UID: kind, Kind: kind, Instance: "orders", Duration: time.Minute}, Options{})
		require.ErrorContains(t, err, says)
		require.Empty(t, a.faults.Unfinished())
	}
	records, err := a.journal.Records()
	require.NoError(t, err)
	require.Empty(t, records)
}
