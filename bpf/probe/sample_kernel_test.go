//go:build kernel

package probe

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestASampleSkipsOnlyIdleConnections(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolPostgres)
		idle := l.open(t)
		busy := l.open(t)
		defer idle.Abandon()
		defer busy.Abandon()
		l.ask(t, idle, "SELECT 1")
		l.ask(t, busy, "SELECT 1")
		sample := func() Open {
			time.Sleep(wakePeriod + hookTime)
			timer.tables[tableConnections].total = 100 * fewConnections
			all, err := timer.Sample(time.Second)
			require.NoError(t, err)
			return all.Open[id]
		}
		connections := sample().Connections
		require.Empty(t, timer.awake.keys)

		require.NoError(t, busy.Request(pgAsk("SELECT 2")))
		for range 2 {
			open := sample()
			require.Equal(t, []int{connections, 1}, []int{open.Connections, open.InFlight})
			require.Len(t, timer.awake.keys, int(boolean(timer.coll.Maps["woken"] != nil)))
		}

		if woken := timer.coll.Maps["woken"]; woken != nil {
			for key := range uint64(woken.MaxEntries()) {
				require.NoError(t, woken.Put(key, uint8(0)))
			}
		}
		require.NoError(t, idle.Request(pgAsk("SELECT 3")))
		require.Equal(t, 2, sample().InFlight, "a full list hides no request")
	})
}

func TestASampleOmitsClosedConnections(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
		l := postgresLab{db: db, timer: timer}
		id := l.watch(t)
		server := "@" + db.Address() + "/postgres?sslmode=disable"
		l.dial(t).Query("SELECT 1")
		for range 3 {
			c, err := pgconn.Connect(t.Context(), "postgres://postgres"+server)
			require.NoError(t, err)
			require.NoError(t, c.Close(t.Context()))
			_, err = pgconn.Connect(t.Context(), "postgres://unknown"+server)
			require.Error(t, err)
		}

		require.EventuallyWithT(t, func(t *assert.CollectT) {
			all, err := timer.Sample(time.Second)
			require.NoError(t, err)
			require.Equal(t, 1, all.Open[id].Connections)
		}, time.Minute, 50*time.Millisecond)
	})
}

func TestIdleConnectionsAreCountedWithoutAScan(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
		l := postgresLab{db: db, timer: timer}
		id := l.watch(t)
		lists := timer.coll.Maps["woken"] != nil
		await := func(open int) {
			require.EventuallyWithT(t, func(t *assert.CollectT) {
				require.NoError(t, timer.Set(timer.watched()))
				timer.tables[tableConnections].total = 2 * fewConnections
				timer.awake.swept = time.Now().Add(time.Hour)
				all, err := timer.SampleActive(time.Second)
				require.NoError(t, err)
				require.Equal(t, open, all.Open[id].Connections)
				require.Empty(t, timer.awake.keys)
				require.Equal(t, lists, timer.awake.swept.After(time.Now()), "the sweep was partial")
				scanned, err := timer.Open()
				require.NoError(t, err)
				require.Equal(t, scanned, all.Open)
			}, time.Minute, 100*time.Millisecond)
		}
		await(0)
		var pool []*pgconn.PgConn
		for _, host := range []string{"127.0.0.1", "127.0.0.1", filepath.Dir(db.Socket)} {
			c, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=%s port=%d user=postgres sslmode=disable", host, db.Port))
			require.NoError(t, err)
			pool = append(pool, c)
		}

		await(3)
		require.NoError(t, pool[0].Conn().Close()) // without a last message
		await(2)
		require.NoError(t, errors.Join(pool[1].Close(t.Context()), pool[2].Close(t.Context())))
		await(0)
	})
}
