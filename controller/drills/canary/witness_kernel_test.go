//go:build kernel

package canary

import (
	"io"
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
	"github.com/mooring-dev/mooring/controller/report"
)

// endless repeats a text, which must fit in the reader's buffer.
type endless string

func (e endless) Read(b []byte) (int, error) {
	if len(b) < len(e) {
		return 0, io.ErrShortBuffer
	}
	return copy(b, e), nil
}

// startWitness starts the database's own client, which increments a counter through the Service as fast as it can
// until its connection breaks. The returned function counts the acknowledged increments that a server lacks.
func (p *pair) startWitness() (lost func(*dbserver.Server) int64) {
	t := p.t
	const table = "CREATE TABLE mooring_canary.witness (id int PRIMARY KEY, n bigint); INSERT INTO mooring_canary.witness VALUES (1, 0);"
	var program, arguments, statement string
	var counter func(*dbserver.Server) string
	switch engine := p.policy.Spec.Engine; engine {
	case "postgresql":
		psql(t, p.primary, "postgres", "CREATE SCHEMA mooring_canary; "+table)
		program = "psql"
		arguments = "-XAtq -v ON_ERROR_STOP=1 -U postgres -h 127.0.0.1 -p "
		statement = "UPDATE mooring_canary.witness SET n = n + 1 RETURNING n;\n"
		counter = func(s *dbserver.Server) string { return psql(t, s, "postgres", "SELECT n FROM mooring_canary.witness") }
	case "redis":
		query(t, p.primary, "SET witness 0")
		program = "redis-cli"
		arguments = "-r -1 -h 127.0.0.1 -p "
		counter = func(s *dbserver.Server) string { return query(t, s, "GET witness") }
	default:
		query(t, p.primary, table)
		program = "mariadb"
		arguments = "--no-defaults -BN -u root -h 127.0.0.1 -P "
		if engine == "mysql" {
			cache, err := dbserver.Cache()
			require.NoError(t, err)
			program = filepath.Join(cache, "servers/mysql-8.4/bin/mysql")
		}
		statement = "UPDATE mooring_canary.witness SET n = LAST_INSERT_ID(n + 1); SELECT LAST_INSERT_ID();\n"
		counter = func(s *dbserver.Server) string { return query(t, s, "SELECT n FROM mooring_canary.witness") }
	}

	cmd, err := dbserver.Command(t.Context(), "", "", program, strings.Fields(arguments+strconv.Itoa(p.front.port))...)
	require.NoError(t, err)
	if statement == "" {
		cmd.Args = append(cmd.Args, "INCR", "witness")
	} else {
		cmd.Stdin = endless(statement)
	}

	var out strings.Builder
	cmd.Stdout = &out
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	require.NoError(t, cmd.Start())
	last := func(text string) int64 {
		words := strings.Fields(text)
		require.NotEmpty(t, words)
		n, err := strconv.ParseInt(words[len(words)-1], 10, 64)
		require.NoError(t, err)
		return n
	}
	until(t, func() bool { return last(counter(p.primary)) > 20 })
	return func(s *dbserver.Server) int64 {
		require.Error(t, cmd.Wait())
		return max(0, last(out.String())-last(counter(s)))
	}
}

// measureLoss lets both clients write at full speed while replication lags, and then calls crash. crash must cut
// all connections to the primary, and make the replica the primary. It returns the loss of both clients.
func (p *pair) measureLoss(lag time.Duration, crash func()) (canary *v1alpha1.LostCommits, witness int64) {
	t := p.t
	p.experiment.Spec.Canary.MaxWriteRate = 0
	p.experiment.Spec.Canary.Objectives = &v1alpha1.Objectives{MaxLostCommits: new(int64(0))}
	p.begin()
	lost := p.startWitness()
	// The witness's counter must reach the replica, which it has done once a later write has.
	written := len(p.rows(p.primary))
	until(t, func() bool { return len(p.rows(p.replica)) > written })
	p.link.lag.Store(int64(lag))
	time.Sleep(time.Second + lag) // the varying lag also varies the phase against the canary's interval
	crash()
	p.front.lead(p.replica)
	p.awaitWrites(p.replica, 10)
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.NotNil(t, status.LostCommits, status.Message)
	witness = lost(p.replica)
	canary = status.LostCommits
	t.Logf("lag %v, %s (%s): the witness lost %d commits, the canary %d; blind spot %v",
		lag, canary.Replication, canary.Evidence, witness, canary.Count, canary.BlindSpot.Duration)

	e := p.live()
	verdict := report.New(e, time.Now(), nil, func(*v1alpha1.ChaosTargetStatus) report.Memory { return report.Memory{} }).Status()
	if canary.Replication == v1alpha1.ReplicationSynchronous {
		require.Zero(t, witness)
		require.Zero(t, canary.Count)
		require.Equal(t, new(crdtypes.Duration("0s")), verdict.DataLossWindow)
	} else {
		require.NotEqual(t, new(crdtypes.Duration("0s")), verdict.DataLossWindow)
		require.Equal(t, canary.Count > 0, verdict.DataLossWindow != nil)
		require.NotEqual(t, v1alpha1.ObjectiveMet, verdict.Objectives[0].Result)
	}
	return canary, witness
}

// crash fails over without waiting for the data that is in transit to the replica.
func (p *pair) crash() {
	p.front.lead(nil)
	p.link.lead(nil)
	if p.policy.Spec.Engine != "postgresql" { // whose other processes would outlive the kill
		require.NoError(p.t, syscall.Kill(p.primary.PID, syscall.SIGKILL))
	}
	require.NoError(p.t, p.primary.Stop())
	p.promote()
}

// The lag is long enough for a slow machine. TestLossInTwentyFailovers measures short ones.
func TestRedisLosesCommitsWithinTheLag(t *testing.T) {
	p := redisPair(t)
	p.replicateRedis("127.0.0.1", p.link.port)
	p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))
	canary, witness := p.measureLoss(3*time.Second, p.crash)
	require.Positive(t, witness)
	require.Positive(t, canary.Count)
}
