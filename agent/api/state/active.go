package state

import "time"

// Roles that an active probe reports. An unknown role is "".
const (
	RolePrimary = "primary"
	RoleReplica = "replica"
)

// Values of Active.Copy. An unknown state is "".
const (
	// CopyCurrent is a primary, or a replica that follows its source within MaxCopyLag.
	CopyCurrent = "current"
	// CopyPassive is configured never to take over, or to stay behind.
	CopyPassive = "passive"
	// CopyNoData is a server to which no data is assigned, such as an arbiter.
	CopyNoData = "no-data"
	// CopyBehind lags by more than MaxCopyLag.
	CopyBehind = "behind"
	// CopyStopped does not replicate.
	CopyStopped = "stopped"
	// CopyEmpty has not reached its source since it started.
	CopyEmpty = "empty"
	// CopyRecovering is still receiving or loading the data.
	CopyRecovering = "recovering"
)

// MaxCopyLag is the highest lag with which a replica counts as able to take over.
const MaxCopyLag = 30 * time.Second

// Values of ProbeSpec.Write and ProbeSpec.TLS.
const (
	WriteOff        = "off"
	WriteReplicated = "replicated"
	TLSDisable      = "disable"
	TLSVerifyCA     = "verify-ca"
)

// Minimum periods of active probes.
const (
	MinReadPeriod  = time.Second
	MinWritePeriod = 10 * time.Second
)

// ProbeSpec configures an instance's active probe. The zero value disables the probe. It contains no
// credentials.
type ProbeSpec struct {
	// Secret is the name of a Secret in the instance's namespace. Its keys are username, password and,
	// for TLSVerifyCA, ca.crt.
	Secret string `json:"secret"`
	// SocketUser is an alternative to Secret. This account logs in over the server's unix socket,
	// without a password.
	SocketUser string `json:"socketUser,omitempty"`
	// Read is the interval between queries for the role and replication lag.
	Read time.Duration `json:"read"`
	// Write is WriteOff or WriteReplicated. With WriteReplicated, the probe writes a heartbeat row on
	// the primary every WritePeriod.
	Write       string        `json:"write"`
	WritePeriod time.Duration `json:"writePeriod,omitempty"`
	// Database is the database to log in to. Empty selects the engine's default.
	Database string `json:"database,omitempty"`
	// TLS is TLSDisable or TLSVerifyCA.
	TLS string `json:"tls"`
	// Plans is true if the account may also ask for execution plans.
	Plans bool `json:"plans,omitempty"`
	// Inspect is true if it may also read settings, accounts and schemas.
	Inspect bool `json:"inspect,omitempty"`
}

// Active contains the results of an instance's opt-in active probes. The agent reports them but does not
// act on them.
type Active struct {
	// Up is true if the server answered the latest probe, and nil before the first probe. If the agent
	// cannot log in, it is the result of the connect probe.
	Up *bool `json:"up,omitempty"`
	// Role is RolePrimary, RoleReplica or empty. ReadOnly is true if the server rejects writes. Both
	// come from the latest response and are cleared while the server is down.
	Role     string `json:"role,omitempty"`
	ReadOnly *bool  `json:"readOnly,omitempty"`
	// Lag and LagBytes are the replication lag that the engine reports, or nil if it is unknown.
	Lag      *time.Duration `json:"lag,omitempty"`
	LagBytes *int64         `json:"lagBytes,omitempty"`
	// Replicating is true if a replica is receiving and applying changes, or a group member is online.
	// If it is false, Lag is nil. It is nil if the engine does not report it. It is also nil on a
	// primary, unless the primary's group replicates from another group.
	Replicating *bool `json:"replicating,omitempty"`
	// MultiPrimary is true for a Galera node. One that is not serving has no Role, and Replicating is false.
	MultiPrimary bool `json:"multiPrimary,omitempty"`
	// Replication is nil while the server does not respond.
	Replication *Replication `json:"replication,omitempty"`
	// Copy says whether the server could take over, or why not.
	Copy string `json:"copy,omitempty"`
	// Votes is whether the server votes on a failover, or nil if the engine does not say. Voters is the number of
	// voters in the server's configuration, or 0.
	Votes  *bool `json:"votes,omitempty"`
	Voters int   `json:"voters,omitempty"`
	// Durability is nil if the engine or the account does not show it. It is read-only.
	Durability *Durability `json:"-"`
	// HeartbeatAge is the age of the newest heartbeat row that reached a replica,
	// by the replica's clock.
	HeartbeatAge *time.Duration `json:"heartbeatAge,omitempty"`
	// HeartbeatPeriod is the interval between heartbeats. An age up to this value does not indicate lag.
	// It is 0 if HeartbeatAge is nil.
	HeartbeatPeriod time.Duration `json:"heartbeatPeriod,omitempty"`
	// Probes has one entry for each kind of probe that has run. The write probe is listed only while the
	// server is eligible for heartbeats.
	Probes []ActiveProbe `json:"probes,omitempty"`
	// Digests identifies the probe's own statements, which are not workload.
	Digests []string `json:"-"`
	// AwaitedStandby describes the standbys for which commits wait now, or is empty. It can contain their addresses.
	AwaitedStandby string `json:"-"`
	// Stopped is the reason why the agent has stopped logging in, or "".
	Stopped string `json:"stopped,omitempty"`
	// Note explains which data is unavailable and how to fix that, or why the server is not replicating.
	Note string `json:"note,omitempty"`
	// Counters has the counters that the server reports and the account may read.
	Counters map[EngineCounter]uint64 `json:"counters,omitempty"`
	// Errors counts the errors that the server has reported, by code. It is nil unless they are being read, which
	// they are while the statement probe cannot read replies.
	Errors map[string]uint64 `json:"errors,omitempty"`
	// Cache is nil if the size of the server's own cache is unknown.
	Cache *ServerCache `json:"cache,omitempty"`
	// Supplies and Holders are those that the server reports and the account may read. There is at most one holder
	// of each thing, except for HeldApplier.
	Supplies []Supply `json:"-"`
	Holders  []Holder `json:"-"`
	// Tasks were in progress at the last reading of Supplies.
	Tasks []Task `json:"-"`
	// Synchronous is true if commits are configured to wait for another server, and nil if that is unknown.
	Synchronous *bool `json:"-"`
	// Commits counts the transactions that PostgreSQL has reported as committed. It is nil whenever Errors is.
	Commits *uint64 `json:"-"`
}

// Replication identifies the servers with which a server shares its data.
type Replication struct {
	// Upstream is the HOST:PORT from which a replica replicates. It is empty if unknown.
	Upstream string `json:"upstream,omitempty"`
	// Group identifies a MongoDB replica set, a MySQL replication group or a Galera cluster.
	Group string `json:"group,omitempty"`
}

// Keys of Active.Errors that are not codes of a server.
const (
	// CodeOther combines the errors whose code is unknown.
	CodeOther = "other"
	// CodeRollback counts PostgreSQL's aborted transactions, whether an error or the client ended them.
	CodeRollback = "rollback"
)

// ServerCache describes a server's own cache.
type ServerCache struct {
	// Bytes is the configured buffer pool or maxmemory.
	Bytes int64 `json:"bytes"`
	// UsedBytes is the size of Redis's data, and ForkBytes is what was copied during its last fork.
	UsedBytes int64 `json:"usedBytes,omitempty"`
	ForkBytes int64 `json:"forkBytes,omitempty"`
	// RejectsWrites is true if a full cache rejects writes instead of evicting.
	RejectsWrites bool `json:"rejectsWrites,omitempty"`
}

// Kinds of active probes.
const (
	// ProbeConnect checks that the server responds on a new connection, without logging in.
	ProbeConnect = "connect"
	// ProbeRead queries the role and replication lag.
	ProbeRead = "read"
	// ProbeWrite writes the heartbeat row.
	ProbeWrite = "write"
)

// ActiveProbe contains the results of one kind of probe.
type ActiveProbe struct {
	Kind string `json:"kind"`
	// Ended and Took are the end time and duration of the latest probe.
	Ended time.Time     `json:"ended"`
	Took  time.Duration `json:"took"`
	// Err is the error of the latest probe, or "". It may contain the server's error code, but never its
	// text.
	Err string `json:"error,omitempty"`
	// Failures counts failures by reason. Package activeprobe defines the reasons.
	Failures map[string]uint64 `json:"failures,omitempty"`
}
