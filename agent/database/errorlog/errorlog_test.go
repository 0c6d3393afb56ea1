package errorlog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	pgPrefix  = "2027-01-04 22:00:00.123 UTC [77] "
	criPrefix = "2027-01-04T22:00:00.123456789Z stderr F "
	deadlock  = pgPrefix + "ERROR:  deadlock detected\n"
)

func TestClasses(t *testing.T) {
	const (
		my    = "2027-01-04T22:00:00.123456Z 9 "
		maria = "2027-01-04 22:00:00 9 "
		ti    = "[2027/01/04 22:00:00.123 +00:00] "
		red   = "1:M 04 Jan 2027 22:00:00.123 "
		mo    = `{"t":{"$date":"2027-01-04T22:00:00.123+00:00"},`
	)
	for engine, lines := range map[state.Engine]map[string]state.LogClass{
		state.PostgreSQL: {
			criPrefix + deadlock: state.LogDeadlock,
			pgPrefix +
				`FATAL:  streaming replication receiver "walreceiver" could not connect to the primary server: x`: state.LogReplication,
			`{"log":"` + pgPrefix +
				`FATAL:  sorry, too many clients already\n","stream":"stderr"}`: state.LogConnections,
			pgPrefix +
				`app@shop ERROR:  XX001: invalid page in block 3 of relation base/5/16384`: state.LogCorruption,
			pgPrefix + `PANIC:  could not write to file "pg_wal/x": No space left on device`:          state.LogDiskFull,
			pgPrefix + `ERROR:  could not resize shared memory segment "/x": No space left on device`: state.LogNoMemory,
			pgPrefix + `LOG:  server process (PID 9) was terminated by signal 9: Killed`:              state.LogCrash,
			pgPrefix + `FATAL:  database "x must be vacuumed" does not exist`:                         state.LogLogin,
			pgPrefix +
				`ERROR:  invalid input syntax for type integer: "x process (PID 1) was terminated by signal"`: state.LogStatement,
			pgPrefix + `LOG:  background worker "parallel worker" (PID 9) was terminated by signal 9: Killed`: state.LogCrash,
			pgPrefix + `LOG:  background worker "parallel worker" (PID 9) exited with exit code 1`:            "",
			pgPrefix +
				`ERROR:  could not read blocks 0..0 in file "base/5/1": read only 0 of 8192 bytes`: state.LogCorruption,
			pgPrefix + `LOG:  checkpoint starting: time`: "",
			pgPrefix +
				`ERROR:  invalid input syntax for type integer: "PANIC:  invalid page in block"`: state.LogStatement,
			pgPrefix + `STATEMENT:  select 'ERROR:  invalid page in block'`:                                          "",
			pgPrefix + `LOG:  statement: select 'x process (PID 1) was terminated by signal'`:                        "",
			criPrefix + "\t" + `' PANIC:  invalid page in block'`:                                                    "",
			`{"level":"info","record":{"error_severity":"LOG","message":"archive command failed with exit code 1"}}`: state.LogArchive,
			`2027-01-04 22:00:00.123 UTC,"app","shop",77,"10.0.0.1:1",5f.4d,1,"UPDATE",2027-01-04 22:00:00 UTC,3/1,7,` +
				`ERROR,40P01,"deadlock detected",,,`: state.LogDeadlock,
		},
		state.MySQL: {
			my + "[System] [MY-010229] [Server] Starting XA crash recovery...":                         state.LogCrash,
			my + "[System] [MY-010232] [Server] XA crash recovery finished.":                           "",
			`{ "prio" : 1, "err_code" : 1, "msg" : "Something new` + strings.Repeat(".", maxLine):      state.LogOtherError,
			`{ "prio" : 3, "msg" : "Access denied for user 'Disk is full'", "label" : "Note" }`:        state.LogLogin,
			my + "[ERROR] [MY-011906] [InnoDB] Database page corruption on disk or a failed file read": state.LogCorruption,
			my + "[Note] [MY-010926] [Server] Access denied for user 'No space left on device'@'a'":    state.LogLogin,
			my + "[Note] [MY-010914] [Server] Plugin 'mysql_native_password' is not loaded":            state.LogLogin,
			my + "[ERROR] [MY-010584] [Repl] Replica SQL for channel '': Error 'Input/output error'":   state.LogReplication,
			my + "[Warning] [MY-010068] [Server] CA certificate ca.pem is self signed.":                state.LogOtherWarn,
			"2027-01-04T22:00:00Z UTC - mysqld got signal 11 ;\n":                                      state.LogCrash,
		},
		state.MariaDB: {
			maria + "[Warning] Aborted connection 9 to db: 'a' user: 'b' (Got an error reading communication packets)": state.LogClient,
			maria + "[ERROR] mariadbd: Out of memory (Needed 1 bytes)":                                                 state.LogNoMemory,
			maria + "[ERROR] /usr/sbin/mysqld: The table 't' is full":                                                  state.LogDiskFull,
			maria + "[Note] mariadbd: ready for connections.":                                                          state.LogRestart,
			maria + "[Note] InnoDB: Starting crash recovery from checkpoint LSN=1":                                     state.LogCrash,
		},
		state.TiDB: {
			ti + `[INFO] [conn.go:1] ["command dispatched failed"] [conn=1] [sql="select 'disk full'"]`: state.LogStatement,
			ti + `[WARN] [expensivequery.go:1] [expensive_query] [sql="select 'disk full'"]`:            state.LogOtherWarn,
			ti + `[INFO] [printer.go:1] ["Welcome to TiDB."]`:                                           state.LogRestart,
		},
		state.Redis: {
			red + "# Write error saving DB on disk: No space left on device": state.LogDiskFull,
			red + "# Background saving error":                                state.LogArchive,
			red + "* DB saved on disk":                                       "",
		},
		state.MongoDB: {
			mo + `"s":"I",  "c":"ACCESS", "id":1, "msg":"Failed to authenticate","attr":{}}`:              state.LogLogin,
			mo + `"s":"I",  "c":"COMMAND", "id":1, "msg":"Slow query","attr":{"a":"Input/output error"}}`: "",
			criPrefix + `"name":"Ann","s":"F"}]},"durationMillis":120}}`:                                  "",
			mo + `"s":"F",  "c":"ASSERT", "id":1, "msg":"Something new"}`:                                 state.LogCrash,
		},
		state.PgBouncer: {
			pgPrefix + "WARNING C-0x1: a/b@10.0.0.1:1 pooler error: query_wait_timeout": state.LogTimeout,
			pgPrefix + "LOG stats: 0 xacts/s":                                           "",
		},
	} {
		for line, want := range lines {
			class, _ := tableOf(engine).classify(unwrap(line))
			assert.Equal(t, want, class, line)
			for i := range line {
				tableOf(engine).classify(unwrap(line[:i]))
			}
		}
	}
}

// node has a server with PID 7. Each process has its own root directory.
type node struct {
	*testing.T
	*Monitor
	snap state.Snapshot
}

func newNode(t *testing.T) *node {
	in := state.Instance{
		ID: "a", Engine: state.PostgreSQL, MainPID: 7, DataDir: "/data", Namespace: "shop", Pod: "db-0", PodUID: "u", Container: "pg",
	}
	m := NewMonitor(t.TempDir())
	m.readTime = time.Hour
	return &node{t, m, state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{{Instance: in}}}}
}

func (n *node) append(name, text string) {
	name = filepath.Join(n.procRoot, name)
	require.NoError(n, os.MkdirAll(filepath.Dir(name), 0o700))
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(n, err)
	defer f.Close()
	_, err = f.WriteString(text)
	require.NoError(n, err)
}

func (n *node) poll() state.ErrorLog {
	n.snap.Time = n.snap.Time.Add(searchInterval)
	n.Update(n.Context(), &n.snap)
	n.Report(&n.snap)
	return n.snap.Instances[0].ErrorLog
}

func deadlocks(n uint64) state.ErrorLog {
	return state.ErrorLog{Read: true, Counts: []state.LogCount{{Class: state.LogDeadlock, Lines: n}}}
}

func TestEachLineOfAContainerCountsOnce(t *testing.T) {
	const (
		dir  = "1/root/var/log/pods/shop_db-0_u/pg/"
		line = criPrefix + deadlock
	)
	n := newNode(t)
	n.append(dir+"0.log", criPrefix+"a wrapper script\n")
	require.Equal(t, state.ErrorLog{Unread: notFound}, n.poll(), "no errors in another format prove nothing")

	n.append(dir+"0.log", line)
	require.Equal(t, state.ErrorLog{Read: true}, n.poll(), "the age of earlier lines is unknown")
	n.append(dir+"0.log", line+line[:20])
	require.Equal(t, deadlocks(1), n.poll())
	n.append(dir+"0.log", line[20:])
	require.Equal(t, deadlocks(1), n.poll())

	require.NoError(t, os.Rename(filepath.Join(n.procRoot, dir, "0.log"), filepath.Join(n.procRoot, dir, "0.log.20270104")))
	n.append(dir+"0.log", strings.Repeat(line, 5))
	require.Equal(t, deadlocks(5), n.poll())

	n.append(dir+"0.log", line)
	n.append(dir+"1.log", line)
	n.snap.Instances[0].MainPID++
	require.Equal(t, deadlocks(2), n.poll(), "the end of one run, and the start of the next")
}

func TestTheOutputOfAContainerIsFoundByItsCgroup(t *testing.T) {
	const (
		uid       = "0b1e7c52-6a3d-4f0e-9d41-5c8e2f7a1b36"
		staticUID = "7f3c1d0e9a8b4c6d5e2f1a0b9c8d7e6f"
	)
	systemd := "/kubepods.slice/kubepods-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice/cri-containerd-c.scope"
	for name, c := range map[string]struct{ cgroup, declaredUID, directory string }{
		"no policy, systemd":  {systemd, "", uid},
		"no policy, cgroupfs": {"/kubepods/burstable/pod" + uid + "/c", "", uid},
		"static pod":          {"/kubepods/pod" + staticUID + "/c", uid, staticUID},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.snap.Instances[0].Cgroup.Path = c.cgroup
			n.snap.Instances[0].PodUID = c.declaredUID
			log := "1/root/var/log/pods/shop_db-0_" + c.directory + "/pg/0.log"
			n.append(log, criPrefix+deadlock)
			n.poll()
			n.append(log, criPrefix+deadlock)
			require.Equal(t, deadlocks(1), n.poll())
		})
	}
}

func TestTheOutputIsFoundAsSoonAsTheContainerHasAName(t *testing.T) {
	n := newNode(t)
	n.append("1/root/var/log/pods/shop_db-0_u/pg/0.log", criPrefix+deadlock)
	n.snap.Instances[0].Container = ""
	require.Equal(t, state.ErrorLog{Unread: notFound}, n.poll())

	n.snap.Instances[0].Container = "pg"
	n.snap.Time = n.snap.Time.Add(pollInterval - searchInterval) // poll adds the latter
	require.Equal(t, state.ErrorLog{Read: true}, n.poll())
}

func TestATranslatedLogIsNotRead(t *testing.T) {
	for _, line := range []string{"错误:  检测到死锁\n", "FEHLER:  Verklemmung (Deadlock) entdeckt\n"} {
		n := newNode(t)
		n.append("1/root/var/log/pods/shop_db-0_u/pg/0.log", criPrefix+pgPrefix+"LOG:  from initdb\n"+criPrefix+pgPrefix+line)
		for range 2 {
			require.Equal(t, state.ErrorLog{Unread: notEnglish}, n.poll())
		}
	}
}

func TestTheCollectorsFileComesFirstAndStaysInItsContainer(t *testing.T) {
	n := newNode(t)
	n.append("1/root/var/log/pods/shop_db-0_u/pg/0.log", criPrefix+deadlock)
	n.append("7/root/data/current_logfiles", "csvlog ../../outside\nstderr log/a.log\n")
	n.append("7/outside", deadlock)
	n.append("7/root/data/log/a.log", deadlock)
	n.poll()
	n.append("7/outside", deadlock)
	n.append("7/root/data/log/a.log", deadlock+deadlock)
	require.Equal(t, deadlocks(2), n.poll())
}

func TestARotationDoesNotCountTheOldOutputOfTheContainer(t *testing.T) {
	n := newNode(t)
	n.append("1/root/var/log/pods/shop_db-0_u/pg/0.log", criPrefix+deadlock)
	n.append("7/root/data/current_logfiles", "stderr a.log\n")
	n.append("7/root/data/a.log", deadlock)
	n.poll()

	n.append("7/root/data/b.log", "")
	require.NoError(t, os.WriteFile(filepath.Join(n.procRoot, "7/root/data/current_logfiles"), []byte("stderr b.log\n"), 0o600))
	require.Equal(t, state.ErrorLog{Read: true}, n.poll())
	n.append("7/root/data/b.log", deadlock+deadlock)
	require.Equal(t, deadlocks(2), n.poll())
}

func TestTheJSONLogOfMySQLIsFound(t *testing.T) {
	const name = "/data/mysqld.err.00.json"
	const line = `{ "prio" : 0, "err_code" : 10229, "source_line" : 298, "source_file" : "xa.cc", "function" : "ha_recover", ` +
		`"msg" : "Starting XA crash recovery...", "time" : "2027-01-05T21:41:56.069166Z", "subsystem" : "Server", "label" : "System" }` + "\n"
	n := newNode(t)
	n.snap.Instances[0].Engine = state.MySQL
	n.append("7/root"+name, line)
	require.NoError(t, os.MkdirAll(filepath.Join(n.procRoot, "7/fd"), 0o700))
	require.NoError(t, os.Symlink(name, filepath.Join(n.procRoot, "7/fd/3")))
	n.poll()

	n.append("7/root"+name, line)
	require.Equal(t, []state.LogCount{{Class: state.LogCrash, Lines: 1}}, n.poll().Counts)
}

func TestTheLogfileOfRedisIsFoundInItsDirectory(t *testing.T) {
	const line = "1:M 04 Jan 2027 22:00:00.123 # Background saving error\n"
	n := newNode(t)
	n.snap.Instances[0].Engine = state.Redis
	n.append("1/root/var/log/pods/shop_db-0_u/pg/0.log", criPrefix+"+ exec redis-server\n")
	n.append("7/root/data/backup.log", "started\n")
	n.append("7/root/data/running.log", line)
	n.poll()

	n.append("7/root/data/running.log", line)
	require.Equal(t, []state.LogCount{{Class: state.LogArchive, Lines: 1}}, n.poll().Counts)
}
