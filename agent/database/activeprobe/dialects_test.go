package activeprobe

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// table is the answer to a statement: the names of the columns, then rows, in which "" is NULL.
// With a code, which is PostgreSQL's or a number of MySQL's, the statement is refused.
type table struct {
	code   string
	number uint16
	rows   [][]string
}

// saying answers each statement by a part of it, and no others.
type saying map[string]table

func (s saying) to(sql string) table {
	for part, answer := range s {
		if strings.Contains(sql, part) {
			return answer
		}
	}
	return table{code: "42601", number: 1064}
}

// served is a connection to a server that speaks until it ends.
func served(t *testing.T, speak func(conn net.Conn) error) *limitedConn {
	ours, theirs := net.Pipe()
	require.NoError(t, ours.SetDeadline(time.Now().Add(20*time.Second)))
	require.NoError(t, theirs.SetDeadline(time.Now().Add(20*time.Second)))
	ended := make(chan error, 1)
	go func() {
		err := speak(theirs)
		theirs.Close()
		ended <- err
	}()
	t.Cleanup(func() { ours.Close(); require.NoError(t, <-ended) })
	return newLimitedConn(ours)
}

// speakPostgres is a server of PostgreSQL's protocol that lets in whom check does, of which it is
// told the parameters of the login.
func speakPostgres(answers saying, check func(conn net.Conn, hello string) (bool, error)) func(net.Conn) error {
	return func(conn net.Conn) error {
		var size [4]byte
		if _, err := io.ReadFull(conn, size[:]); err != nil {
			return err
		}

		hello := make([]byte, binary.BigEndian.Uint32(size[:])-4)
		if _, err := io.ReadFull(conn, hello); err != nil {
			return err
		}

		in, err := check(conn, string(hello))
		if err != nil {
			return err
		}

		b := pgproto3.NewBackend(conn, conn)
		if !in {
			b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01", Message: "hunter2"})
			return b.Flush()
		}

		b.Send(&pgproto3.AuthenticationOk{})
		b.Send(&pgproto3.ParameterStatus{Name: "server_version", Value: "9.2.4"})
		b.Send(&pgproto3.BackendKeyData{ProcessID: 1, SecretKey: []byte{0, 0, 0, 2}})
		b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		return answerPostgres(b, answers)
	}
}

func answerPostgres(b *pgproto3.Backend, answers saying) error {
	var sql string
	for {
		if err := b.Flush(); err != nil {
			return err
		}

		m, err := b.Receive()
		if err != nil {
			return nil // it is gone
		}

		switch m := m.(type) {
		case *pgproto3.Parse:
			sql = m.Query
		case *pgproto3.Terminate:
			return nil
		case *pgproto3.Sync:
			sendTable(b, answers.to(sql))
			b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		}
	}
}

func sendTable(b *pgproto3.Backend, answer table) {
	if answer.code != "" {
		b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: answer.code})
		return
	}

	b.Send(&pgproto3.ParseComplete{})
	b.Send(&pgproto3.BindComplete{})
	var names pgproto3.RowDescription
	for i, row := range answer.rows {
		var values [][]byte
		for _, v := range row {
			if i == 0 {
				names.Fields = append(names.Fields, pgproto3.FieldDescription{Name: []byte(v)})
			}
			values = append(values, orNull(v))
		}
		if i == 0 {
			b.Send(&names)
			continue
		}
		b.Send(&pgproto3.DataRow{Values: values})
	}
	b.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
}

func orNull(v string) []byte {
	if v == "" {
		return nil
	}
	return []byte(v)
}

// speakMySQL is a server of MySQL's protocol that lets anybody in.
func speakMySQL(version string, answers saying) func(net.Conn) error {
	const plugin = "mysql_native_password\x00"
	greeting := "\x0a" + version + "\x00\x01\x00\x00\x00" + "12345678\x00" + "\x09\xa2\x21\x02\x00\x08\x00\x15" +
		strings.Repeat("\x00", 10) + "123456789012\x00" + plugin
	return func(conn net.Conn) error {
		answer := []string{greeting}
		seq := byte(0)
		for {
			for _, p := range answer {
				if _, err := conn.Write(append([]byte{byte(len(p)), byte(len(p) >> 8), 0, seq}, p...)); err != nil {
					return err
				}
				seq++
			}

			var head [4]byte
			if _, err := io.ReadFull(conn, head[:]); err != nil {
				return nil // it is gone
			}

			body := make([]byte, int(head[0])|int(head[1])<<8)
			if _, err := io.ReadFull(conn, body); err != nil {
				return err
			}

			seq = head[3] + 1
			switch {
			case seq > 1: // the login
				answer = []string{mysqlOK}
			case body[0] == 1: // COM_QUIT
				return nil
			default:
				answer = mysqlTable(answers.to(string(body[1:])))
			}
		}
	}
}

const mysqlOK = "\x00\x00\x00\x02\x00\x00\x00"

func mysqlTable(t table) []string {
	const end = "\xfe\x00\x00\x02\x00"
	if t.number != 0 {
		return []string{string(binary.LittleEndian.AppendUint16([]byte{0xff}, t.number)) + "#HY000hunter2"}
	}
	if len(t.rows) == 0 {
		return []string{mysqlOK}
	}

	out := []string{string([]byte{byte(len(t.rows[0]))})}
	for _, name := range t.rows[0] {
		out = append(out, "\x03def\x00\x00\x00"+sized(name)+"\x00\x0c\x21\x00\xff\x00\x00\x00\xfd\x00\x00\x00\x00\x00")
	}

	out = append(out, end)
	for _, row := range t.rows[1:] {
		var all string
		for _, v := range row {
			if v == "" {
				all += "\xfb"
				continue
			}
			all += sized(v)
		}
		out = append(out, all)
	}
	return append(out, end)
}

func sized(text string) string { return string([]byte{byte(len(text))}) + text }

// ask logs in to a server as its engine's probe does, and reads.
func ask(t *testing.T, e state.Engine, speak func(net.Conn) error) (session, reading) {
	return askAs(t, "mooring", e, speak)
}

func askAs(t *testing.T, username string, e state.Engine, speak func(net.Conn) error) (session, reading) {
	s := spec()
	s.Write = state.WriteReplicated
	l := &Login{Username: username, Password: []byte("pass word")}
	in, err := engines()[e].login(served(t, speak), Target{ID: "a", Engine: e, Spec: s}, l)
	require.NoError(t, err, e)
	t.Cleanup(in.Close)
	r, err := in.Read()
	require.NoError(t, err, e)
	return in, r
}

// gaussAsks lets in who knows "pass word" as openGauss does: it keeps a hash of what the client
// makes of it, and looks whether the proof comes from that.
func gaussAsks(conn net.Conn, hello string) (bool, error) {
	const (
		salt  = "3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3fa07ca07ca07ca07ca07ca07ca07ca07c"
		token = "0a1b2c3d"
	)
	stored, err := hex.DecodeString("c2b49ccbd24f1b8921241729b048bf6a6722d7a57a10e20aa8f8369f61d9bc36")
	if err != nil || !strings.HasPrefix(hello, "\x00\x03\x003") {
		return false, fmt.Errorf("not a login by protocol 3.51: %q", hello)
	}
	if _, err := io.WriteString(conn, "R\x00\x00\x00\x58\x00\x00\x00\x0a\x00\x00\x00\x02"+salt+token+"\x00\x00\x27\x10"); err != nil {
		return false, err
	}

	kind, body, err := receiveMessage(conn)
	if err != nil || kind != 'p' || len(body) != 65 {
		return false, fmt.Errorf("%c of %d bytes is no proof: %w", kind, len(body), err)
	}

	key, err := hex.DecodeString(string(body[:64]))
	h := hmac.New(sha256.New, stored)
	h.Write([]byte{0x0a, 0x1b, 0x2c, 0x3d})
	subtle.XORBytes(key, key, h.Sum(nil))
	sum := sha256.Sum256(key)
	return bytes.Equal(sum[:], stored), err
}

func anybody(net.Conn, string) (bool, error) { return true, nil }

func TestOpenGaussAcceptsTheRightPassword(t *testing.T) {
	s, r := ask(t, state.OpenGauss, speakPostgres(saying{
		"pg_last_xlog_replay_location()": {rows: [][]string{{"r", "ro", "bytes", "lag"}, {"t", "t", "-8", "3.5"}}},
		"max(ts)":                        {rows: [][]string{{"age"}, {"7"}}},
		"ON DUPLICATE KEY UPDATE":        {},
	}, gaussAsks))
	require.Equal(t, state.RoleReplica, r.role)
	require.True(t, *r.readOnly)
	require.Zero(t, *r.lagBytes)
	require.Equal(t, []time.Duration{3500 * time.Millisecond, 7 * time.Second}, []time.Duration{*r.lag, *r.heartbeatAge})
	require.NoError(t, s.Write("a"))

	l := &Login{Username: "mooring", Password: []byte("wrong")}
	_, err := loginOpenGauss(served(t, speakPostgres(nil, gaussAsks)), Target{Engine: state.OpenGauss, Spec: spec()}, l)
	require.Equal(t, &Failure{Reason: ReasonAuth, Detail: "SQLSTATE 28P01"}, asFailure(err))
}

func TestKindsOfAuthenticationOfOpenGauss(t *testing.T) {
	l := &Login{Username: "mooring", Password: []byte("pass word")}
	said, err := gaussAnswer([]byte("\x00\x00\x00\x05salt"), l)
	require.NoError(t, err)
	require.Equal(t, "md5b6f6c7f30e1e9b7f9292fa511360b2e6", said)
	long := strings.Repeat("0", 72)
	for asked, reason := range map[string]string{
		"": ReasonProtocol, "\x00\x00\x00\x0a": ReasonAuth, "\x00\x00\x00\x0d" + long: ReasonAuth, // SM3
		"\x00\x00\x00\x0a\x00\x00\x00\x02" + long + "\xff\xff\xff\xff":           ReasonProtocol,
		"\x00\x00\x00\x0a\x00\x00\x00\x02" + long[1:] + "x" + "\x00\x00\x00\x01": ReasonProtocol,
	} {
		_, err := gaussAnswer([]byte(asked), l)
		require.Equal(t, reason, asFailure(err).Reason, "%q", asked)
	}
}

func TestPostgresDerivativesUseTheirOwnFunctionNames(t *testing.T) {
	for e, name := range map[state.Engine]string{state.KingbaseES: "sys_last_wal_replay_lsn()", state.TDSQLPG: "pg_last_wal_replay_lsn()"} {
		_, r := ask(t, e, speakPostgres(saying{name: {rows: [][]string{{"r", "ro", "bytes", "lag"}, {"f", "f", "", ""}}}}, anybody))
		require.Equal(t, state.RolePrimary, r.role, e)
		require.Nil(t, r.lag)
	}
	require.NotContains(t, dialectOf(state.KingbaseES).read, "pg_")
	kes := Target{Engine: state.KingbaseES}
	require.True(t, isClientSocket(kes, ".s.KINGBASE.54321"))
}

func TestMySQLDerivativesHaveMySQLRoles(t *testing.T) {
	for _, e := range []state.Engine{state.TDSQL, state.GoldenDB} {
		_, r := ask(t, e, speakMySQL("8.0.30-txsql", saying{
			"SELECT VERSION()":   {rows: [][]string{{"VERSION()"}, {"8.0.30-txsql"}}},
			"SET SESSION":        {},
			"read_only":          {rows: [][]string{{"ro"}, {"1"}}},
			"group_replication_": {rows: [][]string{{"Variable_name", "Value"}}},
			"SLAVE STATUS": {
				rows: [][]string{{"Slave_IO_Running", "Slave_SQL_Running", "Seconds_Behind_Master"}, {"Yes", "Yes", "4"}},
			},
			"max(ts)": {number: 1146},
		}))
		require.Equal(t, state.RoleReplica, r.role, e)
		require.Equal(t, 4*time.Second, *r.lag)
		require.True(t, *r.replicating)
	}
}

func TestAReplicaThatTakesWritesGetsNoHeartbeat(t *testing.T) {
	stopped := []string{"No", "No", "0", "0"}
	for _, c := range []struct {
		name    string
		channel table
		role    string
		runs    *bool
		note    string
	}{
		{"nobody may see whether it is one", table{number: 1227}, "", nil, noteStatus},
		{
			"it was stopped, or starts stopped", table{
				rows: [][]string{{"Slave_IO_Running", "Slave_SQL_Running", "Last_IO_Errno", "Last_SQL_Errno"}, stopped},
			}, "", new(false), "the replication I/O thread is not running; the replication SQL thread is not running; " + noteHalted,
		},
		{"it was one", table{}, state.RolePrimary, nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			const version = "10.11.6-MariaDB"
			_, r := ask(t, state.MariaDB, speakMySQL(version, saying{
				"SELECT VERSION()": {rows: [][]string{{"VERSION()"}, {version}}},
				"SET SESSION":      {},
				"read_only":        {rows: [][]string{{"ro"}, {"0"}}},
				"SLAVES STATUS":    c.channel,
			}))
			require.Equal(t, c.role, r.role)
			require.Equal(t, c.runs, r.replicating)
			require.Equal(t, c.note, r.note)
			require.Equal(t, c.role == state.RolePrimary,
				engines()[state.MariaDB].acceptsHeartbeat(&state.Active{Role: r.role, ReadOnly: r.readOnly}))
		})
	}
}

func TestAMemberThatHasLeftItsGroupDoesNotReplicate(t *testing.T) {
	for member, want := range map[[2]string]*bool{
		{"ONLINE", "PRIMARY"}:       nil,
		{"ONLINE", "SECONDARY"}:     new(true),
		{"RECOVERING", "SECONDARY"}: nil,
		{"ERROR", ""}:               new(false),
		{"OFFLINE", ""}:             new(false),
	} {
		_, r := ask(t, state.MySQL, speakMySQL("8.0.36", saying{
			"SELECT VERSION()": {rows: [][]string{{"VERSION()"}, {"8.0.36"}}},
			"SET SESSION":      {},
			"read_only":        {rows: [][]string{{"ro"}, {"0"}}},
			"VARIABLES LIKE":   {rows: [][]string{{"Variable_name", "Value"}, {"group_replication_group_name", "g"}}},
			"MEMBER_STATE":     {rows: [][]string{{"state", "role", "behind"}, {member[0], member[1], "0"}}},
			"max(ts)":          {number: 1146},
		}))
		require.Equal(t, want, r.replicating, member)
	}
}

func TestAPrimaryThatReplicatesFromOutsideItsGroupGetsNoHeartbeat(t *testing.T) {
	for outside, runs := range map[string]*bool{"": nil, "0": new(false), "1": new(true)} {
		_, r := ask(t, state.MySQL, speakMySQL("8.0.36", saying{
			"SELECT VERSION()": {rows: [][]string{{"VERSION()"}, {"8.0.36"}}},
			"SET SESSION":      {},
			"read_only":        {rows: [][]string{{"ro"}, {"0"}}},
			"VARIABLES LIKE":   {rows: [][]string{{"Variable_name", "Value"}, {"group_replication_group_name", "g"}}},
			"MEMBER_STATE":     {rows: [][]string{{"state", "role", "behind", "outside"}, {"ONLINE", "PRIMARY", "0", outside}}},
		}))
		require.Equal(t, state.RolePrimary, r.role)
		require.Equal(t, runs, r.replicating)
		require.Equal(t, outside == "", engines()[state.MySQL].acceptsHeartbeat(&state.Active{Role: r.role, Replicating: r.replicating}))
	}
}

func TestServersOfTiDBHaveNoRole(t *testing.T) {
	says := saying{
		"SELECT VERSION()":     {rows: [][]string{{"VERSION()"}, {"8.0.11-TiDB-v7.5.0"}}},
		"SET SESSION":          {},
		"tidb_super_read_only": {rows: [][]string{{"ro"}, {"0"}}},
		"INSERT INTO":          {},
	}
	s, r := ask(t, state.TiDB, speakMySQL("8.0.11-TiDB-v7.5.0", says))
	no := false
	require.Equal(t, reading{readOnly: &no}, r)
	require.NoError(t, s.Write("a"))
	says["tidb_super_read_only"] = table{number: 1193}
	_, r = ask(t, state.TiDB, speakMySQL("5.7.25-TiDB-v5.0.0", says))
	require.Equal(t, reading{}, r)
}

func TestOceanBaseRoleFollowsItsLogStreams(t *testing.T) {
	says := saying{
		"SELECT VERSION()":             {rows: [][]string{{"VERSION()"}, {"5.7.25-OceanBase-v4.2.1.0"}}},
		"SET SESSION":                  {},
		"FROM oceanbase.V$OB_LOG_STAT": {rows: [][]string{{"id", "role", "mode", "age"}, {"1", "FOLLOWER", "APPEND", "0.25"}}},
	}
	for username, role := range map[string]string{"mooring@shop": state.RoleReplica, "mooring@sys": "", "mooring": ""} {
		_, r := askAs(t, username, state.OceanBase, speakMySQL("5.7.25", says))
		require.Equal(t, role, r.role, username)
		require.Equal(t, 250*time.Millisecond, *r.lag)
	}
	says["FROM oceanbase.V$OB_LOG_STAT"] = table{number: 1142}
	_, r := ask(t, state.OceanBase, speakMySQL("5.7.25", says))
	require.Equal(t, reading{partial: &Failure{Reason: ReasonDenied, Detail: "error 1142", Answered: true}, note: noteStreams}, r,
		"it answers")

	stream := func(id, role, mode, age string) map[string]string {
		return map[string]string{"id": id, "role": role, "mode": mode, "age": age}
	}
	first := stream("1", "LEADER", "APPEND", "0.1")
	other := stream("1001", "LEADER", "APPEND", "0.1")
	follower := stream("1002", "FOLLOWER", "APPEND", "2")
	standby := stream("1", "LEADER", "RAW_WRITE", "9")
	for _, row := range []struct {
		streams  []map[string]string
		role     string
		readOnly bool
		lag      time.Duration
	}{
		{[]map[string]string{first, other}, state.RolePrimary, false, -1},
		{[]map[string]string{other}, "", false, -1}, // one of the tenant's servers is the primary at most
		{[]map[string]string{first, follower}, "", false, 2 * time.Second},
		{[]map[string]string{standby, stream("1001", "FOLLOWER", "RAW_WRITE", "")}, state.RoleReplica, true, 9 * time.Second},
	} {
		r := parseLogStreams(row.streams)
		require.Equal(t, row.role, r.role)
		require.Equal(t, row.readOnly, *r.readOnly)
		require.Equal(t, row.lag < 0, r.lag == nil)
		if r.lag != nil {
			require.Equal(t, row.lag, *r.lag)
		}
		require.Equal(t, row.role == "", r.note != "")
	}
	require.Nil(t, parseLogStreams(nil).readOnly, "nobody knows")
}

func TestServersThatAllTakeWritesAllGetTheHeartbeat(t *testing.T) {
	f := newFake()
	s := spec()
	s.Write = state.WriteReplicated
	s.WritePeriod = 20 * time.Second
	readOnly := false
	f.answers = func() (reading, error) { r := readOnly; return reading{readOnly: &r}, nil }
	probingEngine(t, f, s, engine{login: f.login, heartbeat: true, multiPrimary: true}, func(t *testing.T, p *Prober) {
		after(61 * time.Second)
		require.InDelta(t, 3, f.count(&f.writes), 1)
		f.set(func() { readOnly = true })
		after(5 * time.Second)
		before := f.count(&f.writes)
		after(10 * time.Minute)
		require.Equal(t, before, f.count(&f.writes))
	})
}

func TestEngineTableNamesOnlyImplementedLogins(t *testing.T) {
	for _, f := range state.Engines() {
		require.Equal(t, f.Engine.Traits().Dialect != "", engines()[f.Engine].login != nil, f.Engine)
	}
}
