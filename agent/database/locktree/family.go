package locktree

import (
	"regexp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Family groups the wait events of all engines that call for the same response.
type Family int

// The families. The wait classes of the statement probe have none.
const (
	NoFamily Family = iota
	// Standby is a commit that waits for another member.
	Standby
	// Advisory is a lock that the application requests by name.
	Advisory
	RowLock
	TableLock
	// Commit is a commit whose reason for waiting is not shown.
	Commit
	// Log is a write or flush of the transaction log, and Storage any other I/O.
	Log
	Storage
	// Latch is contention for the server's own data structures.
	Latch
	// Sleep is a pause that the statement asks for.
	Sleep
)

// IsLock reports whether the wait is for a lock that another session holds.
func (f Family) IsLock() bool { return f == Advisory || f == RowLock || f == TableLock }

// families matches PostgreSQL's wait events, MySQL's thread states and package activeprobe's names. The first match counts.
var families = [...]*regexp.Regexp{
	Standby:   regexp.MustCompile(`SyncRep|(?i)semi-sync|^wsrep.*(replicat|certif)|for certification`),
	Advisory:  regexp.MustCompile(`^(Lock:advisory|User lock)$`),
	RowLock:   regexp.MustCompile(`^(Lock:(transactionid|tuple|spectoken)|row lock|write conflict)$`),
	TableLock: regexp.MustCompile(`^(Lock:(relation|object|virtualxid)|lock|Waiting for (table flush|.* lock))$`),
	Log:       regexp.MustCompile(`(?i)^(IO|LWLock):WAL(Sync|Write|Init)`),
	Commit:    regexp.MustCompile(`(?i)^(waiting for handler commit|commit(ting)?)$`),
	Storage:   regexp.MustCompile(`^(IO:|IPC:Buffer(IO|Io))`),
	Latch:     regexp.MustCompile(`^(LWLock|BufferPin|Lock):`),
	Sleep:     regexp.MustCompile(`^(Timeout:PgSleep|User sleep)$`),
}

// FamilyOf classifies state.Session.Wait.
func FamilyOf(wait string) Family {
	for f := Standby; wait != "" && int(f) < len(families); f++ {
		if families[f].MatchString(wait) {
			return f
		}
	}
	return NoFamily
}

var advisoryCall = regexp.MustCompile(`\b(pg_advisory(_xact)?_lock(_shared)?|get_lock) ?\(`)

// IsAdvisory reports whether a session waits for an advisory lock, as candidates in a leader election do.
func IsAdvisory(s state.Session) bool {
	f := FamilyOf(s.Wait)
	return f == Advisory || f == NoFamily && s.Wait != "" && advisoryCall.MatchString(s.Text)
}
