package state

// Durability says which other servers a primary's commits need, and which of them have its data. A replica reports
// only Acknowledges and Position.
type Durability struct {
	// Needed is how many other servers must acknowledge a commit, and Rule names the setting that requires it.
	Needed int
	Rule   string
	// Listed is true if Standbys has all replicas that are connected to the primary. Otherwise each replica reports
	// Acknowledges and Position itself.
	Listed   bool
	Standbys []Standby
	// Acknowledges is true for a semisynchronous replica.
	Acknowledges bool
	// Position is what a replica has received. For a primary, it is what a replica must have to be within MaxCopyLag.
	Position LogPosition
}

// LogPosition is a position in a primary's log. Only positions with the same Log, which is not empty, are comparable.
type LogPosition struct {
	Log    string
	Offset uint64
}

// Standby is a replica as its primary sees it.
type Standby struct {
	// Name, Host and Port identify it, as far as they are known. They are untrusted.
	Name, Host string
	Port       int
	// Acknowledges is true if it counts toward Durability.Needed.
	Acknowledges bool
	// Confirmed is true if it has all but the last seconds of the primary's log. Behind is true if it has lacked a part
	// of that log for more than MaxCopyLag.
	Confirmed, Behind bool
}

// Configured is what a server's files say about its replication. It needs no login.
type Configured struct {
	// Role is RolePrimary or RoleReplica.
	Role string
	// Needed is Durability.Needed of a primary, or nil if it is unknown.
	Needed *int
}
