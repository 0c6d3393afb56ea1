//go:build kernel

package daemon

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// floodWithRecords sends Flush messages, each in its own TLS record, until ctx ends. PostgreSQL does little more for one
// than to call SSL_read, so the probes exceed their budget even on a machine that is too slow for statements to do so.
func floodWithRecords(ctx context.Context, db *dbserver.Database) error {
	conn, err := pgconn.Connect(ctx, "postgres://postgres@"+db.Address()+"/postgres?sslmode=require")
	if err != nil {
		return err
	}
	defer conn.Conn().Close()
	flush := []byte(dbserver.Message('H', ""))
	for err == nil && ctx.Err() == nil {
		_, err = conn.Conn().Write(flush)
	}
	return err
}

func TestTLSTextIsSampledOverItsBudget(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t),
		"ssl_max_protocol_version=TLSv1.2", "ssl_ciphers=ECDHE-ECDSA-AES128-SHA") // a CBC cipher needs uprobes
	cfg := digestsOnly()
	cfg.Statements.TLSText = true
	cfg.Statements.Audit = state.AuditDDL
	a := withProbe(t, cfg, nil, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { require.NoError(t, a.probe.Close()) })
	// Without the reader, the text stays unknown, and a fast machine reports it more often than its rate allows.
	t.Cleanup(a.readEvents())
	in := state.Instance{
		ID: "a", Engine: state.PostgreSQL, Ports: []uint16{db.Port},
		PIDs: dbserver.PIDs(t, db.Cgroup), Cgroup: state.Cgroup{Version: 2, ID: dbserver.CgroupID(t, db.Cgroup)},
	}
	records, cancel := a.records.Recorder().Subscribe("a", []string{record.KindGap})
	defer cancel()
	// await ticks until the instance is in a state.
	await := func(want string) *state.TLSText {
		for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
			snap := &state.Snapshot{Instances: []state.InstanceStatus{{Instance: in}}}
			require.NoError(t, a.statements.Watch([]state.Instance{in}))
			require.NoError(t, a.statements.Report(snap))
			text := snap.Instances[0].Statements.TLSText
			if text.State == want {
				return text
			}
			require.True(t, time.Now().Before(deadline), "%+v after probes that cost %v", text, snap.Probe.TLSCost)
		}
	}
	await(state.TLSTextOn)

	load, stop := context.WithCancel(t.Context())
	defer stop()
	pgbench := exec.CommandContext(load, "/usr/lib/postgresql/15/bin/pgbench", "-h", "127.0.0.1", "-p", strconv.Itoa(int(db.Port)),
		"-U", "postgres", "-n", "-c", "4", "-j", "2", "-T", "600", "-f", "-", "postgres")
	pgbench.Env = append(os.Environ(), "PGSSLMODE=require")
	pgbench.Stdin = strings.NewReader("SELECT 1;\n")
	began := time.Now()
	require.NoError(t, pgbench.Start())
	flooded := make(chan error, 1)
	go func() { flooded <- floodWithRecords(load, db) }()
	share := await(state.TLSTextSampled).Share
	t.Logf("sampled after %v, with a share of %.2f", time.Since(began), share)
	stop()
	require.NoError(t, <-flooded)
	require.Error(t, pgbench.Wait(), "it ran until it was killed")
	require.Positive(t, share)
	require.Less(t, share, 1.0)

	require.Zero(t, await(state.TLSTextOn).Share)
	require.NotEmpty(t, records.C)
	gap := <-records.C
	for gap.Ongoing {
		require.NotEmpty(t, records.C)
		gap = <-records.C
	}
	require.Equal(t, record.GapSampled, gap.Reason)
	require.WithinRange(t, gap.Since, began, gap.Time)
	require.GreaterOrEqual(t, gap.DurationSeconds, 10.0)
}
