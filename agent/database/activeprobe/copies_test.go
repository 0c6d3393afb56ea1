package activeprobe

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// readRedis probes a server that has these replies, by command. It rejects other commands.
func readRedis(t *testing.T, replies map[string]string) reading {
	client, server := net.Pipe()
	defer client.Close()
	go func() {
		requests := &resp{r: bufio.NewReader(server)}
		for v, err := requests.read(0); err == nil; v, err = requests.read(0) {
			var words []string
			for _, word := range v.list {
				words = append(words, string(word.text))
			}

			switch reply, ok := replies[strings.Join(words, " ")]; {
			case !ok:
				fmt.Fprint(server, "-NOPERM\r\n")
			case words[0] == "ROLE":
				fmt.Fprintf(server, "*1\r\n+%s\r\n", reply)
			default:
				fmt.Fprintf(server, "$%d\r\n%s\r\n", len(reply), reply)
			}
		}
	}()
	r, err := newRedisVoter(&redis{r: newRESP(client)}).Read()
	require.NoError(t, err)
	return r
}

func TestCopiesAndVotesOfRedis(t *testing.T) {
	const (
		others = "a h:1@2 master - 0 1 1 connected 0-99\nb h:1@2 master,fail - 0 1 2 disconnected 100 102\nc h:1@2 master - 0 1 0 connected\n"
		down   = "master_link_status:down\r\nmaster_link_down_since_seconds:"
		up     = "master_link_status:up\r\n"
	)
	for name, c := range map[string]struct {
		role, info, myself, keys, copy string
		votes                          *bool
		voters                         int
	}{
		"a primary with slots":    {"master", "", "master - 0 0 3 connected 103-16383", "", state.CopyCurrent, new(true), 3},
		"a primary without slots": {"master", "", "master - 0 0 0 connected [5-<-a]", "", state.CopyNoData, new(false), 2},
		"a replica":               {"slave", up, "slave a 0 0 1 connected", "", state.CopyCurrent, new(false), 2},
		"no failover":             {"slave", up, "slave,nofailover a 0 0 1 connected", "", state.CopyPassive, new(false), 2},
		"never connected":         {"slave", down + "-1", "", "", state.CopyEmpty, new(false), 0},
		"disconnected":            {"slave", down + "4", "", "", state.CopyStopped, new(false), 0},
		"a silent primary":        {"slave", up + "master_last_io_seconds_ago:45", "", "", state.CopyStopped, new(false), 0},
		"loading":                 {"slave", down + "-1\r\nmaster_sync_in_progress:1", "", "", state.CopyRecovering, new(false), 0},
		"no grant, with keys":     {"master", "", "", "db0:keys=1,expires=0", state.CopyCurrent, new(true), 0},
		"no grant, no keys":       {"master", "", "", "", state.CopyCurrent, nil, 0},
	} {
		replies := map[string]string{
			"ROLE": c.role, "INFO replication": c.info, "INFO cluster": "cluster_enabled:1", "INFO keyspace": c.keys,
		}
		if c.myself != "" {
			replies["CLUSTER NODES"] = others + "d h:1@2 myself," + c.myself + "\n"
		}
		r := readRedis(t, replies)
		require.Equal(t, []any{c.copy, c.votes, c.voters}, []any{new(worker).copyOf(r), r.votes, r.voters}, name)
		require.Nil(t, r.partial, name)
	}
}

func TestCopiesAndVotesOfMongoDB(t *testing.T) {
	const secondary = `"secondary": true, "primary": "a:1"`
	for fields, want := range map[string][]any{
		`"isWritablePrimary": true`:      {state.CopyCurrent, new(true)},
		`"arbiterOnly": true`:            {state.CopyNoData, new(true)},
		`"secondary": false`:             {state.CopyRecovering, new(true)},
		`"secondary": true`:              {state.CopyStopped, new(true)},
		secondary + `, "passive": true`:  {state.CopyPassive, (*bool)(nil)},
		secondary + `, "passive": false`: {"", new(true)}, // its lag decides
	} {
		r := roleOf(answerOf(t, `{"setName": "rs0", `+fields+`}`))
		require.Equal(t, want, []any{new(worker).copyOf(r), r.votes}, fields)
	}

	require.Equal(t, state.CopyRecovering, roleOf(answerOf(t, `{"secondary": false, "isreplicaset": true}`)).copy,
		"without a configuration")
	config := answerOf(t, `{"config": {"members": [{"host": "a:1", "votes": 1}, {"host": "b:1", "votes": 0}, 7]}}`)
	for me, want := range map[string]*bool{"a:1": new(true), "b:1": new(false), "c:1": nil} {
		require.Equal(t, want, voteIn(config, answerOf(t, `{"me": "`+me+`"}`)), me)
	}
}

func TestOneHighLagIsNotBehind(t *testing.T) {
	w := new(worker)
	copyAt := func(lag time.Duration) string { return w.copyOf(reading{role: state.RoleReplica, lag: &lag}) }
	require.Equal(t, state.CopyBehind, copyAt(time.Hour), "nothing shows that it was ever on time")
	require.Equal(t, state.CopyCurrent, copyAt(0))
	require.Equal(t, state.CopyCurrent, copyAt(time.Hour))
	require.Equal(t, state.CopyBehind, copyAt(time.Hour))
	w.active.Holders = []state.Holder{{Kind: state.HolderDelay}}
	require.Equal(t, state.CopyPassive, copyAt(time.Hour))
}

// probingAs is like probing, for the description of another engine.
func probingAs(t *testing.T, name state.Engine, f *fake, e engine, do func(p *Prober)) {
	synctest.Test(t, func(t *testing.T) {
		f.released = make(chan struct{})
		p := New(f, f.dial)
		p.engines = map[state.Engine]engine{name: e}
		p.jitter = func() float64 { return 0.5 }
		p.Set([]Target{{ID: "a", Engine: name, PID: 1, Spec: spec()}})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- p.Run(ctx) }()
		defer func() {
			cancel()
			require.NoError(t, <-done)
			require.Zero(t, f.count(&f.open))
		}()
		do(p)
	})
}

func TestAnUnknownErrorIsNoOutage(t *testing.T) {
	for name, c := range map[string]struct {
		engine state.Engine
		err    error
		up     *bool
		copy   string
	}{
		"an unknown function": {state.OpenGauss, postgresFailure(&pgconn.PgError{Code: "42883"}, true), nil, ""},
		"an I/O error":        {state.PostgreSQL, postgresFailure(&pgconn.PgError{Code: "58030"}, true), new(false), ""},
		"a timeout of PD":     {state.TiDB, mysqlFailure(&mysql.MySQLError{Number: 9001}, true), nil, ""},
		"no thread":           {state.MySQL, mysqlFailure(&mysql.MySQLError{Number: 1135}, false), new(false), ""},
		"another's tenant":    {state.OceanBase, mysqlFailure(&mysql.MySQLError{Number: 5150}, false), new(true), state.CopyNoData},
	} {
		f := newFake()
		f.answers = func() (reading, error) { return reading{}, c.err }
		probingAs(t, c.engine, f, engine{login: f.login}, func(p *Prober) {
			after(time.Minute)
			a := p.Results()["a"]
			require.Equal(t, []any{c.up, c.copy}, []any{a.Up, a.Copy}, name)
		})
	}
}

// stallingSession has a lock view that waits for an unreachable TiKV.
type stallingSession struct{ *fakeSession }

func (s stallingSession) readWaits(*locktree.Graph) error {
	select {
	case <-s.conn.gone:
		return net.ErrClosed
	case <-s.f.released:
		return nil
	}
}

func TestAStalledClusterViewIsNoOutage(t *testing.T) {
	f := newFake()
	login := func(conn net.Conn, to Target, l *Login) (session, error) {
		s, err := f.login(conn, to, l)
		return stallingSession{s.(*fakeSession)}, err
	}
	probingAs(t, state.TiDB, f, engine{login: login}, func(p *Prober) {
		after(10 * time.Second)
		for range 600 {
			p.Waits("a", true)
			after(time.Second)
			require.Equal(t, new(true), p.Results()["a"].Up)
		}
		require.Greater(t, f.count(&f.reads), 100)
		require.Equal(t, 2, f.count(&f.mostOpen))
		close(f.released)
		after(10 * time.Second)
		require.Equal(t, 1, f.count(&f.open))
	})
}
