package resize

import (
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/session"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestLocalBackupBlocksMemoryShrink(t *testing.T) {
	for name, c := range map[string]struct {
		engine  state.Engine
		program string
		// group is the cgroup of the program, besides that of the server.
		group string
		pod   bool
		says  string
	}{
		"in the server's container": {
			state.MariaDB, "mariabackup", "/db/orders", false, "a backup is running (process 4250, mariabackup)",
		},
		"in another one of its pod":    {state.MySQL, "xtrabackup", "/db/sidecar", true, "a backup is running (process 4250, xtrabackup)"},
		"a dump of MongoDB":            {state.MongoDB, "mongodump", "/db/sidecar", true, "a backup is running (process 4250, mongodump)"},
		"beside a server without pods": {state.MySQL, "xtrabackup", "/db/sidecar", false, ""},
		"another engine's":             {state.MySQL, "mongodump", "/db/sidecar", true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			in := f.AddInstance(t, "/db/orders", "orders")
			in.Engine = c.engine
			if c.pod {
				in.PodUID = "11111111-2222-3333-4444-555555555555"
			}

			fakenode.Write(t, f.Root+"/cgroup/db/cgroup.procs", "")
			fakenode.Write(t, f.Root+"/cgroup/db/orders/cgroup.procs", "4242\n")
			fakenode.Write(t, f.Root+"/proc/4250/stat", "4250 ("+c.program+") S 1 1 1 0 -1 0 1 2 3 4 5 6 7 8 20 0 1 0 300 100 200\n")
			a := f.agent(t)
			require.NoError(t, shrunk(t, a, 512, Options{DryRun: true, AcceptUnknownCache: true}))
			procs := f.Root + "/cgroup" + c.group + "/cgroup.procs"
			fakenode.Write(t, procs, "4250\n")
			err := shrunk(t, a, 512, Options{DryRun: true, AcceptUnknownCache: true})
			if c.says == "" {
				require.NoError(t, err)
				return
			}

			require.ErrorIs(t, err, reject.ErrLater)
			require.ErrorContains(t, err, c.says+", so the server might need more than the 400Mi in use: retry later, or use --force")
			require.NoError(t, os.Truncate(procs, 0))
			require.NoError(t, shrunk(t, a, 512, Options{DryRun: true, AcceptUnknownCache: true}))
		})
	}
}

// asks has a client of an instance ask for something.
func asks(a *testAgent, text string) {
	a.digests.Text(digest.Text{ID: "/db/orders", Hash: uint64(len(text)), Text: []byte(text)})
}

func TestRemoteDumpBlocksMemoryShrink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders").Engine = state.MySQL
		a := f.agent(t)
		a.digests = digest.New(fakenode.Digests{})
		require.NoError(t, a.digests.Watch([]digest.Server{{ID: "/db/orders", Lexer: mysqlLexer{}, Top: 1}}))
		less := func() error { return shrunk(t, a, 512, Options{DryRun: true, AcceptUnknownCache: true}) }
		for _, text := range []string{
			"SELECT SQL_NO_CACHE count(*) FROM `cards`", "SELECT * FROM `cards`", "START TRANSACTION", "FLUSH TABLES",
		} {
			asks(a, text)
			require.NoError(t, less(), text)
		}

		for _, text := range []string{
			"SELECT /*!40001 SQL_NO_CACHE */ * FROM `cards`", "SELECT /*!40001 SQL_NO_CACHE */ `id`, `no` FROM `cards`",
			"FLUSH TABLES WITH READ LOCK",
			"LOCK INSTANCE FOR BACKUP", "BACKUP STAGE START", "START TRANSACTION /*!40100 WITH CONSISTENT SNAPSHOT */",
		} {
			asks(a, text)
			time.Sleep(3 * time.Second)
			require.ErrorContains(t, less(), "a backup is running (3s ago a client sent: ", text)
			time.Sleep(backupPause)
			require.NoError(t, less(), text)
		}
	})
}

func TestRemoteMongodumpBlocksMemoryShrink(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Engine = state.MongoDB
	a := f.agent(t)
	shrink := func(connected bool) error {
		next := *a.Snapshot()
		next.Instances = []state.InstanceStatus{{Instance: *in, DumpConnected: connected}}
		a.snapshots.Publish(&next)

		return shrunk(t, a, 512, Options{DryRun: true, AcceptUnknownCache: true})
	}

	require.ErrorContains(t, shrink(true), "a backup is running (mongodump is connected)")
	require.NoError(t, shrink(false))
}

func TestADumpGoesOnAsLongAsItsStatement(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	open := func(request, transaction time.Duration) bool {
		next := *a.Snapshot()
		next.Instances = []state.InstanceStatus{
			{Instance: *in, Statements: &state.Statements{OldestInFlight: request, OldestTransaction: transaction}},
		}
		a.snapshots.Publish(&next)
		return a.servers.openSince(in, time.Hour)
	}
	require.False(t, open(0, 0))
	require.True(t, open(time.Hour-5*time.Second, 0))
	require.True(t, open(time.Second, time.Hour))
	require.False(t, open(time.Minute, 0), "it began later")
	require.False(t, open(3*time.Hour, 0), "it began before")
}

func TestTheMonitorSeesABackupInANewContainerWithinItsPeriod(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Engine = state.MySQL
	in.PodUID = "11111111-2222-3333-4444-555555555555"
	in.Declared = &state.Declared{}
	fakenode.Write(t, f.Root+"/cgroup/db/cgroup.procs", "")

	snap := &state.Snapshot{
		Time:      time.Now(),
		Instances: []state.InstanceStatus{{Instance: *in}},
	}
	monitor := f.agent(t).backupMonitor
	running := func() bool {
		snap.Time = snap.Time.Add(backupPeriod)
		monitor.findBackups(t.Context(), snap)
		monitor.ReportBackups(snap)
		return snap.Instances[0].BackupRunning
	}
	require.False(t, running())

	fakenode.Write(t, f.Root+"/proc/4250/stat", "4250 (xtrabackup) S 1")
	fakenode.Write(t, f.Root+"/cgroup/db/sidecar/cgroup.procs", "4250\n")
	require.True(t, running())

	require.NoError(t, os.RemoveAll(f.Root+"/cgroup/db/sidecar"))
	require.False(t, running())
}

func TestAnOpenSessionBlocksMemoryShrink(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders").Engine = state.MySQL
	a := f.agent(t)
	a.digests = digest.New(fakenode.Digests{})
	require.NoError(t, a.digests.Watch([]digest.Server{{ID: "/db/orders", Lexer: mysqlLexer{}, Top: 1}}))
	less := func() error { return shrunk(t, a, 512, Options{DryRun: true, AcceptUnknownCache: true}) }

	asks(a, "LOCK INSTANCE FOR BACKUP")
	a.backups = []session.Backup{{Client: netip.MustParseAddrPort("127.0.0.1:56652"), Names: []string{"holds a lock"}}}
	fakenode.Write(t, f.Root+"/proc/4242/net/tcp", "0: 0100007F:0CEA 0100007F:DD4C 01 00000000:00000000 00:00000000 00000000 0 0 4711\n")
	require.ErrorContains(t, less(), "a backup is running (a session holds a lock)")

	require.NoError(t, os.Truncate(f.Root+"/proc/4242/net/tcp", 0))
	require.NoError(t, less(), "its connection has closed, although the statement is recent")
}

func TestToolsThatAlsoArchiveAreKnownByTheirCommand(t *testing.T) {
	for line, want := range map[string]bool{
		"pgbackrest --stanza=db --type=full backup":        true,
		"pgbackrest --stanza=db --process=1 backup:remote": true,
		"pgbackrest --stanza=db archive-push pg_wal/0001":  false,
		"pgbackrest server":                                false,
		"wal-g backup-push /data":                          true,
		"wal-g wal-push pg_wal/0001":                       false,
		"pbm-agent":                                        false,
		"ls backup":                                        false,
	} {
		words := strings.Fields(line)
		require.Equal(t, want, process{name: words[0], arguments: words[1:]}.isBackup(state.PostgreSQL), line)
	}
}
