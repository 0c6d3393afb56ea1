//go:build kernel

package activeprobe

import (
	"context"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

func awaitStandby(t *testing.T, p *Prober, want string) {
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		p.Waits("p", true)
		require.NotNil(c, p.Results()["p"])
		assert.Regexp(c, want, p.Results()["p"].AwaitedStandby)
	}, time.Minute, 100*time.Millisecond)
}

func TestTheAwaitedStandbyIsNamed(t *testing.T) {
	primary, replica := postgresPair(t)
	needs := func(names string) {
		query(t, primary, "ALTER SYSTEM SET synchronous_standby_names = '"+names+"'")
		query(t, primary, "SELECT pg_reload_conf()")
	}
	needs("*")
	synchronous := func() bool { return query(t, primary, "SELECT sync_state FROM pg_stat_replication") == "sync" }
	require.Eventually(t, synchronous, time.Minute, 100*time.Millisecond)
	p := begin(t, &own{user: "mooring", password: "pass word"}, target("p", state.PostgreSQL, primary, spec()))
	becomes(t, p, "p", is(state.RolePrimary))
	receiver, err := strconv.Atoi(query(t, replica, "SELECT pid FROM pg_stat_wal_receiver"))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(receiver, syscall.SIGSTOP))
	defer syscall.Kill(receiver, syscall.SIGCONT)
	go primary.Query(context.Background(), lockTable)

	awaitStandby(t, p, `^standby "walreceiver" \(127.0.0.1\) has not flushed`)
	needs("east")
	awaitStandby(t, p, `^no standby of .*"east" is streaming`)
	needs("")
	awaitStandby(t, p, `^$`)
}

// expectCaution waits for a blocker that must not be ended.
func (l lockLab) expectCaution(t *testing.T, advice string) {
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		b := readGraph(t, l.engine, l.Server).Blocking()
		require.NotNil(c, b)
		assert.Empty(c, b.Chain[0].EndCommand)
		assert.Contains(c, locktree.Caution(b.Chain[0].Session), advice, "%+v", b.Chain[0])
	}, time.Minute, 200*time.Millisecond)
}

// preparedXA has a transaction that keeps its locks if its session is ended.
func (l lockLab) preparedXA(t *testing.T, settings string) {
	_, hold := l.connect(t)
	_, wait := l.connect(t)
	require.NoError(t, hold(settings+"XA START 'x'; UPDATE t SET v = 'xa' WHERE id = 1; XA END 'x'; XA PREPARE 'x'"))
	done := make(chan error, 1)
	go func() { done <- wait(update(1)) }()
	l.expectCaution(t, "prepared")
	require.NoError(t, hold("XA ROLLBACK 'x'"))
	require.NoError(t, <-done)
}

// semiSync has a commit that waits for a missing replica. source is the server's word in the names of variables.
func (l lockLab) semiSync(t *testing.T, source string) {
	set := "SET GLOBAL rpl_semi_sync_" + source
	query(t, l.Server, set+"_timeout = 3600000;"+set+"_wait_point = AFTER_SYNC;"+set+"_enabled = ON")
	defer query(t, l.Server, set+"_enabled = OFF")
	for range 2 {
		_, exec := l.connect(t)
		go exec("UPDATE t SET v = CONCAT(v, '.') WHERE id = 1")
	}
	l.expectCaution(t, "synchronous standby")
	awaitStandby(t, begin(t, &own{user: "mooring", password: "pass word"}, target("p", l.engine, l.Server, spec())), "none is connected")
}
