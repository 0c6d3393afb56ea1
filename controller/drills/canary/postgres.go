package canary

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const postgresTable = "CREATE TABLE IF NOT EXISTS " + table +
	" (experiment text, number bigint, probes bigint NOT NULL DEFAULT 0, PRIMARY KEY (experiment, number))"

type postgres struct {
	conn       *pgconn.PgConn
	experiment string
	id         string
	standby    bool
}

func openPostgres(ctx context.Context, l *login, dial dialFunc) (session, error) {
	config, err := pgconn.ParseConfig("host=127.0.0.1 sslmode=disable passfile=/dev/null target_session_attrs=any")
	if err != nil {
		return nil, err
	}

	config.Host = "server"
	config.User = l.username
	config.Password = l.password
	config.Database = l.database
	config.TLSConfig = l.tls
	config.Fallbacks = nil
	if l.tlsOptional {
		config.RequireAuth = "!password"
	}

	config.MaxProtocolMessageBodyLen = 1 << 20
	config.RuntimeParams = map[string]string{"application_name": "mooring-canary"}
	config.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		if strings.Contains(err.Error(), "server requested password authentication") { // the driver has no type for it
			return nil, deniedf("the server asks for the password itself, and nothing has verified the server: use " +
				"scram-sha-256 in pg_hba.conf, add ca.crt to the Secret, or set spec.canary.tls to Require or Disable")
		}
		if wrapped, ok := errors.AsType[*pgconn.ConnectError](err); ok {
			err = wrapped.Unwrap() // without the user name, which comes from the Secret
		}
		return nil, postgresError(err)
	}

	s := &postgres{conn: conn, experiment: l.experiment}
	err = s.query(ctx, func(row [][]byte) {
		s.id = string(row[0])
		s.standby = string(row[1]) == "t"
	},
		"SELECT pg_postmaster_start_time(), pg_is_in_recovery()")
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *postgres) query(ctx context.Context, each func(row [][]byte), sql string, args ...string) error {
	params := make([][]byte, len(args))
	for i, arg := range args {
		params[i] = []byte(arg)
	}
	result := s.conn.ExecParams(ctx, sql, params, nil, nil, nil)
	for each != nil && result.NextRow() {
		each(result.Values())
	}
	_, err := result.Close()
	return postgresError(err)
}

func (s *postgres) server() string { return s.id }

// checkPrimary needs no query, because a primary becomes a standby only by a restart.
func (s *postgres) checkPrimary(context.Context) error {
	if s.standby {
		return errReplica
	}
	return nil
}

func (s *postgres) durability(ctx context.Context) (d durability, err error) {
	err = s.query(ctx, func(row [][]byte) {
		level := string(row[0])
		standbys := string(row[1])
		d = synchronousIf(standbys != "" && level != "off" && level != "local",
			"synchronous_commit = %s, synchronous_standby_names = '%s'", level, standbys)
	}, "SELECT current_setting('synchronous_commit'), current_setting('synchronous_standby_names')")
	return d, err
}

func (s *postgres) write(ctx context.Context, number int64) error {
	insert := func() error {
		return s.query(ctx, nil, "INSERT INTO "+table+" (experiment, number) VALUES ($1, $2)",
			s.experiment, strconv.FormatInt(number, 10))
	}
	if err := insert(); !postgresLacksTable(err) {
		return err
	}
	if err := s.query(ctx, nil, postgresTable); err != nil {
		return err
	}
	return insert()
}

func (s *postgres) probe(ctx context.Context, key int64) (r probeResult, err error) {
	err = s.query(ctx, func(row [][]byte) {
		r.writable = string(row[0]) == "off"
		r.latest, _ = strconv.ParseInt(string(row[1]), 10, 64) // NULL without rows
		seconds, _ := strconv.ParseFloat(string(row[2]), 64)   // NULL on a primary
		r.replicaFor = time.Duration(seconds * float64(time.Second))
	}, "SELECT current_setting('transaction_read_only'), max(number), "+
		"CASE WHEN pg_is_in_recovery() THEN extract(epoch FROM now() - pg_postmaster_start_time()) END "+
		"FROM "+table+" WHERE experiment = $1", s.experiment)
	if err != nil || !r.writable {
		return r, err
	}

	return r, s.query(ctx, nil, "INSERT INTO "+table+" AS t (experiment, number) VALUES ($1, $2) "+
		"ON CONFLICT (experiment, number) DO UPDATE SET probes = t.probes + 1", s.experiment, strconv.FormatInt(key, 10))
}

func (s *postgres) read(ctx context.Context, found func(int64)) error {
	var invalid error
	err := s.query(ctx, func(row [][]byte) {
		number, err := strconv.ParseInt(string(row[0]), 10, 64)
		if err != nil {
			invalid = err
		}
		found(number)
	}, "SELECT number FROM "+table+" WHERE experiment = $1 AND number > 0", s.experiment)
	return errors.Join(err, invalid)
}

func (s *postgres) remove(ctx context.Context) error {
	err := s.query(ctx, nil, "DELETE FROM "+table+" WHERE experiment = $1", s.experiment)
	if postgresLacksTable(err) {
		return nil
	}
	return err
}

func (s *postgres) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.conn.Close(ctx) // the socket is closed in any case
}

func postgresLacksTable(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "42P01"
}

// postgresError classifies an error by its SQLSTATE (src/backend/utils/errcodes.txt).
func postgresError(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case !ok:
		return err
	case strings.HasPrefix(e.Code, "28"), e.Code == "42501", e.Code == "3D000", e.Code == "3F000":
		return classified{err, errDenied}
	case e.Code == "53300": // too many connections
		return classified{err, errRejected}
	case e.Code == "57P03":
		return classified{err, errNotServing}
	case e.SeverityUnlocalized == "ERROR" && e.Code != "40003" && !strings.HasPrefix(e.Code, "08"):
		// A FATAL error can follow a local commit that was waiting for a synchronous standby.
		return classified{err, errRejected}
	}
	return err
}
