//go:build drivers

package drivers

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// TestPlansDoNoHarm plans with an account that may write everything. PostgreSQL has the scenario no-harm.
func TestPlansDoNoHarm(t *testing.T) {
	tree := debianTree(t)
	for _, e := range []engine{mariadb, mysql} {
		t.Run(string(e), func(t *testing.T) {
			t.Parallel()
			s := newPlanServer(t, e, tree)
			createSchema(t, e, s.Server)
			allowPlans(t, e, s.Server)
			a := startAgent(t, planLogins(t, map[string]string{string(e): "app"}))
			s.id = a.awaitPlans(t, s.Server)
			s.checkWritesAreNotRun(t, a)
			s.checkLockBlocksNoClient(t, a)
		})
	}
}

// planOf returns the plan of the statement that starts with a prefix.
func (s *planServer) planOf(t *testing.T, a *agent, prefix string) (reply *agentpb.QueryPlanReply) {
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		for _, d := range a.instance(c, s.Server).Digests {
			if strings.HasPrefix(d.Text, prefix) {
				reply, _ = a.queryPlan(s.id, d.ID)
			}
		}
		assert.NotNil(c, reply, "no digest starts with %q", prefix)
	}, patience, poll)
	return reply
}

func (s *planServer) checkWritesAreNotRun(t *testing.T, a *agent) {
	const (
		table  = "`账户 <i>`"
		column = "`客户``s`"
		start  = "SET NAMES utf8mb4; "
	)
	s.run(t, start+"CREATE TABLE "+table+" SELECT a.id * 100 + b.id AS "+column+", 0 AS balance FROM item a, item b"+`;
ANALYZE TABLE `+table+`;
DELIMITER //
CREATE FUNCTION count_call() RETURNS int DETERMINISTIC BEGIN INSERT INTO bulk VALUES (1, ''); RETURN 1; END //
CREATE VIEW calling AS SELECT * FROM item WHERE id = count_call() //`)
	s.run(t, start+"BEGIN; UPDATE "+table+" SET balance = 1 WHERE "+column+" = 707; DELETE FROM "+table+`;
INSERT INTO bulk SELECT id, name FROM item; SELECT name FROM item WHERE id = count_call(); SELECT note FROM calling; ROLLBACK`)
	s.run(t, start+"ANALYZE TABLE "+table) // InnoDB may have counted its rows while they were deleted

	assert.Equal(t, "Delete", s.planOf(t, a, "delete from").GetPlans()[0].GetRoot().GetOperator())
	assert.Equal(t, "Insert", s.planOf(t, a, "insert into bulk select").GetPlans()[0].GetRoot().GetOperator())
	assert.Contains(t, s.planOf(t, a, "select name from item").GetUnavailable(), "stored function")
	assert.Contains(t, s.planOf(t, a, "select note from calling").GetUnavailable(), "stored function")
	advice := s.planOf(t, a, "update").GetAdvice()
	assert.Equal(t, "0\t10000\t0", s.run(t, start+"SELECT (SELECT count(*) FROM bulk), count(*), sum(balance) FROM "+table))

	require.Len(t, advice, 1)
	s.run(t, start+advice[0].GetDdl())
	assert.Equal(t, []string{"客户`s"}, s.planOf(t, a, "update").GetTables()[0].GetIndexes()[0].GetKeys())
}

// DDL waits for an open transaction, and the plan of a join has to queue behind it.
func (s *planServer) checkLockBlocksNoClient(t *testing.T, a *agent) {
	const (
		join    = "select item.stock from item join long_600 on a = id"
		waiting = "SELECT count(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE '%metadata lock'"
	)
	s.run(t, join)
	require.Empty(t, s.planOf(t, a, join).GetUnavailable())

	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	startUntil := func(sql, count string) {
		clients.Go(func() { _, _ = s.Query(ctx, sql) }) // it is canceled
		require.Eventually(t, func() bool { out, _ := s.Query(ctx, count); return out == "1" }, patience, poll)
	}
	startUntil("BEGIN; SELECT * FROM shop.long_600; DO SLEEP(600)",
		"SELECT count(*) FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'")
	startUntil("ALTER TABLE shop.long_600 ADD c int", waiting)
	clients.Go(func() {
		// This client fails if the plan locks the join's other table or its rows.
		for ctx.Err() == nil {
			_, err := s.Query(ctx, "SELECT * FROM shop.item FOR UPDATE NOWAIT")
			assert.True(t, err == nil || ctx.Err() != nil, "%v", err)
		}
	})
	assert.Contains(t, s.planOf(t, a, join).GetUnavailable(), "is locked")
	assert.Equal(t, "1", s.run(t, waiting), "only the DDL still waits")
	assert.Regexp(t, `db_up\{[^}]*`+cgroupOf(string(s.engine))+`"[^}]*\} 1`, a.metrics(t))
}
