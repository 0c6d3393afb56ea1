//go:build kernel || kernelv1

package daemon

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// TestEveryChangeClass has a running agent apply and revert one fault of each class on a server that it discovered,
// on either cgroup version. The classes Service and Machine need systemd or a reboot, and have their own suites.
// Process needs a server with several processes; see TestOneProcessOfPostgresHangs.
func TestEveryChangeClass(t *testing.T) {
	volume := dbserver.NewVolume(t, "classes")
	db := startIsolatedRedis(t, volume.Mount)
	cfg := pinConfig(t)
	cfg.Tick = time.Second
	cfg.Discover = time.Second
	cfg.Commands = filepath.Join(t.TempDir(), "commands.json")
	marker := filepath.Join(t.TempDir(), "marker")
	fakenode.Write(t, cfg.Commands,
		fmt.Sprintf(`[{"name": "mark", "start": ["/usr/bin/touch", %q], "revert": ["/usr/bin/rm", "-f", %[1]q]}]`, marker))
	quota := "cpu.max"
	freezer := "cgroup.events"
	frozen := "frozen 1"
	if kerneltest.CgroupV1() {
		quota = "cpu.cfs_quota_us"
		freezer = "freezer.state"
		frozen = "FROZEN"
	}
	fakenode.Write(t, kerneltest.CgroupFile(db.Cgroup, quota), "100000")
	a, instance := runUntilDiscovered(t, cfg)

	contains := func(file, text string) func() bool {
		return func() bool { return strings.Contains(fakenode.Read(t, file), text) }
	}
	send := func(command string) (any, error) {
		const timeout = 2 * time.Second
		c, err := redis.Dial("tcp", fmt.Sprint(db.Address, ":", db.Port),
			redis.DialConnectTimeout(timeout), redis.DialReadTimeout(time.Minute))
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return c.Do(command)
	}
	fails := func(command string) func() bool {
		return func() bool { _, err := send(command); return err != nil }
	}
	type params = map[string]string
	for _, c := range []struct {
		kind     string
		params   params
		inEffect func() bool
	}{
		{"freeze", nil, contains(kerneltest.CgroupFile(db.Cgroup, freezer), frozen)},
		{"scheduling-delay", params{"delay": "100ms", "every": "200ms"}, contains(kerneltest.CgroupFile(db.Cgroup, freezer), frozen)},
		{"net-loss", params{"percent": "100"}, fails("PING")},
		{"io-error", params{"operations": "write"}, fails("SAVE")},
		{"clock-skew", params{"offset": "10m", "accept": "damage"}, func() bool {
			now, err := redis.Int64s(send("TIME"))
			return err == nil && time.Until(time.Unix(now[0], 0)) > 5*time.Minute
		}},
		{"cpu-throttle", params{"cpu": "0.2"}, contains(kerneltest.CgroupFile(db.Cgroup, quota), "20000")},
		{"cpu-burn", params{"percent": "20"}, func() bool {
			return len(dbserver.PIDs(t, filepath.Dir(kerneltest.CgroupFile(db.Cgroup, quota)))) > 1
		}},
		{"disk-delay", params{"delay": "20ms"}, func() bool { return strings.Contains(volume.Table(t), "delay") }},
		{"custom-command", params{"command": "mark"}, func() bool { _, err := os.Stat(marker); return err == nil }},
	} {
		t.Run(c.kind, func(t *testing.T) {
			await := func(want bool) {
				t.Helper()
				require.Eventually(t, func() bool { return c.inEffect() == want }, time.Minute, 20*time.Millisecond)
			}
			await(false)
			spec := chaos.Spec{UID: c.kind, Kind: c.kind, Instance: instance, Duration: 5 * time.Minute, Params: c.params}
			_, _, err := a.StartFault(t.Context(), spec, injector.Options{})
			require.NoError(t, err)
			await(true)
			f, err := a.StopFault(spec.UID)
			require.NoError(t, err)
			require.True(t, f.Verified, f.Err)
			require.Empty(t, f.Residue)
			await(false)
		})
	}
	t.Run("process-kill", func(t *testing.T) {
		require.True(t, db.Alive())
		spec := chaos.Spec{UID: "kill", Kind: "process-kill", Instance: instance, Duration: time.Minute}
		_, _, err := a.StartFault(t.Context(), spec, injector.Options{})
		require.NoError(t, err)
		require.Eventually(t, func() bool { return !db.Alive() }, time.Minute, 20*time.Millisecond)
	})
}

// startIsolatedRedis starts Redis in its own cgroup and network namespace, with its data below dir.
func startIsolatedRedis(t *testing.T, dir string) *dbserver.Server {
	dbserver.Run(t, "sh", "-ec", `ip netns add classes
ip link add classes0 up type veth peer name eth0 netns classes
ip address add 192.0.2.1/24 dev classes0
ip -n classes address add 192.0.2.2/24 dev eth0
ip -n classes link set eth0 up`)
	t.Cleanup(func() {
		out, err := exec.Command("sh", "-ec", "ip link delete classes0; ip netns delete classes").CombinedOutput()
		require.NoError(t, err, "%s", out)
	})
	group := kerneltest.CgroupDir("classes")
	require.NoError(t, kerneltest.CreateCgroup(group))
	t.Cleanup(func() {
		require.Eventually(t, func() bool { return kerneltest.RemoveCgroup(group) == nil }, time.Minute, 50*time.Millisecond)
	})
	db, err := dbserver.StartRedis(t.Context(), dbserver.Options{
		Dir: filepath.Join(dir, "redis"), Address: "192.0.2.2", Port: 6379, Cgroup: group, Netns: "/run/netns/classes",
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Stop()) })
	return db
}

// runUntilDiscovered runs an agent for the rest of the test, and returns when it has found the machine's only server.
func runUntilDiscovered(t *testing.T, cfg Config) (a *Agent, instance string) {
	a, err := New(cfg, slog.New(slog.NewTextHandler(t.Output(), nil)))
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- a.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
	require.Eventually(t, func() bool {
		s := a.Snapshot()
		return s != nil && len(s.Instances) == 1
	}, 10*time.Minute, 100*time.Millisecond)
	return a, a.Snapshot().Instances[0].ID
}
