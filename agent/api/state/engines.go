package state

import "slices"

// Engine is the name of a database engine. It is the OpenTelemetry db.system.name, if one is defined.
type Engine string

// Wire is a client protocol. It is named after the engine that introduced it.
type Wire string

// The wire protocols.
const (
	WirePostgreSQL Wire = "postgresql"
	WireMySQL      Wire = "mysql"
	WireRedis      Wire = "redis"
	WireMongoDB    Wire = "mongodb"
)

// Support describes how well an engine is tested.
type Support string

// The support levels.
const (
	// Certified engines run in Mooring's own tests.
	Certified Support = "certified"
	// Compatible engines are tested with simulated conversations in their published protocol. Of the
	// real servers, only FerretDB has been tested, and only with the statement probe.
	Compatible Support = "protocol-compatible, not certified"
	// Untried engines are not tested against a real server and use no supported wire protocol.
	Untried Support = "not certified"
)

// EngineFacts contains an engine's name, protocol and support level.
type EngineFacts struct {
	Engine  Engine
	Wire    Wire
	Support Support
}

// EngineTraits is one row of the engine table.
type EngineTraits struct {
	// Port is the default client port of the engine or, if that is unknown, of its protocol.
	Port uint16
	// Executables are the base names of /proc/PID/exe that identify the engine.
	Executables []string
	// SharedExecutables identify another engine, unless a policy or a pod specifies this one.
	SharedExecutables []string
	// Dialect is the engine whose login and status queries the active probe uses. It is empty if the
	// engine cannot be probed.
	Dialect Engine
	// Cache is the engine whose commands resize the cache. It is empty if the cache cannot be
	// resized online.
	Cache Engine
	// LockViews tells users where to look up lock waits. It may be empty.
	LockViews string

	// Heartbeat is true if the active probe can write a heartbeat row.
	Heartbeat bool
	// SocketLogin is true if the server is known to support peer authentication on its unix socket.
	SocketLogin bool
	// Workloads is true if the canary and faults may run statements on the server. Their effects must
	// have been tested on a real server.
	Workloads bool
	// QuotedStrings is true if a PostgreSQL-compatible engine has a mode in which double quotes
	// enclose a string literal.
	QuotedStrings bool
	// OpaqueTLS is true if the agent has no way to read the server's TLS.
	OpaqueTLS bool
	// MultiPrimary is true if all servers accept writes and share their accounts.
	MultiPrimary bool
	// Sharded is true if each server stores only a part of the data.
	Sharded bool
	// Coordinator is true if the servers store the layout of a database, which needs a majority of them.
	Coordinator bool
	// Stateless is true if the server stores its data in another system.
	Stateless bool
	// Supervised is true if the server can be the child of a process that runs the same executable.
	Supervised bool
	// Generic is true if the engine stands for any gateway with its protocol. A policy names the executable.
	Generic bool
	// OpaquePool is true if a gateway may send concurrent statements over one connection, so that its
	// connections do not show the size of a pool.
	OpaquePool bool

	// portFlags are the command-line options that set the only client port. otherPorts are the default ports
	// of the engine's other protocols.
	portFlags  []string
	otherPorts []uint16

	// Engine has a method for each of these fields.
	facts      EngineFacts
	logFolders []string
	dataLock   string
	pooled     bool
	gateway    bool
}

// Engines returns the supported engines in table order.
func Engines() []EngineFacts {
	all := make([]EngineFacts, len(engineTable))
	for i, row := range engineTable {
		all[i] = row.facts
	}
	return all
}

// Traits returns a copy of the engine's row, or the zero value if the engine is unknown.
func (e Engine) Traits() EngineTraits {
	t := e.row()
	t.Executables = slices.Clone(t.Executables)
	t.SharedExecutables = slices.Clone(t.SharedExecutables)
	return t
}

func (e Engine) row() EngineTraits {
	for i := range engineTable {
		if engineTable[i].facts.Engine == e {
			return engineTable[i]
		}
	}
	return EngineTraits{}
}

// LogFolders returns the possible locations of the engine's write-ahead log. Relative paths start at
// the data directory.
func (e Engine) LogFolders() []string { return slices.Clone(e.row().logFolders) }

// DataLock returns the name of a file that the server keeps open in its data directory. It returns ""
// if the data directory is the server's working directory.
func (e Engine) DataLock() string { return e.row().dataLock }

// Pooled reports whether the engine runs a statement on several threads or under its own scheduler,
// so that the counters of one thread cannot explain the statement's time.
func (e Engine) Pooled() bool { return e.row().pooled }

// Gateway reports whether the engine is a pooler or router. Its statements are also counted at the data nodes to
// which it forwards them, so totals must omit it. It has no role and no vote.
func (e Engine) Gateway() bool { return e.row().gateway }

// Facts returns the engine's protocol and support level. It returns false if the engine is unknown.
func (e Engine) Facts() (EngineFacts, bool) {
	f := e.row().facts
	return f, f.Engine != ""
}

// Wire returns the engine's protocol. It returns "" if the engine or its protocol is not supported.
func (e Engine) Wire() Wire { return e.row().facts.Wire }

// IsGalera reports whether a server is a Galera node, from its global variables wsrep_provider and wsrep_on. Percona
// XtraDB Cluster has the latter only for sessions.
func IsGalera(provider, on string) bool {
	return provider != "" && provider != "none" && on != "OFF"
}
