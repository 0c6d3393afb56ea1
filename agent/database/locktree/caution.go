package locktree

import (
	"regexp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Waits for the states that servers do not name.
const (
	Ending        = "prepared or ending"
	MaybePrepared = "possibly prepared"
)

var standbyWait = regexp.MustCompile(`SyncRep|semi-sync ACK`)

// ForStandby reports whether a session's commit waits for a synchronous standby.
func ForStandby(s state.Session) bool { return standbyWait.MatchString(s.Wait) }

// cautions lists the states in which ending a session does not undo its transaction. A statement in autocommit mode
// shows its commit only in the server's wait event (PostgreSQL's wait_event_names.txt, the stages in sql/mysqld.cc).
var cautions = []struct {
	wait, statement *regexp.Regexp
	advice          string
}{
	{
		wait: standbyWait,
		advice: "its commit waits for a synchronous standby, and would stay committed without it. " +
			"Restore the standby or its connection",
	},
	{
		wait:   regexp.MustCompile(Ending + "|" + MaybePrepared),
		advice: "its transaction may be prepared, and would then keep its locks. Have the transaction manager resolve it",
	},
	{
		wait: regexp.MustCompile(`(?i)commit|^(query end|closing tables|freeing items)|binlog|` +
			`wsrep|certification|flow control|isolation|TOI DDL|` + // Galera
			`:WAL|Twophase|GroupUpdate`),
		statement: regexp.MustCompile(`^(commit|end|prepare transaction|xa commit)\b`),
		advice:    "it may be committing, and its client would not learn the outcome. Check the log's disk and replication",
	},
	{
		wait:      regexp.MustCompile(`(?i)roll(ing )?back|^killed`),
		statement: regexp.MustCompile(`^(rollback|abort|xa rollback)\b`),
		advice:    "it is rolling back, and releases its locks when that has finished",
	},
	{
		wait:      regexp.MustCompile(`(?i)^repair (by|with)`),
		statement: regexp.MustCompile(`^((create (unique )?|drop )index|reindex \w+) concurrently\b`),
		advice:    "it is changing an index outside a transaction, and would leave it invalid. Let it finish",
	},
}

var xaPrepare = regexp.MustCompile(`(^|; ?)xa prepare\b[^;]*$`)

// Caution says why a session must not be ended, and what to do instead. It returns "" if no reason is known.
func Caution(s state.Session) string {
	if xaPrepare.MatchString(s.Text) {
		return "its transaction is prepared, and would keep its locks. Have the transaction manager resolve it"
	}
	for _, c := range cautions {
		if c.wait.MatchString(s.Wait) || !isIdle(s) && c.statement != nil && c.statement.MatchString(s.Text) {
			return c.advice
		}
	}
	return ""
}

func isIdle(s state.Session) bool {
	return s.State == state.SessionIdle || s.State == state.SessionIdleInTransaction
}

// safeEndCommand returns EndCommand if it would roll back the session's work, and otherwise "".
func (n Node) safeEndCommand() string {
	if Caution(n.Session) != "" || n.WaitHidden && !isIdle(n.Session) {
		return ""
	}
	return n.EndCommand
}
