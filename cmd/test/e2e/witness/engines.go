package witness

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/gomodule/redigo/redis"
	"github.com/jackc/pgx/v5/pgconn"
)

const createTable = "CREATE TABLE IF NOT EXISTS witness (run bigint, number int, PRIMARY KEY (run, number))"

func insert(run int64, number int) string {
	return fmt.Sprintf("INSERT INTO witness VALUES (%d, %d)", run, number)
}

func selectNumbers(run int64) string {
	return fmt.Sprintf("SELECT number FROM witness WHERE run = %d", run)
}

type postgreSQL struct {
	conn *pgconn.PgConn
	run  int64
}

func connectPostgreSQL(ctx context.Context, t Target, run int64) (connection, error) {
	u := url.URL{
		Scheme: "postgres", User: url.UserPassword(t.Username, t.Password), Host: t.Address, Path: t.Database,
		RawQuery: "sslmode=disable",
	}
	config, err := pgconn.ParseConfig(u.String())
	if err != nil {
		return nil, err
	}

	config.DialFunc = (&net.Dialer{Timeout: dialTimeout}).DialContext
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	return &postgreSQL{conn, run}, nil
}

func (p *postgreSQL) createTable(ctx context.Context) error {
	return p.conn.Exec(ctx, createTable).Close()
}

func (p *postgreSQL) write(ctx context.Context, number int) error {
	return p.conn.Exec(ctx, insert(p.run, number)).Close()
}

func (p *postgreSQL) read(ctx context.Context) ([]int, error) {
	result := p.conn.ExecParams(ctx, selectNumbers(p.run), nil, nil, nil, nil).Read()
	var numbers []int
	for _, row := range result.Rows {
		n, err := strconv.Atoi(string(row[0]))
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, n)
	}
	return numbers, result.Err
}

func (p *postgreSQL) close() { p.conn.Conn().Close() }

type mariaDB struct {
	db  *sql.DB
	run int64
}

func connectMariaDB(ctx context.Context, t Target, run int64) (connection, error) {
	config := mysql.NewConfig()
	config.Net = "tcp"
	config.Addr = t.Address
	config.Timeout = dialTimeout
	config.User = t.Username
	config.Passwd = t.Password
	config.DBName = t.Database
	// A Galera member must apply all earlier commits before it answers a read.
	config.Params = map[string]string{"wsrep_sync_wait": "1"}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}

	db := sql.OpenDB(connector)
	if err := db.PingContext(ctx); err != nil {
		db.Close()
		return nil, err
	}
	return &mariaDB{db, run}, nil
}

func (m *mariaDB) createTable(ctx context.Context) error {
	_, err := m.db.ExecContext(ctx, createTable)
	return err
}

func (m *mariaDB) write(ctx context.Context, number int) error {
	_, err := m.db.ExecContext(ctx, insert(m.run, number))
	return err
}

func (m *mariaDB) read(ctx context.Context) ([]int, error) {
	rows, err := m.db.QueryContext(ctx, selectNumbers(m.run))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var numbers []int
	for rows.Next() {
		var n int
		if err := rows.Scan(&n); err != nil {
			return nil, err
		}
		numbers = append(numbers, n)
	}
	return numbers, rows.Err()
}

func (m *mariaDB) close() { m.db.Close() }

type redisPrimary struct {
	conn redis.Conn
	key  string
}

func connectRedis(ctx context.Context, t Target, run int64) (connection, error) {
	timeouts := []redis.DialOption{redis.DialConnectTimeout(dialTimeout), redis.DialReadTimeout(writeTimeout)}
	sentinel, err := redis.DialContext(ctx, "tcp", t.Address, timeouts...)
	if err != nil {
		return nil, err
	}
	defer sentinel.Close()
	address, err := redis.Strings(sentinel.Do("SENTINEL", "get-master-addr-by-name", t.Database))
	if err != nil {
		return nil, err
	}

	conn, err := redis.DialContext(ctx, "tcp", strings.Join(address, ":"),
		append(timeouts, redis.DialUsername(t.Username), redis.DialPassword(t.Password))...)
	if err != nil {
		return nil, err
	}
	return &redisPrimary{conn, fmt.Sprint("witness:", run)}, nil
}

func (r *redisPrimary) write(_ context.Context, number int) error {
	_, err := r.conn.Do("SADD", r.key, number)
	return err
}

func (r *redisPrimary) read(context.Context) ([]int, error) {
	return redis.Ints(redis.DoWithTimeout(r.conn, readTimeout, "SMEMBERS", r.key))
}

func (r *redisPrimary) close() { r.conn.Close() }
