//go:build scenario

package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

var ledgerAccountsOnly = []string{
	"create table branch (id int primary key, total int)",
	"create table account (id int primary key, balance int, note char(84))",
	"insert into branch with recursive s(n) as (select 1 union all select n + 1 from s where n < 500) select n, 0 from s",
	"insert into account select a.id * 500 + b.id - 500, 0, 'x' from branch a, branch b where a.id <= 200 order by 1",
}

var ledgerSchema = append(slices.Clone(ledgerAccountsOnly),
	"create table entry (account int, amount int, memo varchar(40))",
	"insert into entry select a.id, (a.id * 7919 + b.id) % 1000, concat('m', a.id) from account a, branch b where b.id <= 2",
	"create index entry_account on entry (account)",
)

func (k *ledger) mountVolume(pod string, disk bool) {
	// Data is in memory, so that one incident does not slow down the disk of another.
	mount := `mkdir -p "$0"; mount -t tmpfs tmpfs "$0"`
	if disk {
		mount += `; truncate -s 1G "$0/image"; mkfs.ext4 -q "$0/image"; mount -o loop "$0/image" "$0"`
	}
	_, err := rig.Run(exec.Command("sh", "-ec", mount, k.bed.Volume(pod)))
	require.NoError(k.bed.T, err)
}

// open starts and fills the server of an incident.
func (k *ledger) open(app string, in incident) {
	b := k.bed
	name := app + "-0"
	if k.engine == "tidb" {
		name = app + "-tidb-0"
	}

	k.mountVolume(name, in.disk)
	spec := testbed.Spec{CPU: cmp.Or(in.cpu, "2"), Memory: cmp.Or(in.memory, "2Gi"), Args: in.args, TLS: in.tls}
	k.work = transfer(200, 0)
	k.rate = 15
	if in.replica {
		k.primary = &ledger{bed: b, engine: k.engine, ctx: k.ctx}
		k.primary.open(app+"-primary", incident{tls: in.tls})
		k.Database = b.PostgresReplica(name, k.primary.Database, spec)
		return
	}

	initial := []string{"create database shop", "use shop"}
	fill := append(slices.Clone(ledgerSchema), "analyze table account, entry")
	switch k.engine {
	case "postgresql":
		k.Database = b.Postgres(name, spec)
		initial = []string{"set synchronous_commit = local"}
		fill = append(slices.Clone(ledgerSchema), "vacuum analyze", "checkpoint")
	case "mariadb":
		k.Database = b.MariaDB(name, spec)
	case "mysql":
		k.Database = b.MySQL(name, spec)
	case "tidb":
		k.Database = b.TiDB(app, spec)
	case "redis":
		spec.Args += " --enable-debug-command yes"
		k.Database = b.Redis(name, spec)
		initial = []string{"acl setuser root on nopass +@all"}
		fill = []string{"debug populate 600000"}
		k.work = func(s *ledgerSession) {
			key := func() int { return rand.N(ledgerAccounts) }
			s.run(fmt.Sprint("get key:", key()), fmt.Sprint("get key:", key()), fmt.Sprint("set key:", key(), " x"))
		}
	case "mongodb":
		k.Database = b.MongoDB(name, spec)
		initial = []string{`{"createUser": "root", "pwd": "any", "roles": ["clusterMonitor"]}`}
		fill = []string{
			`{"createIndexes": "entry", "indexes": [{"key": {"account": 1}, "name": "account"}]}`,
			`{"insert": "entry", "documents": [` + strings.Repeat(`{"account": 0},`, ledgerAccounts/2) + `{}]}`,
		}
		k.work = func(s *ledgerSession) {
			document := fmt.Sprintf(`{"account": %d}`, 1+rand.N(ledgerAccounts))
			s.run(`{"find": "entry", "filter": `+document+`}`, `{"insert": "entry", "documents": [`+document+`]}`)
		}
	}

	var s *ledgerSession
	b.Until(name+" accepts logins", func() bool { s = k.connect("dba"); return s.err == nil })
	defer s.close()
	s.run(initial...)
	if !in.empty {
		s.run(fill...)
	}

	s.run(in.schema...)
	require.NoError(b.T, s.err)
}

// limitCPU sets a limit under which the server would have taken minutes to start.
func (k *ledger) limitCPU(millicores int) {
	const quotaPerMillicore = 100
	quota := fmt.Append(nil, millicores*quotaPerMillicore)
	require.NoError(k.bed.T, os.WriteFile(k.CgroupFile("cpu.cfs_quota_us", "cpu.max"), quota, 0))
}

func (k *ledger) limitWrites(bytesPerSecond int) { k.limitDisk("write_bps", "wbps=", bytesPerSecond) }

func (k *ledger) limitReads(perSecond int) { k.limitDisk("read_iops", "riops=", perSecond) }

func (k *ledger) limitDisk(v1, key string, value int) {
	var stat unix.Stat_t
	require.NoError(k.bed.T, unix.Stat(k.bed.Volume(k.Name), &stat))
	if kerneltest.CgroupV1() {
		key = ""
	}
	limit := fmt.Appendf(nil, "%d:%d %s%d", unix.Major(stat.Dev), unix.Minor(stat.Dev), key, value)
	require.NoError(k.bed.T, os.WriteFile(k.CgroupFile("blkio.throttle."+v1+"_device", "io.max"), limit, 0))
}

// fillVolume takes the free space of a server that has its own disk.
func (k *ledger) fillVolume() {
	const script = `for bits in {30..12} {30..12}; do fallocate -l $((1 << bits)) "$0/db/old.$((n++))"; done; true`
	_, err := rig.Run(exec.Command("bash", "-c", script, k.bed.Volume(k.Name)))
	require.NoError(k.bed.T, err)
}

// spawn runs a client program until the incident ends.
func (k *ledger) spawn(application, script string) *rig.Process {
	const environment = "export PGAPPNAME=%s PGHOST=%s MYSQL_HOST=%[2]s MYSQL_PWD=any DB_HOST=%[2]s DB_PORT=%d DB_TLS=%t; "
	p := k.bed.Background(fmt.Sprintf(environment, application, k.IP(), k.Port, k.TLS) + script)
	context.AfterFunc(k.ctx, func() { _ = p.Kill() }) // the test bed ends what is left
	return p
}
