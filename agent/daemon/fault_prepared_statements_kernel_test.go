//go:build kernel

package daemon

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// served is an agent's statement probe on a server in a network namespace of its own.
type served struct {
	*Agent
	server *dbserver.Server
	pid    int
}

func serve(t *testing.T, number int, engine state.Engine, start func(context.Context, dbserver.Options) (*dbserver.Server, error)) *served {
	t.Helper()
	name := fmt.Sprintf("served%d", number)
	pod := fmt.Sprintf("servedpod%d", number)
	tool(t, "ip netns add "+pod)
	t.Cleanup(func() { tool(t, "ip netns del "+pod) })
	tool(t, fmt.Sprintf("ip link add %s type veth peer name eth0 netns %s", name, pod))
	t.Cleanup(func() { tool(t, "ip link del "+name) }) // the namespace can outlive its name
	tool(t, fmt.Sprintf("ip addr add 10.76.%d.1/30 dev %s", number, name))
	tool(t, fmt.Sprintf("ip -n %s addr add 10.76.%d.2/30 dev eth0", pod, number))
	tool(t, fmt.Sprintf("ip link set %s up", name))
	tool(t, fmt.Sprintf("ip -n %s link set eth0 up", pod))
	o := dbserver.Options{
		Dir:     "/srv/test/" + pod,
		Port:    7000,
		Cgroup:  dbserver.Cgroup(t),
		Netns:   "/var/run/netns/" + pod,
		Address: fmt.Sprintf("10.76.%d.2", number),
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(o.Dir)) })
	server, err := start(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop()) })

	s := &served{Agent: withProbe(t, digestsOnly(), nil, slog.New(slog.DiscardHandler)), server: server, pid: dbserver.PIDs(t, o.Cgroup)[0]}
	t.Cleanup(func() { require.NoError(t, s.probe.Close()) })
	require.NoError(t, s.statements.Watch([]state.Instance{{
		ID: "a", Engine: engine, Ports: []uint16{7000},
		PIDs: dbserver.PIDs(t, o.Cgroup), Cgroup: state.Cgroup{Version: 2, ID: dbserver.CgroupID(t, o.Cgroup)},
	}}))
	t.Cleanup(s.readEvents())
	return s
}

// TestEarlierPreparedStatementsAreDelayed has clients that execute by name or number what
// they prepared before the fault.
func TestEarlierPreparedStatementsAreDelayed(t *testing.T) {
	// Nothing renews the lease during a statement, so it must outlast a slow machine.
	const (
		delay = time.Second
		lease = 10 * time.Minute
	)
	for number, c := range []struct {
		engine  state.Engine
		start   func(context.Context, dbserver.Options) (*dbserver.Server, error)
		client  func(*testing.T, string) (chosen, other func() error)
		refused string
	}{
		{state.PostgreSQL, dbserver.StartPostgres, preparedPostgres, "refused"},
		{state.MariaDB, dbserver.StartMariaDB, preparedMySQL, "1243"},
	} {
		t.Run(string(c.engine), func(t *testing.T) {
			s := serve(t, number+1, c.engine, c.start)
			chosenOne, other := c.client(t, fmt.Sprintf("%s:7000", s.server.Address))
			require.NoError(t, chosenOne())
			require.NoError(t, other())
			require.EventuallyWithT(t, func(t *assert.CollectT) {
				require.NoError(t, chosenOne())
				known, err := s.probe.Executions("a", func(text string) bool { return strings.Contains(text, "+") })
				require.NoError(t, err)
				require.NotEmpty(t, known, "the agent has read the text of the statement")
			}, 2*time.Minute, 100*time.Millisecond)
			h := injector.NewHandlers(s.host, cgroup.Files{}, nil, nil, s.probe, s.log).Of(change.Net)
			defer func() { require.NoError(t, h.(io.Closer).Close()) }()
			set := func(edit func(*change.NetRule)) change.Change {
				r := change.NetRule{
					Namespace: namespaceOf(t, s.pid), Deadline: s.bootTime() + lease,
					Statement: "select ? + a from t where a = ?", Protocol: string(c.engine.Wire()), Server: "a",
				}
				edit(&r)
				applied := change.Change{Class: change.Net, Net: &r}
				require.NoError(t, h.Prepare(&applied))
				require.NoError(t, h.Apply(applied))
				require.NoError(t, h.(injector.Renewer).Renew(lease))
				return applied
			}
			took := func(f func() error) time.Duration {
				begun := time.Now()
				require.NoError(t, f())
				return time.Since(begun)
			}

			fault := set(func(r *change.NetRule) { r.Delay = delay })
			require.GreaterOrEqual(t, took(chosenOne), delay)
			require.Less(t, kerneltest.Fastest(delay, func() time.Duration { return took(other) }), delay)
			require.NoError(t, h.Revert(fault))
			require.Less(t, kerneltest.Fastest(delay, func() time.Duration { return took(chosenOne) }), delay)

			fault = set(func(r *change.NetRule) { r.SpoiltPPM = 1_000_000 })
			require.ErrorContains(t, chosenOne(), c.refused)
			require.NoError(t, other())
			require.NoError(t, h.Revert(fault))
			require.NoError(t, chosenOne())
		})
	}
}

func (s *served) bootTime() time.Duration { return kernel.BootTime() }

func preparedPostgres(t *testing.T, address string) (chosen, other func() error) {
	c := dbserver.DialPostgres(t, "tcp", address)
	ask := func(messages string) error {
		if c.Send(messages + dbserver.Message('S', "")).Error {
			return errors.New("refused")
		}
		return nil
	}
	require.NoError(t, ask(dbserver.Message('P', "\x00CREATE TABLE t (a int)\x00\x00\x00")+
		dbserver.Message('B', "\x00\x00\x00\x00\x00\x00\x00\x00")+dbserver.Message('E', "\x00\x00\x00\x00\x00")))
	prepare := func(name, text string) func() error {
		require.NoError(t, ask(dbserver.Message('P', name+"\x00"+text+"\x00\x00\x00")))
		return func() error {
			return ask(dbserver.Message('B', "\x00"+name+"\x00\x00\x00\x00\x00\x00\x00") + dbserver.Message('E', "\x00\x00\x00\x00\x00"))
		}
	}
	return prepare("S_1", "SELECT 5 + a FROM t WHERE a = 7"), prepare("S_2", "SELECT a FROM t")
}

func preparedMySQL(t *testing.T, address string) (chosen, other func() error) {
	db, err := sql.Open("mysql", "root@tcp("+address+")/")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	db.SetMaxOpenConns(1)
	for _, text := range []string{"CREATE DATABASE d", "USE d", "CREATE TABLE t (a int)"} {
		_, err := db.Exec(text)
		require.NoError(t, err)
	}

	prepare := func(text string) func() error {
		stmt, err := db.Prepare(text)
		require.NoError(t, err)
		return func() error {
			rows, err := stmt.Query()
			if err != nil {
				return err
			}
			return errors.Join(rows.Err(), rows.Close())
		}
	}
	return prepare("SELECT 5 + a FROM t WHERE a = 7"), prepare("SELECT a FROM t")
}
