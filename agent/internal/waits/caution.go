package waits

import (
	"regexp"

	"github.com/mooring-dev/mooring/agent/state"
)

// cautions lists the states in which ending a session does not undo its transaction. A statement in autocommit mode
// shows its commit only in the server's wait event.
var cautions = []struct {
	wait, statement *regexp.Regexp
	advice          string
}{
	{
		wait: regexp.MustCompile(`SyncRep|semi-sync`),
		advice: "its commit waits for a synchronous standby, and would stay committed without it. " +
			"Restore the standby or its connection",
	},
	{
		wait:      regexp.MustCompile(`(?i)commit|wsrep|certification|^query end|WAL(Sync|Write)`),
		statement: regexp.MustCompile(`^(commit|end|prepare transaction|xa commit)\b`),
		advice:    "it may be committing, and its client would not learn the outcome. Check the log's disk and replication",
	},
	{
		wait:      regexp.MustCompile(`(?i)roll(ing )?back|^killed`),
		statement: regexp.MustCompile(`^(rollback|abort|xa rollback)\b`),
		advice:    "it is rolling back, and releases its locks when that has finished",
	},
}

var xaPrepare = regexp.MustCompile(`^xa prepare\b`)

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
