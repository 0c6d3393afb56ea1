package canary

import (
	"context"
	"database/sql"
	"errors"
	"net"
	"regexp"

	"github.com/go-sql-driver/mysql"
)

const mysqlTable = "CREATE TABLE IF NOT EXISTS " + table + " (experiment varchar(64), number bigint, " +
	"probes bigint NOT NULL DEFAULT 0, PRIMARY KEY (experiment, number)) ENGINE=InnoDB"

// Error numbers (share/messages_to_clients.txt).
const (
	mysqlSyntax       = 1064
	mysqlUnknownTable = 1146
)

type mySQL struct {
	db         *sql.DB
	conn       *sql.Conn
	experiment string
	id         string
	mariaDB    bool
	atLogin    mysqlSettings
}

func openMySQL(ctx context.Context, l *login, dial dialFunc) (session, error) {
	s, err := connectMySQL(ctx, l, dial)
	if err != nil {
		return nil, err
	}

	s.atLogin, err = s.settings(ctx)
	if err != nil {
		s.close()
		return nil, err
	}

	return s, nil
}

func connectMySQL(ctx context.Context, l *login, dial dialFunc) (*mySQL, error) {
	config := mysql.NewConfig()
	config.User = l.username
	config.Passwd = l.password
	config.DBName = l.database
	config.TLS = l.tls
	config.AllowFallbackToPlaintext = l.tlsOptional
	config.InterpolateParams = true
	config.Logger = &mysql.NopLogger{}
	config.Params = map[string]string{"autocommit": "1"}
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	s := &mySQL{db: sql.OpenDB(connector), experiment: l.experiment}

	s.conn, err = s.db.Conn(ctx)
	if err == nil {
		err = s.conn.QueryRowContext(ctx, "SELECT CONCAT_WS(' ', @@hostname, @@port, @@server_id), "+
			"@@version LIKE '%MariaDB%'").Scan(&s.id, &s.mariaDB)
	}

	if err != nil {
		s.close()
		return nil, mysqlError(err)
	}
	return s, nil
}

func (s *mySQL) exec(ctx context.Context, statement string, args ...any) error {
	_, err := s.conn.ExecContext(ctx, statement, args...)
	return mysqlError(err)
}

// query runs a statement. For every row, it passes the column names and values to the callback.
func (s *mySQL) query(ctx context.Context, statement string, each func(names []string, row []sql.RawBytes)) error {
	rows, err := s.conn.QueryContext(ctx, statement)
	if err != nil {
		return mysqlError(err)
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return err
	}

	row := make([]sql.RawBytes, len(names))
	targets := make([]any, len(names))
	for i := range row {
		targets[i] = &row[i]
	}

	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		each(names, row)
	}
	return mysqlError(rows.Err())
}

func (s *mySQL) server() string { return s.id }

func (s *mySQL) write(ctx context.Context, number int64) error {
	const insert = "INSERT INTO " + table + " (experiment, number) VALUES (?, ?)"
	if err := s.exec(ctx, insert, s.experiment, number); !isMySQLError(err, mysqlUnknownTable) {
		return err
	}
	if err := s.exec(ctx, mysqlTable); err != nil {
		return err
	}
	return s.exec(ctx, insert, s.experiment, number)
}

var bypassesReadOnly = regexp.MustCompile(
	`^GRANT .*\b(ALL PRIVILEGES|SUPER|CONNECTION_ADMIN|READ_ONLY ADMIN)\b.* ON \*\.\* TO `)

// checkLogin rejects a login whose privileges bypass read_only. During a failover, the Service can route
// to a replica, and such a login would write to it.
func (s *mySQL) checkLogin(ctx context.Context) error {
	if s.atLogin.multiPrimary() {
		return nil
	}

	privilege := ""
	err := s.query(ctx, "SHOW GRANTS", func(_ []string, row []sql.RawBytes) {
		if match := bypassesReadOnly.FindSubmatch(row[0]); match != nil {
			privilege = string(match[1])
		}
	})
	if privilege != "" {
		return deniedf("the login has %s, which lets it write to read-only replicas; use one without it", privilege)
	}
	return err
}

func (s *mySQL) read(ctx context.Context, found func(int64)) error {
	rows, err := s.conn.QueryContext(ctx, "SELECT number FROM "+table+" WHERE experiment = ? AND number > 0", s.experiment)
	if err != nil {
		return mysqlError(err)
	}
	defer rows.Close()
	for rows.Next() {
		var number int64
		if err := rows.Scan(&number); err != nil {
			return err
		}
		found(number)
	}
	return mysqlError(rows.Err())
}

func (s *mySQL) remove(ctx context.Context) error { return s.removeIf(ctx, s.checkPrimary) }

// removeIf deletes in batches, because a large transaction stalls Galera and Group Replication, and makes replicas lag.
func (s *mySQL) removeIf(ctx context.Context, checkPrimary func(context.Context) error) error {
	const batch = 10_000
	for {
		var first sql.Null[int64]
		err := s.conn.QueryRowContext(ctx, "SELECT MIN(number) FROM "+table+" WHERE experiment = ?", s.experiment).Scan(&first)
		switch {
		case isMySQLError(err, mysqlUnknownTable):
			return nil
		case err != nil || !first.Valid:
			return mysqlError(err)
		}
		if err := checkPrimary(ctx); err != nil {
			return err
		}

		// DELETE with LIMIT would be unsafe for a binary log in statement format.
		err = s.exec(ctx, "DELETE FROM "+table+" WHERE experiment = ? AND number < ?", s.experiment, first.V+batch)
		if err != nil {
			return err
		}
	}
}

func (s *mySQL) close() {
	if s.conn != nil {
		s.conn.Close()
	}
	s.db.Close()
}

func isMySQLError(err error, number uint16) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && e.Number == number
}

func mysqlError(err error) error {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		return err
	}

	switch e.Number {
	case 1044, 1045, 1049, 1130, 1142, 1143, 1227, 1698, 1862, 3118, 3159, 4151: // login, database, privileges, TLS required
		return classified{err, errDenied}
	case 1047: // a Galera node outside the primary component
		return classified{err, errNotServing}
	case 1040, 1129, 1203, 1226: // too many connections or failed connections
		return classified{err, errRejected}
	case 1114, 1146, 1205, 1213, 1290, 1792, 1836: // full, no table, locks, read-only
		return classified{err, errRejected}
	}
	return err
}
