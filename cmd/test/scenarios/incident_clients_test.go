//go:build scenario

package scenarios

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/gomodule/redigo/redis"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// ledger is the server of one incident, with its applications.
type ledger struct {
	*testbed.Database
	bed     *testbed.Bed
	engine  string
	ctx     context.Context
	standby *rig.Process
	// application is the program that takes the place of the tellers.
	application *rig.Process
	// primary is set if the server is a replica.
	primary *ledger
	// ending removes what would disturb the next incident.
	ending func()
	// atStart and atTrigger are the agent's counters around the baseline.
	atStart, atTrigger expect.Times
	// slowReads is set if an incident can make the clients read slowly.
	slowReads *atomic.Bool
	// dialer, if set, opens the clients' connections.
	dialer func(ctx context.Context, network, address string) (net.Conn, error)

	mu sync.Mutex
	// The tellers start work at a rate per second. done, took and failed are what all clients have experienced.
	work         func(*ledgerSession)
	rate         float64
	done, failed int
	took         time.Duration
	sockets      []*net.TCPConn
}

// ledgerSession is one connection. After an error, it skips statements until err is reset.
type ledgerSession struct {
	send  func(string) (rows int, err error)
	close func()
	err   error
}

func (s *ledgerSession) run(statements ...string) (rows int) {
	for _, statement := range statements {
		if s.err == nil {
			rows, s.err = s.send(statement)
		}
	}
	return rows
}

func (k *ledger) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if k.dialer != nil {
		return k.dialer(ctx, network, address)
	}

	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}

	socket := c.(*net.TCPConn)
	k.change(func() { k.sockets = append(k.sockets, socket) })
	if k.slowReads != nil {
		return newSlowReader(socket, k.slowReads)
	}
	return c, nil
}

func (k *ledger) change(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

// connect uses drivers, which share no code with the statement probe.
func (k *ledger) connect(application string) *ledgerSession {
	s := &ledgerSession{close: func() {}}
	s.err = map[string]func(*ledgerSession, string) error{
		"postgresql": k.postgres, "mysql": k.mysql, "mariadb": k.mysql, "tidb": k.mysql,
		"redis": k.redis, "mongodb": k.mongo,
	}[k.engine](s, application)
	return s
}

func (k *ledger) postgres(s *ledgerSession, application string) error {
	mode := map[bool]string{false: "disable", true: "require"}[k.TLS]
	config, err := pgconn.ParseConfig(fmt.Sprintf("host=%s user=postgres sslmode=%s application_name=%s", k.IP(), mode, application))
	if err != nil {
		return err
	}

	config.DialFunc = k.dial
	config.TLSConfig = k.TLSConfig()
	c, err := pgconn.ConnectConfig(k.ctx, config)
	if err != nil {
		return err
	}

	s.close = func() { _ = c.Close(k.ctx) }
	s.send = func(statement string) (int, error) {
		results, err := c.Exec(k.ctx, statement).ReadAll()
		if err != nil {
			return 0, err
		}
		return len(results[0].Rows), nil
	}
	return nil
}

func (k *ledger) mysql(s *ledgerSession, application string) error {
	config := mysql.NewConfig()
	config.User = "root"
	config.Passwd = "any"
	config.Addr = k.Address()
	config.DialFunc = k.dial
	config.ConnectionAttributes = "program_name:" + application
	config.Logger = &mysql.NopLogger{}
	config.TLS = k.TLSConfig()
	if application != "dba" {
		config.DBName = "shop"
	}

	connector, err := mysql.NewConnector(config)
	if err != nil {
		return err
	}

	pool := sql.OpenDB(connector)
	c, err := pool.Conn(k.ctx)
	if err != nil {
		return errors.Join(err, pool.Close())
	}

	s.close = func() {
		_ = c.Close()
		_ = pool.Close()
	}
	s.send = func(statement string) (n int, err error) {
		rows, err := c.QueryContext(k.ctx, statement)
		if err != nil {
			return 0, err
		}
		for rows.Next() {
			n++
		}
		return n, errors.Join(rows.Err(), rows.Close())
	}
	return nil
}

func (k *ledger) redis(s *ledgerSession, _ string) error {
	c, err := redis.DialContext(k.ctx, "tcp", k.IP()+":6379", redis.DialContextFunc(k.dial),
		redis.DialUseTLS(k.TLS), redis.DialTLSConfig(k.TLSConfig()))
	if err != nil {
		return err
	}

	s.close = func() { _ = c.Close() }
	s.send = func(command string) (int, error) {
		words := strings.Fields(command)
		reply, err := c.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
		rows, _ := reply.([]any)
		return len(rows), err
	}
	return nil
}

func (k *ledger) mongo(s *ledgerSession, application string) error {
	config := options.Client().SetHosts([]string{k.IP()}).SetDirect(true).SetAppName(application)
	c, err := mongo.Connect(config.SetTLSConfig(k.TLSConfig()))
	if err != nil {
		return err
	}

	context.AfterFunc(k.ctx, func() { _ = c.Disconnect(k.ctx) })
	s.send = func(text string) (int, error) {
		var command bson.D
		if err := bson.UnmarshalExtJSON([]byte(text), false, &command); err != nil {
			return 0, err
		}
		return 1, c.Database("admin").RunCommand(k.ctx, command).Err()
	}
	return c.Ping(k.ctx, nil)
}

// must runs statements on a connection that stays open, and returns the rows of the last.
func (k *ledger) must(application string, statements ...string) int {
	s := k.connect(application)
	k.bed.T.Cleanup(s.close)
	rows := s.run(statements...)
	require.NoError(k.bed.T, s.err)
	return rows
}

// loop repeats work on connections of its own.
func (k *ledger) loop(application string, clients int, pause time.Duration, work func(*ledgerSession)) {
	for range clients {
		s := k.connect(application)
		require.NoError(k.bed.T, s.err)
		go func() {
			for ; k.ctx.Err() == nil; time.Sleep(pause) {
				work(s)
				if s.err == nil {
					continue
				}

				k.change(func() { k.failed++ })
				s = k.reset(s, application)
			}
		}()
	}
}

// reset returns a usable session after an error. Like a pool, it replaces a broken connection.
func (k *ledger) reset(s *ledgerSession, application string) *ledgerSession {
	const reconnectDelay = 500 * time.Millisecond
	s.err = nil
	if k.engine != "redis" && k.engine != "mongodb" {
		s.run("rollback")
	}
	for s.err != nil && k.ctx.Err() == nil {
		s.close()
		time.Sleep(reconnectDelay)
		s = k.connect(application)
	}
	return s
}

func running(statements ...string) func(*ledgerSession) {
	return func(s *ledgerSession) { s.run(statements...) }
}

func (k *ledger) startTellers() {
	const tellers = 8
	k.loop("teller", tellers, 0, func(s *ledgerSession) {
		k.mu.Lock()
		work := k.work
		rate := k.rate
		k.mu.Unlock()
		time.Sleep(time.Duration(rand.ExpFloat64() * tellers / rate * float64(time.Second)))
		k.timed(work, s)
	})
}

// timed counts work as the clients' experience.
func (k *ledger) timed(work func(*ledgerSession), s *ledgerSession) {
	start := time.Now()
	work(s)
	k.change(func() {
		k.done = k.done + 1
		k.took = k.took + time.Since(start)
	})
}

func (k *ledger) setWork(work func(*ledgerSession)) { k.change(func() { k.work = work }) }

// experience is what the clients measured.
type experience struct {
	rate   float64
	mean   time.Duration
	failed int
}

func (k *ledger) measure(period time.Duration) (e experience) {
	k.change(func() {
		k.done = 0
		k.failed = 0
		k.took = 0
	})
	time.Sleep(period)
	k.change(func() {
		e = (experience{float64(k.done) / period.Seconds(), period, k.failed})
		if k.done > 0 {
			e.mean = k.took / time.Duration(k.done)
		}
	})
	return e
}

const ledgerAccounts = 100_000

// transfer resembles TPC-B. The pause is spent in the application, with both rows locked.
func transfer(branches int, pause time.Duration) func(*ledgerSession) {
	return func(s *ledgerSession) {
		account := 1 + rand.N(ledgerAccounts)
		s.run(fmt.Sprint("select amount, memo from entry where account = ", account), "begin",
			fmt.Sprint("update account set balance = balance + 1 where id = ", account),
			fmt.Sprint("update branch set total = total + 1 where id = ", 1+rand.N(branches)))
		time.Sleep(pause)
		s.run(fmt.Sprintf("insert into entry values (%d, 1, 'transfer')", account), "commit")
	}
}

// loseReplies makes the clients' open sockets drop one in n packets.
func (k *ledger) loseReplies(n uint32) {
	const random = 0xfffff000 + 56 // SKF_AD_OFF + SKF_AD_RANDOM
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: random},
		{Code: unix.BPF_JMP | unix.BPF_JGT, K: (1<<32 - 1) / n, Jt: 1},
		{Code: unix.BPF_RET},
		{Code: unix.BPF_RET, K: 1 << 30},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	k.change(func() {
		for _, c := range k.sockets {
			raw, err := c.SyscallConn()
			require.NoError(k.bed.T, err)
			_ = raw.Control(func(fd uintptr) { // it fails for a closed socket
				require.NoError(k.bed.T, unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program))
			})
		}
	})
}
