// Package record creates records of slow, failed and audited statements and of sessions. It sends them
// to subscribers, and writes them as JSON lines to a file or standard output.
//
// # Format
//
// Each line is one JSON object. Unknown fields are omitted.
//
//	time                  end time, RFC 3339 with nanoseconds
//	node, namespace, pod, instance, engine
//	kind                  slow, failed, read, write, ddl, privilege, statement,
//	                      login, refused, logout or gap
//	class                 statement class: read, write, ddl, privilege or statement
//	user, database        the login and the current database. Redis and MongoDB have no database
//	role, application     see Settings
//	client, proxy         address:port. proxy is the sender of a PROXY protocol header
//	digest, statement     digest ID and normalized text
//	statements            statement count of a text, a batch or a Redis pipeline. The
//	                      record describes its most significant audited statement
//	operation, code       code is the protocol's error code. It is "aborted" if the client
//	                      disconnected before the reply (the statement may have run), and
//	                      "unknown" if the result of a login is encrypted
//	durationSeconds, firstByteSeconds, blockedSeconds
//	rows, requestBytes, responseBytes
//	abandoned             true if the client disconnected before the reply
//	traceparent           slow or failed statements: the W3C trace context in a comment
//	cpuSeconds, runQueueSeconds, queuedSeconds, diskSeconds, clientSeconds, asleepSeconds,
//	unattributedSeconds   slow statements, even if they failed: the parts of durationSeconds
//	diskReadBytes         slow statements only
//	tags, rules           an object of business tags, and the names of the matching audit rules
//	since, reason         gaps: the start time, and sampled, unsupported or disabled
//	ongoing               true if the gap had not ended; a later record has the same since
//
// A statement produces at most one record. Its kind is "failed", else "slow", else the statement's
// class. To find all privilege changes, including failed and slow ones, filter by class. Records never
// contain literals or credentials, because this package does not receive them.
//
// The class is the most significant one in the text: "privilege", then "ddl", then "write". It is
// "statement" if no other class applies or the class is unknown. If digests are disabled, texts are not
// read, and the operation determines the class. In user and database names, which clients choose,
// invalid UTF-8 bytes are escaped, as in \xff.
//
// # User attribution
//
// The kernel reuses connection numbers, and can lose login and logout events. A record therefore names a
// user only if the statement and the login came from the same address and port. Unix socket connections
// have no address to check. Their users are forgotten when a session event is lost
// (Recorder.SessionsLost), because a missing name is better than an incorrect one.
//
// Recorder.Keep saves the users of open connections by socket cookie, for the next agent. After a
// restart, the user is unknown for Unix socket connections and for logins that occurred while no agent
// was running.
//
// # Losses
//
// Each instance has a separate rate limit for each category: reads and writes, unclassified statements,
// DDL, privilege changes, and sessions. Frequent records therefore cannot displace rare ones or those of
// another instance, and a client cannot hide a change by making the statement fail. Part of the sink's
// queue is also reserved for rare records.
//
// Records that exceed a limit or a subscriber's buffer are dropped. Stats counts them by reason, and a
// subscriber receives the count with its next record. Only Run blocks.
//
// Instances share the sink's queue, each subscriber's buffer, the session table and the replay buffer.
// One instance can fill at most half of the queue or of a subscriber's buffer. The session table and the
// replay buffer evict from the instance that uses the most.
//
// The replay buffer keeps the latest records while a subscriber is connected, and for a few minutes
// afterward. A subscriber that reconnects receives the records that it missed, or a count of the lost
// ones.
//
// After a partial write, the recorder adds a newline before the next record, so that only one line is
// damaged.
package record
