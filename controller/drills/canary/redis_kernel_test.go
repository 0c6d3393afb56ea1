//go:build kernel

package canary

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func redisPair(t *testing.T) *pair {
	t.Parallel()
	port := int(dbserver.Port(t))
	_, user, _ := strings.Cut(setupScript(t, "redis.conf"), "\nuser ")
	start := func(i int) *dbserver.Server {
		s := running(t)(dbserver.StartRedis(t.Context(), instanceOptions(t, i, port,
			"--repl-diskless-sync-delay", "0", "--replica-announce-ip", podIP(i), "--shutdown-timeout", "0")))
		require.Equal(t, "OK", query(t, s, "ACL SETUSER "+user))
		return s
	}
	p := &pair{primary: start(0), replica: start(1)}
	p.front = newProxy(t, p.primary)
	p.link = newProxy(t, p.primary)
	p.drill = newDrill(t, "redis", 2, port, p.front.port)
	p.secret.Data["password"] = []byte("own-secret")
	p.rows = func(s *dbserver.Server) []string {
		const script = "local r = {} for n = 0, redis.call('STRLEN', KEYS[1]) * 8 do " +
			"if redis.call('GETBIT', KEYS[1], n) == 1 then r[#r + 1] = n end end return r"
		return strings.Fields(dbserver.Run(t, "redis-cli", "-h", s.Address, "-p", strconv.Itoa(port),
			"EVAL", script, "1", table+":"+string(p.experiment.UID)))
	}
	p.promote = func() { query(t, p.replica, "REPLICAOF NO ONE") }
	return p
}

func (p *pair) replicateRedis(host string, port int) *pair {
	query(p.t, p.replica, fmt.Sprintf("REPLICAOF %s %d", host, port))
	until(p.t, func() bool { return strings.Contains(query(p.t, p.replica, "INFO replication"), "link_status:up") })
	return p
}

func TestRedisLosesAsynchronousCommits(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis("127.0.0.1", p.link.port).checkAsynchronousLoss()
}

func TestRedisWithASecondPrimary(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis("127.0.0.1", p.link.port).checkSplitBrain()
}

func TestRedisWritableReplicaGetsNoWrite(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis("127.0.0.1", p.link.port)
	query(t, p.replica, "CONFIG SET replica-read-only no")
	p.begin()
	p.visitReplica()
}

func TestRedisReplicaWithoutTheLoginStopsTheDrill(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis("127.0.0.1", p.link.port)
	query(t, p.replica, "ACL DELUSER mooring_canary")
	require.Contains(t, p.failure(), `pod "pg-1" rejects the canary: WRONGPASS`)
}

func TestRedisWithTwoPrimariesStopsTheDrill(t *testing.T) {
	require.Contains(t, redisPair(t).failure(), "pg-0, pg-1 all accept writes before the fault")
}

func TestRedisRejectsOnlyNewClients(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis("127.0.0.1", p.link.port).begin()
	// Open sessions stay authenticated.
	query(t, p.primary, "ACL SETUSER mooring_canary off")
	from := time.Now()
	p.front.awaitLogins(t)
	rejectedFor := time.Since(from)
	p.awaitWrites(p.primary, 3)
	query(t, p.primary, "ACL SETUSER mooring_canary on")
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	if !strings.Contains(status.Message, "the canary itself did not run") {
		require.Greater(t, status.ConnectDowntime.Total.Duration, rejectedFor/2)
		require.False(t, status.ConnectDowntime.Ongoing)
	}
}

func TestRedisFailoverBySentinel(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis(p.primary.Address, p.primary.Port)
	port := strconv.Itoa(int(dbserver.Port(t)))
	config := filepath.Join(t.TempDir(), "sentinel.conf")
	// A Sentinel abandons a failover if the replica is slow. By default, it tries again only after six minutes.
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, "bind 127.0.0.1\nport %s\nrequirepass word\n"+
		"sentinel monitor orders %s %d 1\nsentinel down-after-milliseconds orders 2000\n"+
		"sentinel failover-timeout orders 15000\n",
		port, p.primary.Address, p.primary.Port), 0o600))
	sentinel, err := dbserver.Command(t.Context(), "", "", "redis-server", config, "--sentinel")
	require.NoError(t, err)
	sentinel.SysProcAttr.Pdeathsig = syscall.SIGKILL
	sentinel.Stdout = t.Output()
	require.NoError(t, sentinel.Start())
	t.Cleanup(func() { _ = sentinel.Wait() }) // killed with the test's context
	awaitConfig := func(part string) {
		until(t, func() bool {
			text, err := os.ReadFile(config)
			return err == nil && strings.Contains(string(text), part)
		})
	}
	awaitConfig("known-replica")
	number, err := strconv.Atoi(port)
	require.NoError(t, err)
	p.service.Spec.Ports[0].Port = int32(number)
	p.secret.Data["sentinelPassword"] = []byte("word")
	p.experiment.Spec.Canary.SentinelMaster = "orders"
	p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))

	p.begin()
	require.NoError(t, p.primary.Stop())
	// The promotion disconnects every client of the replica, so the test reads from it only afterward.
	awaitConfig("monitor orders " + p.replica.Address + " ")
	p.awaitWrites(p.replica, 5)
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.Equal(t, []string{"Fault", "Detection pg-0", "Promotion pg-1", "FirstWrite"}, steps(status.Timeline))
	require.NotNil(t, status.LostCommits, status.Message)
	require.Equal(t, "0", query(t, p.replica, "DBSIZE"))
}
