package activeprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// greetPostgres sends an SSLRequest, which requires no login. The server does not log a disconnect after
// this request (ProcessStartupPacket in src/backend/postmaster/postmaster.c).
func greetPostgres(conn net.Conn, _ Target) error {
	_, err := offersTLS(conn)
	return err
}

// offersTLS sends an SSLRequest and reports whether the server now expects a TLS handshake.
func offersTLS(conn net.Conn) (bool, error) {
	// SSLRequest: length 8, code 1234 5679.
	if _, err := conn.Write([]byte{0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f}); err != nil {
		return false, err
	}

	var answer [1]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return false, err
	}
	if answer[0] == 'E' { // report_fork_failure_to_client
		return false, &Failure{Reason: ReasonBusy, Detail: "the server cannot start a process for the connection"}
	}
	if answer[0] != 'S' && answer[0] != 'N' {
		return false, &Failure{Reason: ReasonProtocol, Detail: "the server answered an SSLRequest with neither S nor N"}
	}
	return answer[0] == 'S', nil
}

// driverConfig returns the PostgreSQL driver's configuration. The settings are explicit, so that the
// agent's environment variables cannot select another server or account.
func driverConfig(t Target) (*pgconn.Config, error) {
	cfg, err := pgconn.ParseConfig("host=127.0.0.1 port=5432 user=mooring dbname=postgres sslmode=disable passfile=/dev/null connect_timeout=0 target_session_attrs=any")
	if err != nil {
		return nil, &Failure{Reason: ReasonError, Detail: "the driver cannot be configured"}
	}

	cfg.Database = cmp.Or(t.Spec.Database, dialectOf(t.Engine).database)
	cfg.Fallbacks = nil
	cfg.MaxProtocolMessageBodyLen = maxReply
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	cfg.RuntimeParams = map[string]string{
		"application_name":  "mooring",
		"statement_timeout": strconv.FormatInt(serverTimeout.Milliseconds(), 10),
	}
	return cfg, nil
}

// loginPostgres logs in to PostgreSQL, KingbaseES and TDSQL for PostgreSQL.
func loginPostgres(conn net.Conn, t Target, l *Login) (session, error) {
	cfg, err := driverConfig(t)
	if err != nil {
		return nil, err
	}
	cfg.User = l.Username
	cfg.Password = unsafeString(l.Password)

	cfg.TLSConfig, err = tlsConfigOf(t, l)
	if err != nil {
		return nil, err
	}

	watched := &firstByte{Conn: conn}
	cfg.DialFunc = dialOnce(watched)
	cfg.RuntimeParams["lock_timeout"] = strconv.FormatInt(lockTimeout.Milliseconds(), 10)
	pg, err := pgconn.ConnectConfig(context.Background(), cfg)
	cfg.Password = ""
	if err != nil {
		return nil, rejectedByRule(postgresFailure(err, false), watched, t)
	}
	return newPostgres(pg, t), nil
}

func newPostgres(pg *pgconn.PgConn, t Target) *postgres {
	return &postgres{
		pg:        pg,
		own:       t.own,
		prepared:  map[string][]byte{},
		dialect:   dialectOf(t.Engine),
		heartbeat: t.Spec.Write == state.WriteReplicated,
	}
}

// dialect contains the queries and defaults of a PostgreSQL-compatible engine.
type dialect struct {
	// database is used if the policy specifies none.
	database    string
	read, write string
	// socket is the prefix of the name of the server's unix socket.
	socket string
	// upstream returns the host and the port from which a standby streams. It is empty once the server has rejected it.
	upstream string
}

const postgresSocket = ".s.PGSQL."

func dialectOf(e state.Engine) dialect {
	switch e.Traits().Dialect {
	case state.KingbaseES:
		// KingbaseES uses the names of PostgreSQL 12 with a different prefix.
		rename := strings.NewReplacer("pg_", "sys_").Replace
		read := rename(fmt.Sprintf(postgresRead, postgresStreams))
		return dialect{"test", read, postgresWrite, ".s.KINGBASE.", rename(postgresUpstream)}
	case state.OpenGauss:
		return dialect{"postgres", gaussRead, gaussWrite, postgresSocket, gaussUpstream}
	}
	read := fmt.Sprintf(postgresRead, postgresHears)
	return dialect{"postgres", read, postgresWrite, postgresSocket, postgresUpstream}
}

// postgres is a session with PostgreSQL or a compatible engine.
type postgres struct {
	pg  *pgconn.PgConn
	own *ownDigests
	// prepared has the statements of PREPARE, by their names.
	prepared map[string][]byte
	dialect
	// heartbeat is true if replicas should have a heartbeat row.
	heartbeat bool
	retention walRetention
}

// postgresRead returns one row: whether the server is a replica, whether it is read-only, and its lag in
// bytes and seconds.
//
// The lag is the distance from the replayed position to the latest position known to the WAL receiver.
// Without pg_read_all_stats that position is hidden, so the query uses the received position. Without a
// receiver, the bytes are unknown, and the seconds are the age of the last replayed transaction, which
// is an upper bound. KingbaseES needs coalesce because its greatest does not ignore NULL.
const postgresRead = `/* mooring */ SELECT r, current_setting('transaction_read_only') = 'on',
CASE WHEN r AND pid IS NOT NULL THEN pg_wal_lsn_diff(told, done)::bigint END,
CASE WHEN r AND pid IS NOT NULL AND told <= done THEN 0
WHEN r THEN extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) END
FROM (SELECT s.r, w.pid, pg_last_wal_replay_lsn() AS done,
coalesce(greatest(pg_last_wal_receive_lsn(), w.latest_end_lsn), pg_last_wal_receive_lsn()) AS told
FROM (SELECT pg_is_in_recovery() AS r) s LEFT JOIN pg_stat_wal_receiver w ON %s) x`

// A receiver keeps its connection to a lost primary until its timeout. It asks for a reply after half of that, so a
// longer silence means that the primary's position is unknown. The columns are NULL without pg_read_all_stats.
const (
	postgresStreams = `coalesce(w.status = 'streaming', true)`
	postgresHears   = postgresStreams + ` AND coalesce(clock_timestamp() - w.last_msg_receipt_time <
nullif(current_setting('wal_receiver_timeout'), '0')::interval * 0.6, true)`
)

const postgresAge = `/* mooring */ SELECT extract(epoch FROM clock_timestamp() - max(ts)) FROM mooring.heartbeat`

const postgresWrite = `/* mooring */ INSERT INTO mooring.heartbeat AS h (id, ts, seq) VALUES ($1, clock_timestamp(), 1)
ON CONFLICT (id) DO UPDATE SET ts = excluded.ts, seq = h.seq + 1`

// Read implements session.
func (s *postgres) Read() (reading, error) {
	row, err := s.row(s.read, 4)
	if err != nil {
		return reading{}, err
	}
	readOnly := string(row[1]) == "t"
	r := reading{role: state.RolePrimary, readOnly: &readOnly, lagBytes: bytesOf(row[2]), lag: secondsOf(row[3])}
	if r.lagBytes != nil {
		*r.lagBytes = max(0, *r.lagBytes) // replay can be ahead of a receiver that has just started
	}
	if string(row[0]) != "t" {
		return r, nil
	}
	r.role = state.RoleReplica
	if r.lagBytes == nil { // no receiver hears the primary
		r.copy = state.CopyStopped
	}

	r.replication.Upstream, err = s.sender()
	if err != nil {
		return r, err
	}

	if s.heartbeat {
		age, err := s.row(postgresAge, 1)
		var f *Failure
		switch {
		case err == nil:
			r.heartbeatAge = secondsOf(age[0])
		case errors.As(err, &f) && f.Answered:
			r.partial = f
			r.note = heartbeatUnreadable
		default:
			return r, err
		}
	}
	return r, nil
}

// heartbeatUnreadable explains why the heartbeat age is unknown.
const heartbeatUnreadable = "the heartbeat table mooring.heartbeat cannot be read: create it and grant SELECT, as shown in deploy/probes"

// send runs a statement.
func (s *postgres) send(sql string, args [][]byte) *pgconn.Result {
	s.recordOwn([]byte(sql))
	return s.pg.ExecParams(context.Background(), sql, args, nil, nil, nil).Read()
}

// recordOwn counts an EXECUTE also for the statement that it runs, as the statement probe does.
func (s *postgres) recordOwn(text []byte) {
	const dialect = sqltext.PostgreSQL | sqltext.Complete
	s.own.record(dialect, text)

	for _, step := range sqltext.Steps(dialect, text) {
		switch step.Action {
		case sqltext.Prepare:
			s.prepared[step.Name] = step.Text
		case sqltext.Execute:
			s.own.record(dialect, s.prepared[step.Name])
		}
	}
}

// row runs a statement that returns one row of n columns.
func (s *postgres) row(sql string, n int) ([][]byte, error) {
	r := s.send(sql, nil)
	if r.Err != nil {
		return nil, postgresFailure(r.Err, !s.pg.IsClosed())
	}
	if len(r.Rows) != 1 || len(r.Rows[0]) != n {
		return nil, &Failure{Reason: ReasonProtocol, Detail: fmt.Sprintf("got %d rows, expected one row with %d columns", len(r.Rows), n)}
	}
	return r.Rows[0], nil
}

// query returns each result row as a map by column name. NULL becomes "".
func (s *postgres) query(sql string, args ...[]byte) (rows []map[string]string, _ error) {
	result := s.send(sql, args)
	if result.Err != nil {
		return nil, postgresFailure(result.Err, !s.pg.IsClosed())
	}

	for _, values := range result.Rows {
		row := map[string]string{}
		for i, f := range result.FieldDescriptions[:min(len(values), len(result.FieldDescriptions))] {
			row[f.Name] = string(values[i])
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// Write implements session.
func (s *postgres) Write(id string) error {
	r := s.send(s.write, [][]byte{[]byte(id)})
	if r.Err != nil {
		return postgresFailure(r.Err, !s.pg.IsClosed())
	}
	return nil
}

// Close implements session.
func (s *postgres) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	// The connection is closed next in any case.
	_ = s.pg.Close(ctx)
}

// postgresFailure classifies an error by its SQLSTATE (src/backend/utils/errcodes.txt).
func postgresFailure(err error, answered bool) error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) {
		return tlsOrTransport(err)
	}

	f := &Failure{Reason: ReasonError, Detail: "SQLSTATE " + sqlstate(pg.Code), Answered: answered}
	if strings.HasPrefix(pg.Code, "28") { // invalid authorization specification
		f.Reason = ReasonAuth
	}

	// Insufficient resources, operator intervention, system errors and internal errors.
	f.outage = slices.ContainsFunc([]string{"53", "57", "58", "XX"}, func(class string) bool { return strings.HasPrefix(pg.Code, class) })
	switch pg.Code {
	case "42501":
		f.Reason = ReasonDenied
	case "42P01", "3D000", "3F000", "42703", "42P10":
		f.Reason = ReasonSchema
	case "57P03", "57P01", "57P02":
		f.Reason = ReasonStarting
	case "08P01", "0A000": // a protocol violation, or an unsupported feature
		f.Reason = ReasonProtocol
	case "53300":
		f.Reason = ReasonBusy
		f.ownLimit = pg.Routine == "InitializeSessionUserId" // the role's CONNECTION LIMIT
	case "57014", "55P03":
		f.Reason = ReasonTimeout
	case "25006":
		f.Reason = ReasonReadOnly
	}
	return f
}

// sqlstate replaces a malformed code with a placeholder, because the server is not trusted.
func sqlstate(code string) string {
	if len(code) != 5 {
		return "?????"
	}
	for _, c := range []byte(code) {
		if !(c >= '0' && c <= '9' || c >= 'A' && c <= 'Z') {
			return "?????"
		}
	}
	return code
}
