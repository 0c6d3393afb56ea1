package activeprobe

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// says is a server that reads what comes and sends text, again and again if it
// is to, until the connection ends.
func says(t *testing.T, text string, again bool) *limitedConn {
	ours, theirs := net.Pipe()
	t.Cleanup(func() { ours.Close(); theirs.Close() })
	go func() {
		b := make([]byte, 4096)
		for {
			if _, err := theirs.Read(b); err != nil {
				return
			}
		}
	}()
	if again && text != "" {
		text = strings.Repeat(text, 1+4096/len(text)) // in few pieces
	}

	go func() {
		for first := true; first || again; first = false {
			if _, err := theirs.Write([]byte(text)); err != nil {
				return
			}
		}
		theirs.Close()
	}()
	return newLimitedConn(ours)
}

// hostile is what no server of any engine sends.
func hostile() map[string]string {
	return map[string]string{
		"nothing":          "",
		"zeros":            strings.Repeat("\x00", 512),
		"ones":             strings.Repeat("\xff", 512),
		"a huge message":   "R\x7f\xff\xff\xff\x00\x00\x00\x00",
		"a negative one":   "R\x80\x00\x00\x00",
		"a huge bulk":      "$9223372036854775807\r\n",
		"a huge list":      "*2147483647\r\n",
		"deep lists":       strings.Repeat("*1\r\n", 1000),
		"a huge packet":    "\xff\xff\xff\x00\x0a",
		"a torn greeting":  "\x4a\x00\x00\x00\x0a5.5.5-10.11\x00",
		"http":             "HTTP/1.1 400 Bad Request\r\n\r\nsecret text",
		"a secret in text": "E\x00\x00\x00\x1cSFATAL\x00CXX000\x00Mhunter2\x00\x00",
	}
}

func TestHostileServersAreFailedProbes(t *testing.T) {
	for name, text := range hostile() {
		for engineName, e := range engines() {
			for _, again := range []bool{false, true} {
				t.Run(string(engineName)+" "+name, func(t *testing.T) {
					if again && text == "" {
						text = "\x01"
					}

					l := &Login{Username: "mooring", Password: []byte("hunter2")}
					target := Target{ID: "a", Engine: engineName, Spec: spec()}
					conn := says(t, text, again)
					c := start(state.ProbeRead, func() outcome {
						s, err := e.login(conn, target, l)
						if err == nil {
							_, err = s.Read()
						}
						return outcome{err: err}
					})
					select {
					case <-c.done:
					case <-time.After(20 * time.Second):
						conn.Close()
						<-c.done
						require.FailNow(t, "it goes on for ever")
					}

					require.Error(t, c.out.err)
					f := asFailure(c.out.err)
					require.NotContains(t, f.Error(), "hunter2")
					require.NotContains(t, f.Error(), "secret text")
					require.LessOrEqual(t, len(f.Error()), 200)
				})
			}
		}
	}
}

func TestGreetingsRejectInvalidReplies(t *testing.T) {
	for name, text := range hostile() {
		require.Error(t, greetPostgres(says(t, text, false), Target{}), name)
		require.Error(t, greetRedis(says(t, text, false), Target{}), name)
		require.Error(t, greetMongoDB(says(t, text, false), Target{}), name)
	}
	require.NoError(t, greetPostgres(says(t, "N", false), Target{}))
	require.NoError(t, greetPostgres(says(t, "S", false), Target{}))
	require.NoError(t, greetRedis(says(t, "+PONG\r\n", false), Target{}))
	require.NoError(t, greetRedis(says(t, "-NOAUTH Authentication required.\r\n", false), Target{}), "it answers without a login")
}

func FuzzRESP(f *testing.F) {
	for _, text := range hostile() {
		f.Add([]byte(text))
	}

	f.Add([]byte("*3\r\n$6\r\nmaster\r\n:42\r\n*1\r\n*3\r\n$1\r\na\r\n$1\r\n1\r\n$2\r\n40\r\n"))
	f.Add([]byte("$-1\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := (&resp{r: newReader(b)}).read(0)
		if err != nil {
			_ = asFailure(err).Error()
			return
		}
		var r reading
		_ = r.fromROLE(v)
		r.fromINFO(v.text)
		require.False(t, r.lagBytes != nil && *r.lagBytes < 0)
	})
}

func TestRolesOfRedis(t *testing.T) {
	c := says(t,
		"*3\r\n$6\r\nmaster\r\n:42\r\n*2\r\n*3\r\n$1\r\na\r\n$1\r\n1\r\n$2\r\n40\r\n*3\r\n$1\r\nb\r\n$1\r\n1\r\n$2\r\n12\r\n", false)
	r, err := (&redis{newRESP(c)}).Read()
	require.NoError(t, err)
	require.Equal(t, state.RolePrimary, r.role)
	require.EqualValues(t, 30, *r.lagBytes, "of its furthest replica")
	info := "role:slave\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:9\r\nslave_read_repl_offset:5\r\nslave_repl_offset:5\r\nslave_read_only:1\r\n"
	r = reading{}
	r.fromINFO([]byte(info))
	require.True(t, *r.readOnly)
	require.Equal(t, 9*time.Second, *r.lag)
	require.Nil(t, r.lagBytes, "without a link nobody knows")
	r = reading{}
	r.fromINFO([]byte("master_link_status:up\r\nslave_read_repl_offset:15\r\nslave_repl_offset:5\r\n"))
	require.EqualValues(t, 10, *r.lagBytes)
	require.Nil(t, r.lag)
}

// answerOf encodes what a server of MongoDB could answer.
func answerOf(t *testing.T, json string) bson.Raw {
	var d bson.D
	require.NoError(t, bson.UnmarshalExtJSON([]byte(json), false, &d))
	raw, err := bson.Marshal(d)
	require.NoError(t, err)
	return raw
}

func TestRolesOfMongoDB(t *testing.T) {
	for json, role := range map[string]string{
		`{"isWritablePrimary": true}`:                                           state.RolePrimary,
		`{"ismaster": true, "setName": "r"}`:                                    state.RolePrimary,
		`{"isWritablePrimary": false, "secondary": true}`:                       state.RoleReplica,
		`{"isWritablePrimary": false, "secondary": false, "arbiterOnly": true}`: "",
		`{"isWritablePrimary": true, "msg": "isdbgrid"}`:                        "",
		`{"secondary": "yes"}`:                                                  "",
	} {
		require.Equal(t, role, roleOf(answerOf(t, json)).role, json)
	}

	const at = `{"$date": "2026-03-01T12:00:%s"}`
	member := func(state int, more, name, seconds string) string {
		return fmt.Sprintf(`{"state": %d, %s "%s": `+at+`}`, state, more, name, seconds)
	}
	for _, row := range []struct {
		members string
		want    time.Duration
	}{
		{
			member(1, "", "lastAppliedWallTime", "09.5Z") + "," + member(2, `"self": true,`, "lastAppliedWallTime", "07Z"),
			2500 * time.Millisecond,
		},
		{member(1, "", "optimeDate", "09Z") + "," + member(2, `"self": true,`, "optimeDate", "10Z"), 0},
		{member(2, "", "optimeDate", "09Z") + "," + member(2, `"self": true,`, "optimeDate", "10Z"), -1},
		{`7, {"state": 1}`, -1},
	} {
		lag := memberLag(answerOf(t, `{"members": [`+row.members+`]}`))
		if row.want < 0 {
			require.Nil(t, lag, row.members)
			continue
		}
		require.Equal(t, row.want, *lag, row.members)
	}

	require.Nil(t, memberLag(answerOf(t, `{"members": "none"}`)))
	require.True(t, iterationsWithinLimit([]byte("r=abc,s=c2FsdA==,i=15000")))
	require.False(t, iterationsWithinLimit([]byte("r=abc,s=c2FsdA==,i=9000000000000000000")))
	require.False(t, iterationsWithinLimit([]byte("r=abc,i=99999999999999999999999,s=c2FsdA==")))
	require.Equal(t, &Failure{Reason: ReasonDenied, Detail: "error 13", Answered: true},
		mongoFailure(answerOf(t, `{"ok": 0, "code": 13, "errmsg": "hunter2"}`)))
}

func TestReplicationOfMySQL(t *testing.T) {
	old := map[string]string{
		"Slave_IO_Running":      "Yes",
		"Slave_SQL_Running":     "Yes",
		"Seconds_Behind_Master": "4",
		"Master_Log_File":       "b.1",
		"Relay_Master_Log_File": "b.1",
		"Read_Master_Log_Pos":   "100",
		"Exec_Master_Log_Pos":   "60",
	}
	now := map[string]string{
		"Replica_IO_Running":    "No",
		"Replica_SQL_Running":   "Yes",
		"Seconds_Behind_Source": "",
		"Source_Log_File":       "b.2",
		"Relay_Source_Log_File": "b.1",
		"Read_Source_Log_Pos":   "100",
		"Exec_Source_Log_Pos":   "60",
	}
	lag, bytes := channelLag([]map[string]string{old, now})
	require.Equal(t, 4*time.Second, *lag)
	require.EqualValues(t, 40, *bytes)
	lag, bytes = channelLag([]map[string]string{now})
	require.Nil(t, lag)
	require.Nil(t, bytes, "two files are no distance")
	require.True(t, isReplica([]map[string]string{now}, false))
	stopped := map[string]string{"Slave_IO_Running": "No", "Slave_SQL_Running": "No"}
	require.False(t, isReplica([]map[string]string{stopped}, false), "it may have been promoted")
	require.True(t, isReplica([]map[string]string{stopped}, true))
	require.False(t, isReplica(nil, false))
}

func TestReplicationOfMySQLThatHasStoppedSaysSo(t *testing.T) {
	runs := map[string]string{"Replica_IO_Running": "Yes", "Replica_SQL_Running": "Yes", "Last_SQL_Errno": "0"}
	for _, c := range []struct {
		channel map[string]string
		runs    bool
		says    string
	}{
		{runs, true, ""},
		{
			map[string]string{"Slave_IO_Running": "Connecting", "Slave_SQL_Running": "Yes", "Last_IO_Errno": "2003"}, false,
			"the replication I/O thread is not running: error 2003",
		},
		{
			map[string]string{
				"Replica_IO_Running":  "Yes",
				"Replica_SQL_Running": "No",
				"Last_SQL_Errno":      "1062",
				"Last_SQL_Error":      "hunter2",
			}, false, "the replication SQL thread is not running: error 1062",
		},
		{
			map[string]string{"Replica_IO_Running": "No", "Replica_SQL_Running": "No", "Last_IO_Errno": "0", "Last_SQL_Errno": "hunter2"},
			false, "the replication I/O thread is not running; the replication SQL thread is not running",
		},
	} {
		got, says := replicating([]map[string]string{runs, c.channel})
		require.Equal(t, c.runs, *got, c.channel)
		require.Equal(t, c.says, says, c.channel)
	}

	group := map[string]string{"Channel_Name": "group_replication_recovery", "Replica_IO_Running": "No", "Replica_SQL_Running": "No"}
	got, says := replicating([]map[string]string{runs, group})
	require.True(t, *got)
	require.Empty(t, says)
	for _, silent := range []map[string]string{group, {"Seconds_Behind_Source": "4"}} {
		got, _ = replicating([]map[string]string{silent})
		require.Nil(t, got, silent)
	}
}

func TestTheFileOfLogins(t *testing.T) {
	path := filepath.Join(t.TempDir(), "logins")
	write := func(text string, mode os.FileMode) File {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		require.NoError(t, os.Chmod(path, mode))
		return File{path}
	}
	f := write(`{"/pg": {"username": "u", "password": "p", "read": "2s", "write": "replicated"}, "/my": {"username": "v", "password": "a\"b"}}`, 0o600)
	specs, err := f.Specs()
	require.NoError(t, err)
	require.Equal(t, state.ProbeSpec{
		Secret:      path,
		Read:        2 * time.Second,
		Write:       state.WriteReplicated,
		WritePeriod: 10 * time.Second,
		TLS:         state.TLSDisable,
	}, specs["/pg"])
	for id, password := range map[string]string{"/pg": "p", "/my": `a"b`} {
		l, err := f.Login(t.Context(), Target{ID: id})
		require.NoError(t, err)
		require.Equal(t, password, string(l.Password))
	}

	_, err = f.Login(t.Context(), Target{ID: "/other"})
	require.ErrorContains(t, err, "no entry")
	specs, err = write(`{"/my": {"socketUser": "mooring"}}`, 0o600).Specs()
	require.NoError(t, err)
	require.Equal(t, state.ProbeSpec{SocketUser: "mooring", Read: 5 * time.Second, Write: state.WriteOff, TLS: state.TLSDisable},
		specs["/my"])
	for text, says := range map[string]string{
		`{"/my": {"socketUser": "m", "password": "hunter2"}}`:   "cannot be combined",
		`{"/pg": {"password": "hunter2"`:                        "byte",
		`{"/pg": "hunter2"}`:                                    "must map each instance to an object",
		`{"/pg": null}`:                                         "an empty entry",
		`{"/pg": {"password": "hunter2", "read": "1ms"}}`:       "shorter than",
		`{"/pg": {"password": "hunter2", "write": "sometime"}}`: "neither",
	} {
		_, err := write(text, 0o600).Specs()
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "hunter2")
	}

	for _, mode := range []os.FileMode{0o644, 0o640, 0o604, 0o700} {
		_, err := write(`{}`, mode).Specs()
		require.ErrorContains(t, err, "0600", mode)
	}

	require.NoError(t, os.Rename(path, path+"2"))
	require.NoError(t, os.Symlink(path+"2", path))
	_, err = File{path}.Specs()
	require.Error(t, err, "a link leads elsewhere")
}

func TestDialsOnlyTheServersSocket(t *testing.T) {
	// Longer than the 108 bytes of sun_path, reached through a link that is
	dir := t.TempDir()
	t.Chdir(dir)
	l, err := net.Listen("unix", ".s.PGSQL.5432")
	require.NoError(t, err)
	defer l.Close()
	self := Target{ID: "a", Engine: state.PostgreSQL, PID: os.Getpid(), Spec: spec()}
	c, err := dialUnix(t.Context(), &safefile.Files{}, "/proc", self, os.Geteuid())
	require.NoError(t, err, "a relative path is below the working directory")
	require.True(t, unixSocket(c))
	require.NoError(t, c.Close())
	synctest.Test(t, func(t *testing.T) {
		var files safefile.Files
		back := make(chan struct{})
		what := fmt.Sprintf("connect to .s.PGSQL.5432 of process %d as user %d", self.PID, os.Geteuid())
		go func() {
			_, _ = safefile.Await(&files, time.Hour, what, func() (net.Conn, error) { <-back; return nil, nil })
		}()
		synctest.Wait()
		_, err := dialUnix(t.Context(), &files, "/proc", self, os.Geteuid())
		require.ErrorContains(t, err, "no response within 500ms")
		close(back)
	})
	redis := self
	redis.Engine = state.MySQL
	require.True(t, isClientSocket(redis, "mysqld.sock"))
	require.False(t, isClientSocket(redis, "mysqlx.sock"))
	redis.Engine = state.Percona
	require.False(t, isClientSocket(redis, "mysqlx.sock"))
	other := self
	other.PID = os.Getppid()
	conn, err := net.Dial("unix", ".s.PGSQL.5432")
	require.NoError(t, err)
	defer conn.Close()
	require.ErrorContains(t, isPeer(conn, other), "not part of the instance")
}

// TestDialsOnlyTheServersPort: two servers on one port, at two addresses of one
// network namespace.
func TestDialsOnlyTheServersPort(t *testing.T) {
	const head = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
	row := func(local string, inode int) string {
		return fmt.Sprintf("   0: %s:0CEA 00000000:0000 0A 00000000:00000000 00:00000000 00000000   999        0 %d 1 0 100 0 0 10 0\n",
			local, inode)
	}
	// Addresses as a little-endian machine has them.
	const (
		loopback = "0100007F"
		node     = "0500000A"
		any4     = "00000000"
	)
	const any6 = "00000000000000000000000000000000"
	of := func(own []int, tcp, tcp6 string) (string, error) {
		root := t.TempDir()
		proc := filepath.Join(root, "7")
		for _, d := range []string{"fd", "net"} {
			require.NoError(t, os.MkdirAll(filepath.Join(proc, d), 0o700))
		}

		for i, inode := range own {
			require.NoError(t, os.Symlink(fmt.Sprintf("socket:[%d]", inode), filepath.Join(proc, "fd", strconv.Itoa(i))))
		}

		require.NoError(t, os.WriteFile(filepath.Join(proc, "net/tcp"), []byte(head+tcp), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(proc, "net/tcp6"), []byte(head+tcp6), 0o600))
		a, err := listenAddresses(root, 7, []uint16{3306, 33060})
		if len(a) == 1 {
			return a[0].String(), err
		}
		return fmt.Sprint(a), err
	}
	both := row(loopback, 11) + row(node, 22)
	got, err := of([]int{22, 7}, both, "")
	require.NoError(t, err)
	require.Equal(t, "10.0.0.5:3306", got, "loopback is another server's")
	got, err = of([]int{11, 22}, both, "")
	require.NoError(t, err)
	require.Equal(t, "127.0.0.1:3306", got)
	got, err = of([]int{33}, row(loopback, 11), row(any6, 33))
	require.NoError(t, err)
	require.Equal(t, "[::1]:3306", got)
	got, err = of([]int{33}, row(any4, 44), row(any6, 33))
	require.NoError(t, err)
	require.Equal(t, "[::1]:3306", got)
	got, err = of([]int{33}, row(node, 22), row(any6, 33))
	require.NoError(t, err)
	require.Equal(t, "[[::1]:3306 127.0.0.1:3306]", got)
	for _, own := range [][]int{{99}, {44}} {
		_, err = of(own, row(loopback, 11)+row(any4, 44), "")
		require.Equal(t, ReasonGone, asFailure(err).Reason, "what is dialled would be another server's")
	}
}

func TestDialsTheListeningAddress(t *testing.T) {
	l, err := net.Listen("tcp4", "0.0.0.0:0")
	require.NoError(t, err)
	defer l.Close()
	port := uint16(l.Addr().(*net.TCPAddr).Port)
	s := spec()
	s.TLS = state.TLSVerifyCA
	c, err := Dialer("/proc")(t.Context(), Target{Engine: state.PostgreSQL, PID: os.Getpid(), Ports: []uint16{port, 65535}, Spec: s})
	require.NoError(t, err)
	require.True(t, c.RemoteAddr().(*net.TCPAddr).IP.IsLoopback())
	require.NoError(t, c.Close())
	require.NoError(t, l.Close())
	_, err = Dialer("/proc")(t.Context(), Target{Engine: state.PostgreSQL, PID: os.Getpid(), Ports: []uint16{port}, Spec: s})
	require.Equal(t, ReasonGone, asFailure(err).Reason)
}
