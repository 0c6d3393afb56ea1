package activeprobe

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// loginMySQL logs in to MySQL, MariaDB and other engines that use MySQL replication.
func loginMySQL(conn net.Conn, t Target, l *Login) (session, error) {
	s, err := connectMySQL(conn, t, l)
	if err == nil {
		err = s.prepare()
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// connectMySQL logs in without sending a statement.
func connectMySQL(conn net.Conn, t Target, l *Login) (*mysqlSession, error) {
	cfg := mysql.NewConfig()
	greeting := &greetingCheck{Conn: conn}
	cfg.User = l.Username
	cfg.Passwd = unsafeString(l.Password)
	cfg.DBName = t.Spec.Database
	cfg.Net = "tcp"
	cfg.Addr = "127.0.0.1:3306"
	cfg.DialFunc = dialOnce(greeting)
	if unixSocket(conn) {
		// Over a unix socket, caching_sha2_password does not need the server's public key.
		cfg.Net = "unix"
		cfg.Addr = "/"
	}
	cfg.Logger = &mysql.NopLogger{}
	cfg.MaxAllowedPacket = maxReply
	cfg.CheckConnLiveness = false
	cfg.InterpolateParams = true
	var err error

	cfg.TLS, err = tlsConfigOf(t, l)
	if err != nil {
		return nil, err
	}

	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, &Failure{Reason: ReasonError, Detail: "the driver cannot be configured"}
	}
	c, err := connector.Connect(context.Background())
	cfg.Passwd = ""
	if greeting.failed {
		return nil, errNoGreeting
	}
	if err != nil {
		return nil, mysqlFailure(err, false)
	}
	return &mysqlSession{conn: c, own: t.own, heartbeat: t.Spec.Write == state.WriteReplicated}, nil
}

// mysqlSession is a session with MySQL or MariaDB.
type mysqlSession struct {
	conn driver.Conn
	own  *ownDigests
	// heartbeat is true if replicas should have a heartbeat row.
	heartbeat bool
	// maria is true for MariaDB, which has no Group Replication.
	maria bool
	// legacySyntax is true if the server supports only SHOW SLAVE STATUS.
	legacySyntax bool
	// noGalera is true once the server has reported that it is not a Galera node.
	noGalera bool
	version  string
	// denied has the time at which each optional query was last rejected.
	denied map[string]time.Time
	errors mysqlErrors
}

// prepare enables autocommit and server-side timeouts. If a server lacks these variables, only the
// client's timeout applies.
func (s *mysqlSession) prepare() error {
	rows, err := s.query("/* mooring */ SELECT VERSION()")
	if err != nil {
		return err
	}
	if len(rows) != 1 || len(rows[0]) != 1 {
		return &Failure{Reason: ReasonProtocol, Detail: "no version"}
	}
	limit := fmt.Sprintf("max_execution_time=%d", serverTimeout.Milliseconds())
	s.version = rows[0]["VERSION()"]

	s.maria = strings.Contains(s.version, "MariaDB")
	if s.maria {
		limit = fmt.Sprintf("max_statement_time=%g", serverTimeout.Seconds())
	}

	return s.set("autocommit=1", limit, "lock_wait_timeout=1", "innodb_lock_wait_timeout=1")
}

// set sets session variables and ignores those that the server rejects.
func (s *mysqlSession) set(all ...string) error {
	for _, one := range all {
		err := s.exec("/* mooring */ SET SESSION " + one)
		var f *Failure
		if err != nil && !(errors.As(err, &f) && f.Answered) {
			return err
		}
	}
	return nil
}

const (
	mysqlAge   = "/* mooring */ SELECT TIMESTAMPDIFF(MICROSECOND, MAX(ts), NOW(6)) / 1000000 AS age FROM mooring.heartbeat"
	mysqlWrite = "/* mooring */ INSERT INTO mooring.heartbeat (id, ts, seq) VALUES (?, NOW(6), 1) ON DUPLICATE KEY UPDATE ts = NOW(6), seq = seq + 1"
	noteGroup  = "the Group Replication role cannot be read: grant SELECT on performance_schema.replication_group_members and .replication_applier_status_by_worker"
	noteStatus = "replication cannot be read: grant REPLICATION CLIENT, or REPLICA MONITOR on MariaDB 10.5 and later"
	noteHalted = "replication is stopped on a writable server, so its role is unknown and no heartbeat is written: run RESET REPLICA ALL if it was promoted, otherwise START REPLICA"
)

// Read implements session.
func (s *mysqlSession) Read() (reading, error) {
	readOnly, err := s.readOnlyFlag("read_only")
	if err != nil {
		return reading{}, err
	}

	r := reading{role: state.RolePrimary, readOnly: readOnly}
	if err := s.replication(&r); err != nil {
		return reading{}, err
	}
	if r.role != state.RoleReplica || !s.heartbeat {
		return r, nil
	}

	age, err := s.query(mysqlAge)
	var f *Failure
	switch {
	case err == nil && len(age) == 1 && age[0]["age"] != "":
		r.heartbeatAge = secondsOf([]byte(age[0]["age"]))
	case errors.As(err, &f) && f.Answered:
		r.partial = f
		r.note = cmp.Or(r.note, heartbeatUnreadable)
	case err != nil:
		return r, err
	}
	return r, nil
}

// readOnlyFlag reads a global read-only flag, such as read_only.
func (s *mysqlSession) readOnlyFlag(variable string) (*bool, error) {
	rows, err := s.query("/* mooring */ SELECT @@GLOBAL." + variable + " AS ro")
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, &Failure{Reason: ReasonProtocol, Detail: "no value of " + variable}
	}
	// MariaDB 12 reports names, such as OFF, in addition to numbers.
	ro := rows[0]["ro"] != "0" && rows[0]["ro"] != "OFF"
	return &ro, nil
}

// replication sets the role and the replication lag in r.
func (s *mysqlSession) replication(r *reading) error {
	if detached, err := s.galera(r); detached || err != nil {
		return err
	}
	if done, err := s.group(r); done || err != nil {
		return err
	}

	channels, err := s.status()
	var f *Failure
	switch {
	case errors.As(err, &f) && f.Reason == ReasonDenied:
		r.partial = f
		r.note = noteStatus
		r.role = ""
		if *r.readOnly {
			r.role = state.RoleReplica
		}
	case err != nil:
		return err
	case isReplica(channels, *r.readOnly):
		r.role = state.RoleReplica
		r.lag, r.lagBytes = channelLag(channels)
		r.replication.Upstream = sourceOf(channels)
		r.replicating, r.note = replicating(channels)
		r.votes = cmp.Or(r.votes, new(false)) // unless it is also a member of a group
	case len(channels) > 0:
		// A replica that was only stopped looks the same as one that was promoted, and a
		// heartbeat would be a transaction that its primary does not have.
		r.role = ""
		r.replicating, r.note = replicating(channels)
		r.note = strings.TrimPrefix(r.note+"; "+noteHalted, "; ")
	case *r.readOnly:
		r.role = ""
		r.copy = cmp.Or(r.copy, state.CopyStopped)
	}
	return nil
}

// mysqlMember returns one row for a Group Replication member. The column "behind" is the age of the
// transaction being applied, or 0. The column "outside" describes replication from outside the group: 1
// if it is running, 0 if it is stopped, and NULL if it is not configured.
const mysqlMember = `/* mooring */ SELECT MEMBER_STATE AS state, MEMBER_ROLE AS role, (SELECT COALESCE(MAX(TIMESTAMPDIFF(MICROSECOND, APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP, NOW(6))), 0) / 1000000
FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = 'group_replication_applier' AND APPLYING_TRANSACTION <> '') AS behind,
(SELECT MIN(SERVICE_STATE = 'ON') FROM performance_schema.replication_applier_status_by_worker WHERE LEFT(CHANNEL_NAME, 18) <> 'group_replication_') AS outside
FROM performance_schema.replication_group_members WHERE MEMBER_ID = @@GLOBAL.server_uuid`

// group adds the Group Replication state to r and reports whether that determines the role. SHOW REPLICA
// STATUS does not show this state. A member that started without joining its group is writable. It gets
// no role, so that heartbeats cannot make it diverge from the group.
func (s *mysqlSession) group(r *reading) (bool, error) {
	if s.maria {
		return false, nil
	}

	name, err := s.query("SHOW /* mooring */ GLOBAL VARIABLES LIKE 'group_replication_group_name'")
	if err != nil || len(name) != 1 || name[0]["Value"] == "" {
		return false, err
	}

	r.role = ""
	r.replication.Group = name[0]["Value"]
	rows, err := s.query(mysqlMember)
	var f *Failure
	switch {
	case errors.As(err, &f) && f.Answered:
		r.partial = f
		r.note = noteGroup
		if f.Reason == ReasonSchema {
			r.note = "Group Replication roles require MySQL 8.0 or later"
		}
		return true, nil
	case err != nil:
		return false, err
	}

	var member map[string]string
	if len(rows) == 1 {
		member = rows[0]
	}

	switch member["state"] + " " + member["role"] {
	case "ONLINE PRIMARY":
		r.role = state.RolePrimary
		r.copy = state.CopyCurrent
		r.votes = new(true)
		// A read-only primary may be replicating from another group.
		if outside := member["outside"]; outside != "" {
			r.replicating = new(outside == "1")
		}
		return !*r.readOnly, nil
	case "ONLINE SECONDARY":
		r.role = state.RoleReplica
		r.lag = secondsOf([]byte(member["behind"]))
		r.replicating = new(true)
		r.votes = new(true)
	case "RECOVERING SECONDARY":
		r.role = state.RoleReplica
		r.copy = state.CopyRecovering
		r.votes = new(true)
	default:
		r.note = "the server is not an online member of its replication group"
		r.replicating = new(false)
	}
	return true, nil
}

// status returns one row per replication channel. MySQL accepts the keyword REPLICA since 8.0.22 and
// requires it since 8.4. MariaDB lists named channels only with the keyword ALL.
func (s *mysqlSession) status() ([]map[string]string, error) {
	if s.maria {
		return s.query("SHOW /* mooring */ ALL SLAVES STATUS")
	}
	if !s.legacySyntax {
		rows, err := s.query("SHOW /* mooring */ REPLICA STATUS")
		var f *Failure
		if !errors.As(err, &f) || f.Detail != "error 1064" {
			return rows, err
		}
		s.legacySyntax = true
	}
	return s.query("SHOW /* mooring */ SLAVE STATUS")
}

// column returns a column of SHOW REPLICA STATUS by its current or legacy name.
func column(row map[string]string, name string) string {
	if v, ok := row[name]; ok {
		return v
	}
	return row[strings.NewReplacer("Source", "Master", "Replica", "Slave").Replace(name)]
}

// isReplica reports whether a server with these channels is a replica. A writable server whose channels
// are all stopped may have been promoted.
func isReplica(channels []map[string]string, readOnly bool) bool {
	for _, c := range channels {
		if readOnly || column(c, "Replica_IO_Running") != "No" || column(c, "Replica_SQL_Running") != "No" {
			return true
		}
	}
	return false
}

// replicating reports whether the I/O and SQL threads of all channels are running, and describes those
// that are not. It returns nil if the state is unknown. It ignores Group Replication channels.
func replicating(channels []map[string]string) (*bool, string) {
	var runs *bool
	var stopped []string
	for _, c := range channels {
		if strings.HasPrefix(c["Channel_Name"], "group_replication_") {
			continue
		}

		for _, half := range []struct{ running, errno, message string }{
			{"Replica_IO_Running", "Last_IO_Errno", "the replication I/O thread is not running"},
			{"Replica_SQL_Running", "Last_SQL_Errno", "the replication SQL thread is not running"},
		} {
			switch column(c, half.running) {
			case "Yes":
				continue
			case "":
				return nil, ""
			}
			if code := bytesOf([]byte(column(c, half.errno))); code != nil && *code != 0 {
				half.message += fmt.Sprintf(": error %d", *code)
			}
			stopped = append(stopped, half.message)
		}
		runs = new(len(stopped) == 0)
	}
	return runs, strings.Join(stopped, "; ")
}

// channelLag returns the highest lag of all channels. The lag in bytes is known only while the I/O and SQL
// threads are in the same binary log file of the source.
func channelLag(channels []map[string]string) (lag *time.Duration, bytes *int64) {
	for _, c := range channels {
		if l := secondsOf([]byte(column(c, "Seconds_Behind_Source"))); l != nil && (lag == nil || *l > *lag) {
			lag = l
		}
		read := bytesOf([]byte(column(c, "Read_Source_Log_Pos")))
		done := bytesOf([]byte(column(c, "Exec_Source_Log_Pos")))
		if read == nil || done == nil || column(c, "Source_Log_File") != column(c, "Relay_Source_Log_File") {
			continue
		}
		if b := max(0, *read-*done); bytes == nil || b > *bytes {
			bytes = &b
		}
	}
	return lag, bytes
}

// Write implements session.
func (s *mysqlSession) Write(id string) error {
	// The column holds 255 characters.
	return s.exec(mysqlWrite, id[:min(len(id), 255)])
}

// Close implements session.
func (s *mysqlSession) Close() {
	// The connection is closed next in any case.
	_ = s.conn.Close()
}

// query returns each result row as a map by column name. NULL becomes "".
func (s *mysqlSession) query(sql string) ([]map[string]string, error) {
	names, rows, err := s.rows(sql)
	var out []map[string]string
	for _, r := range rows {
		row := make(map[string]string, len(names))
		for i, v := range r {
			row[names[i]] = v
		}
		out = append(out, row)
	}
	return out, err
}

// rows returns the names of the columns and the rows of a statement.
func (s *mysqlSession) rows(sql string, args ...string) (names []string, out [][]string, err error) {
	q, ok := s.conn.(driver.QueryerContext)
	if !ok {
		return nil, nil, &Failure{Reason: ReasonError, Detail: "the driver has no queries"}
	}

	s.own.record(sqltext.MySQL|sqltext.Complete, []byte(sql))
	rows, err := q.QueryContext(context.Background(), sql, named(args))
	if err != nil {
		return nil, nil, mysqlFailure(err, true)
	}

	names = rows.Columns()
	values := make([]driver.Value, len(names))
	for {
		if err = rows.Next(values); err != nil {
			break
		}
		row := make([]string, len(names))
		for i, v := range values {
			row[i] = textOf(v)
		}
		out = append(out, row)
	}

	if !errors.Is(err, io.EOF) {
		return nil, nil, mysqlFailure(err, true)
	}
	if err := rows.Close(); err != nil {
		return nil, nil, mysqlFailure(err, true)
	}
	return names, out, nil
}

func named(args []string) []driver.NamedValue {
	var out []driver.NamedValue
	for i, a := range args {
		out = append(out, driver.NamedValue{Ordinal: i + 1, Value: a})
	}
	return out
}

func (s *mysqlSession) exec(sql string, args ...string) error {
	e, ok := s.conn.(driver.ExecerContext)
	if !ok {
		return &Failure{Reason: ReasonError, Detail: "the driver has no statements"}
	}
	s.own.record(sqltext.MySQL|sqltext.Complete, []byte(sql))
	if _, err := e.ExecContext(context.Background(), sql, named(args)); err != nil {
		return mysqlFailure(err, true)
	}
	return nil
}

func textOf(v driver.Value) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []byte:
		return string(v)
	}
	return fmt.Sprint(v)
}

// mysqlFailure classifies an error by its number (mysqld_error.h).
func mysqlFailure(err error, loggedIn bool) error {
	var my *mysql.MySQLError
	if !errors.As(err, &my) {
		switch {
		case errors.Is(err, mysql.ErrCleartextPassword), errors.Is(err, mysql.ErrNativePassword), errors.Is(err, mysql.ErrOldPassword),
			errors.Is(err, mysql.ErrUnknownPlugin):
			return &Failure{Reason: ReasonAuth, Detail: "the account requires an authentication method that the probe does not allow"}
		case errors.Is(err, mysql.ErrNoTLS):
			return &Failure{Reason: ReasonTLS, Detail: "the server has no TLS"}
		case errors.Is(err, mysql.ErrInvalidConn), errors.Is(err, driver.ErrBadConn):
			return &Failure{Reason: ReasonGone, Detail: "the connection ended"}
		}
		return tlsOrTransport(err)
	}

	f := &Failure{Reason: ReasonError, Detail: fmt.Sprintf("error %d", my.Number), Answered: loggedIn}
	switch my.Number {
	case 1045, 1698, 1862, 1820, 3118, 4151, 1251, 1524:
		// The password is incorrect, or the account is unknown, expired, locked or uses another plugin.
		// An unknown account can cause 1524 if mysql_native_password is disabled, as it is since MySQL
		// 8.4.
		f.Reason = ReasonAuth
	case 3955, 4150:
		// Failed logins from any client reached FAILED_LOGIN_ATTEMPTS (MySQL) or max_password_errors
		// (MariaDB).
		f.Reason = ReasonAuth
		f.Locked = true
	case 1044, 1130, 1142, 1143, 1227, 1370, 1401: // 1401 is for XA RECOVER without XA_RECOVER_ADMIN
		f.Reason = ReasonDenied
	case 1356: // the definer or the invoker of a view cannot read its tables
		f.Reason = ReasonDenied
	case 1146, 1049, 1054:
		f.Reason = ReasonSchema
	case 1043, 1235: // a bad handshake, or an unsupported feature
		f.Reason = ReasonProtocol
	case 3159: // require_secure_transport
		f.Reason = ReasonTLS
	case 1053, 1077:
		f.Reason = ReasonStarting
	case 1040:
		f.Reason = ReasonBusy
	case 1203, 1226, 1129: // the limits of one account, or a blocked host
		f.Reason = ReasonBusy
		f.ownLimit = true
	case 1205, 1969, 3024, 1317, 4012: // 4012 is from OceanBase
		f.Reason = ReasonTimeout
	case 1290, 1836, 1792:
		f.Reason = ReasonReadOnly
	case 1021, 1030, 1037, 1038, 1041, 1047, 1135: // no space, memory or thread, or a Galera node that is not ready
		f.outage = true
	}
	return f
}
