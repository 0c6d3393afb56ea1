package locktree

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestEndCommandIsOfferedOnlyIfItRollsBack(t *testing.T) {
	const (
		running = state.SessionRunning
		open    = state.SessionIdleInTransaction
	)
	for _, c := range []struct {
		state, wait, text string
		hidden, offered   bool
	}{
		{state: open, text: "update t set v = ?", offered: true},
		{state: open, text: "rollback to savepoint a", offered: true},
		{state: state.SessionIdle, text: "commit", offered: true},
		{state: running, wait: "Sending data", text: "select * from commits", offered: true},
		{state: open, hidden: true, offered: true},
		{state: running, text: "update t set v = ?", hidden: true},
		{state: state.SessionUnknown, hidden: true},
		{state: running, wait: "IPC:SyncRep", text: "update t set v = ?"},
		{state: running, wait: "Waiting for semi-sync ACK from source"},
		{state: running, wait: "waiting for handler commit"},
		{state: running, wait: "IO:WalSync"},
		{state: running, wait: "rolling back"},
		{state: running, text: "commit prepared ?"},
		{state: running, text: "rollback"},
		{state: open, text: "xa prepare ?"},
		{state: open, text: "xa end ?; xa prepare ?"},
		{state: open, wait: MaybePrepared},
		{state: running, wait: "IO:WalInitSync"},
		{state: running, wait: "IPC:XactGroupUpdate"},
		{state: running, wait: "IO:TwophaseFileSync"},
		{state: running, wait: "Writing to binlog"},
		{state: running, wait: "Waiting for flow control"},
		{state: running, wait: "closing tables"},
		{state: running, text: "create unique index concurrently i on t (v)"},
		{state: running, wait: "IO:DataFileRead", text: "create index i on t (v)", offered: true},
	} {
		g := NewGraph(time.Now())
		g.Nodes["root"] = Node{Session: state.Session{State: c.state, Wait: c.wait, Text: c.text}, WaitHidden: c.hidden, EndCommand: "!"}
		g.Block("waiter", "root")
		require.Equal(t, c.offered, g.Blocking().Chain[0].EndCommand != "", "%+v", c)
	}
}
