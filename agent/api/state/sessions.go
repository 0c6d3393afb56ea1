package state

import "time"

// States of a session.
const (
	SessionRunning           = "running"
	SessionIdleInTransaction = "idle in transaction"
	// SessionIdle occurs only for a blocker, such as the holder of an advisory lock.
	SessionIdle = "idle"
	// SessionUnknown means that the agent cannot tell whether the session has a statement or transaction open.
	SessionUnknown = "unknown"
)

// Session is a client's connection to an instance. Empty fields are unknown, and the names are untrusted text.
type Session struct {
	// ID is the server's number for the session: a backend's PID, a connection ID or an operation ID.
	ID                          uint64
	State                       string
	User, Database, Application string
	// Client is host:port, or ClientLocal.
	Client string
	// Age is the time in the current state.
	Age, TransactionAge time.Duration
	// Digest and Text describe the current statement, or else the last one. Text has no literals.
	Digest, Text string
	// Wait is the server's wait event, or else the wait class.
	Wait string
}

// ClientLocal is the client of a session on a Unix socket.
const ClientLocal = "local"

// ChainLink is a session in a tree of lock waits.
type ChainLink struct {
	Session
	// Depth is 0 for a root. Any other session waits for the nearest earlier one with a lower depth.
	Depth int
	// EndCommand would end a root's session. It is empty for a guess.
	EndCommand string
	// Waiting counts the sessions that wait for a root, including those that a shortened chain omits.
	Waiting int
}

// Blocking describes who blocks whom at one time.
type Blocking struct {
	Time time.Time
	// Guess is true unless the server has named the blockers.
	Guess bool
	// Chain lists the trees depth first, starting with the largest. It may be truncated.
	Chain []ChainLink
	// Waiting counts all blocked sessions, and Longest is the age of the oldest statement among them.
	Waiting int
	Longest time.Duration
}

// LoadDimensions returns the properties of a session by which load is broken down.
func LoadDimensions() [4]string { return [4]string{"user", "database", "application", "client"} }

// LoadByWait is the dimension of Session.Wait, which is sampled while statements are old or sleep more than usual.
const LoadByWait = "wait"

// Names that combine the load of several sessions.
const (
	LoadOther   = "other"
	LoadUnknown = "unknown"
)

// NamedLoad is the sampled statement time of the sessions that share a name in one of LoadDimensions.
type NamedLoad struct {
	Dimension, Name string
	Time            time.Duration
}

// Kinds of unexpected access.
const (
	AccessLogin     = "login"
	AccessDrop      = "drop"
	AccessPrivilege = "privilege"
	// AccessRule is a statement that matches an AuditRule.
	AccessRule = "rule"
	// AccessUnchecked is a login whose user or address the agent could not see.
	AccessUnchecked = "unchecked"
)

// AccessEvent counts unexpected accesses of one kind. Session is zero if the event combines different sessions.
type AccessEvent struct {
	Kind        string
	Session     Session
	First, Last time.Time
	Count       uint64
	// Rule is the name of the audit rule of an AccessRule.
	Rule string `json:",omitempty"`
}

// Sessions describes who uses an instance. Only counts may be served without authentication.
type Sessions struct {
	// List has the sessions that are not known to be idle, oldest first. Omitted counts those that did not fit.
	List    []Session
	Omitted int
	// Silent sessions have sent nothing since monitoring started, and Unreadable ones are encrypted or compressed.
	// The state of both is unknown.
	Silent, Unreadable int
	// Blocking is nil if no blocker is known. Notes explain why blockers may be missing.
	Blocking *Blocking
	Notes    []string
	// Load covers the last LoadPeriod. Totals are cumulative, and have only the dimensions that the policy exports.
	Load, Totals []NamedLoad
	LoadPeriod   time.Duration
	// Sampled is the load since the previous snapshot. It also has the dimension LoadByWait.
	Sampled []NamedLoad
	// Logins has the attempts since the previous snapshot, and sometimes the holders of the connections.
	Logins []Sender
	// Ended has the connections that have ended since the previous snapshot, and RecentlyEnded those of about a minute.
	Ended         []ClientOutcome
	RecentlyEnded RecentOutcomes
	// NoText is true if the instance's statement texts are hidden.
	NoText bool
	// PolicyUnknown is true if they are hidden only until the pod's policy is known, so that stored ones must stay.
	PolicyUnknown bool
	// Access has the events since the previous snapshot. AccessTotals is by kind, and nil unless access is checked.
	Access       []AccessEvent
	AccessTotals map[string]uint64
	// Rules has the totals of each audit rule.
	Rules []RuleMatches
}

// DefaultLongTransaction is the default of SessionsPolicy.LongTransaction.
const DefaultLongTransaction = 30 * time.Second

// SessionsPolicy configures session monitoring. Its lists have one entry per line, so that it can be compared with ==.
type SessionsPolicy struct {
	// Set is true if a policy specifies these settings. Otherwise the agent's defaults apply.
	Set bool `json:"set"`
	// LongTransaction is the age at which an open transaction gets a record. 0 disables these records.
	LongTransaction time.Duration `json:"longTransaction,omitempty"`
	// LoadMetrics lists the LoadDimensions to export.
	LoadMetrics string `json:"loadMetrics,omitempty"`
	// CheckAccess enables the reports of unexpected access. An empty list allows any user or network.
	CheckAccess      bool   `json:"checkAccess,omitempty"`
	ExpectedUsers    string `json:"expectedUsers,omitempty"`
	ExpectedNetworks string `json:"expectedNetworks,omitempty"`
	// These are true if a policy leaves the field to the agent's defaults.
	LongTransactionOmitted bool `json:"longTransactionOmitted,omitempty"`
	LoadMetricsOmitted     bool `json:"loadMetricsOmitted,omitempty"`
}

// EngineCounter names a cumulative counter that a server reports.
type EngineCounter string

// The engine counters.
const (
	CacheHits   EngineCounter = "cache_hits"
	CacheMisses EngineCounter = "cache_misses"
	LogBytes    EngineCounter = "log_bytes"
	Checkpoints EngineCounter = "checkpoints"
	Deadlocks   EngineCounter = "deadlocks"
)

// maxAccessEvents is the number of sessions that AddAccess keeps apart for each kind.
const maxAccessEvents = 4

// AddAccess adds e to a list of bounded length, which it modifies.
func AddAccess(events []AccessEvent, e AccessEvent) []AccessEvent {
	named := 0
	for i := range events {
		switch x := &events[i]; {
		case x.Kind != e.Kind || x.Rule != e.Rule:
		case x.Session == e.Session:
			x.Last = e.Last
			x.Count = x.Count + e.Count
			return events
		default:
			named++
		}
	}

	if named >= maxAccessEvents && e.Session != (Session{}) {
		e.Session = Session{}
		return AddAccess(events, e)
	}
	return append(events, e)
}
