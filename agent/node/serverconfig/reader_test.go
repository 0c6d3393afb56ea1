package serverconfig

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
)

type files = map[string]string

// process is a server on a fake node. Names in files are relative to its directory in procfs.
type process struct {
	engine state.Engine
	// args are separated by spaces. command is that of the container.
	args    string
	command []string
	files   files
	open    string
}

func (p process) start(t *testing.T) (Reader, *state.Instance) {
	root := t.TempDir()
	write := func(name, text string) {
		name = filepath.Join(root, "7", name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	write("cmdline", "server\x00"+strings.ReplaceAll(p.args, " ", "\x00"))
	write("mountinfo", "1 0 0:9 / / rw - overlay overlay rw\n2 1 8:1 /v /data rw - ext4 /dev/sda1 rw\n")
	write("root/data/db/file", "")
	write("fd/0", "")
	for name, text := range p.files {
		write(name, text)
	}
	if p.open != "" {
		require.NoError(t, os.Symlink(p.open, filepath.Join(root, "7/fd/9")))
	}

	pod := discovery.Running{UID: "u", Command: func(string) []string { return p.command }}
	r := Reader{Host: host.New(host.Config{ProcRoot: root}), Pods: func() []discovery.Running { return []discovery.Running{pod} }}
	return r, &state.Instance{Engine: p.engine, MainPID: 7, DataDir: "/data/db", PodUID: "u", ContainerID: "c"}
}

func shell(script string) []string { return []string{"bash", "-c", script} }

func TestCacheSizes(t *testing.T) {
	const (
		myCnf = "root/etc/my.cnf"
		pool  = "\ninnodb_buffer_pool_size="
	)
	for name, c := range map[string]struct {
		process
		mib int64
	}{
		"last argument": {process{
			engine: state.MariaDB, args: "--innodb-buffer-pool-size=64M --loose-innodb_buffer_pool_size 300m",
			files: files{myCnf: "[mysqld]" + pool + "1G"},
		}, 300},
		"no defaults": {process{engine: state.MySQL, args: "--no-defaults", files: files{myCnf: "[mysqld]" + pool + "1G"}}, 128},
		"includes": {process{engine: state.MariaDB, files: files{
			myCnf:                    "[mysqld]" + pool + "1G\n!includedir /etc/conf.d/\n!include /absent.cnf\n[client]" + pool + "9G",
			"root/etc/conf.d/a.cnf":  "[server]" + pool + "3G",
			"root/etc/conf.d/b.cnf":  "\ufeff[MariaDB]\r\ninnodb-buffer-pool-size = \"2g\" # half\r\n",
			"root/etc/conf.d/c.orig": "[mysqld]" + pool + "9G",
		}}, 2048},
		"group of a version": {process{
			engine: state.MySQL, args: "--defaults-file=/my.cnf",
			files: files{"root/my.cnf": "[mysqld-8.0]" + pool + "2G\n[mysqld]" + pool + "1G"},
		}, 2048},
		"whole chunks":    {process{engine: state.MySQL, args: "--innodb-buffer-pool-size=1100M"}, 2048},
		"below one chunk": {process{engine: state.MySQL, args: "--innodb-buffer-pool-size=64M"}, 64},
		"whole chunks from 8.4": {process{
			engine: state.MySQL, args: "--innodb-buffer-pool-size=1100M", files: files{"root/data/db/mysql_upgrade_history": "{}"},
		}, 1152},
		"instances that are set": {process{
			engine: state.MySQL, args: "--innodb-buffer-pool-size=1100M --innodb-buffer-pool-instances=4",
			files: files{"root/data/db/mysql_upgrade_history": "{}"},
		}, 1536},
		"a unit with two letters": {process{engine: state.MariaDB, args: "--innodb-buffer-pool-size=2GB"}, 2048},
		"a unit of Kubernetes":    {process{engine: state.MySQL, args: "--innodb-buffer-pool-size=512Mi"}, 512},
		"Redis with patterns": {process{
			engine: state.Redis, command: []string{"redis-server", "/a.conf"},
			files: files{
				"root/a.conf":        "maxmemory 1mb\ninclude /conf.d/*.conf\ninclude /conf.d/*.none\ninclude /absent/*\ninclude /hidden/*",
				"root/conf.d/1.conf": "maxmemory 2mb", "root/conf.d/2.conf": "maxmemory 3mb", "root/conf.d/3.orig": "maxmemory 9gb",
				"root/hidden/.conf": "maxmemory 9gb",
			},
		}, 3},
		"persisted": {process{engine: state.MySQL, args: "--innodb-buffer-pool-size=64M", files: files{
			"root/data/db/mysqld-auto.cnf": `{"Version": 2, "mysql_dynamic_variables": {"innodb_buffer_pool_size": {"Value": "536870912"}}}`,
		}}, 512},
		"Redis in a script": {process{
			engine: state.Redis, command: shell("mkdir /d; exec /bin/redis-server --requirepass $PW \\\n --maxmemory '64mb'\n"),
		}, 64},
		"Redis with a file": {process{
			engine: state.Valkey, command: []string{"valkey-server", "/a.conf", "--requirepass", "a;b"},
			files: files{"root/a.conf": "maxmemory 1mb\ninclude /b.conf\n# maxmemory 9gb", "root/b.conf": "MAXMEMORY 1GB\r\n"},
		}, 1024},
		"Redis with an entry point": {process{engine: state.Redis, command: []string{"--maxmemory 32mb"}}, 32},
		"MongoDB file": {process{engine: state.MongoDB, args: "-f /m.conf", files: files{
			"root/m.conf": "storage:\n  wiredTiger:\n    engineConfig:\n      cacheSizeGB: 1.5\n",
		}}, 1536},
		"MongoDB argument": {process{engine: state.MongoDB, args: "--wiredTigerCacheSizeGB=0.25"}, 256},
	} {
		t.Run(name, func(t *testing.T) {
			r, in := c.start(t)
			size, err := r.CacheBytes(in)
			require.NoError(t, err)
			require.Equal(t, c.mib<<20, size)
		})
	}
}

func TestUnknownCacheSizes(t *testing.T) {
	for want, p := range map[string]process{
		"innodb_dedicated_server": {engine: state.MySQL, args: "--innodb-dedicated-server"},
		"more than 256 files":     {engine: state.MySQL, files: files{"root/etc/my.cnf": "!include /etc/my.cnf"}},
		"no such file":            {engine: state.MySQL, args: "--defaults-file=/gone.cnf"},
		"relative path":           {engine: state.MySQL, args: "--defaults-file=my.cnf"},
		"is not a size":           {engine: state.MariaDB, args: "--innodb-buffer-pool-size=99999999999T"},
		"do not set maxmemory":    {engine: state.Redis, command: []string{"redis-server"}},
		"maxmemory is not set":    {engine: state.Redis, args: "--maxmemory 0"},
		"does not show all":       {engine: state.Redis, command: shell("redis-server --maxmemory 1mb $MORE")},
		"command of its":          {engine: state.Redis, command: shell("if a; then redis-server --maxmemory 1mb; else redis-server; fi")},
		"do not set wiredTiger":   {engine: state.MongoDB},
		"settings of oceanbase":   {engine: state.OceanBase},
	} {
		r, in := p.start(t)
		_, err := r.CacheBytes(in)
		require.ErrorContains(t, err, want)
	}
}

func TestPersistence(t *testing.T) {
	const aof = "/data/db/appendonlydir/appendonly.aof.1.incr.aof"
	appendOnly := shell("exec redis-server --appendonly yes")
	for _, p := range []process{
		{engine: state.Redis, command: appendOnly, open: aof},
		{engine: state.MongoDB, open: "/data/db/WiredTiger.wt"},
		{engine: state.PostgreSQL},
	} {
		r, in := p.start(t)
		require.NoError(t, r.CheckPersistence(in), p.engine)
		in.DataDir = "/database"
		require.ErrorContains(t, r.CheckPersistence(in), "is not on a volume", p.engine)
	}

	for want, p := range map[string]process{
		"writes no append-only file": {engine: state.Redis, command: appendOnly},
		"would not load":             {engine: state.Redis, command: []string{"redis-server"}, open: aof},
		"it is unknown whether":      {engine: state.Valkey, command: shell("/start.sh"), open: aof},
		"no WiredTiger files":        {engine: state.MongoDB},
	} {
		r, in := p.start(t)
		require.ErrorContains(t, r.CheckPersistence(in), want)
	}
}
