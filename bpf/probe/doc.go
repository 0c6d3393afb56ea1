// Package probe times the statements of database servers in the kernel.
//
// # Timing
//
// A statement lasts from its arrival in the socket (headers/arrival.h) to the return of the last send
// before the server receives again. This includes all of a large result and excludes the network. It needs no
// knowledge of the reply, so it also works on encrypted connections, and it synchronizes with an existing
// connection after one round trip. The kernel keeps the histograms, so a full event buffer loses no counts.
// Statements.Lost counts everything that was not recorded in full.
//
// One state machine (headers/flow.h) is built three times:
//
//   - query_core.bpf.c (ModeFentry on Linux 5.10 to 6.2 with BTF) hooks the socket functions.
//   - query_socket.bpf.c uses the socket tracepoints of Linux 6.3 and later. ModeFentry adds hooks on the functions in
//     which a socket blocks or closes. It does not see 32-bit servers.
//   - query_legacy.bpf.c (ModeTracepoint on older kernels, called system call mode below) uses the raw tracepoint
//     for system call exit and needs no BTF. It stays within the limits of Linux 4.19: a chain of tail calls replaces
//     loops and functions.
//
// Each histogram has exact classic and native (schema 3) buckets. The kernel scales nanoseconds to units of
// 2^-30 s and compares them with the seven thresholds in an octave.
//
// The kernel identifies a text by a hash of its first 16 KiB that skips literals, comments and MongoDB values. For
// SQL it runs the automaton of shape.go. The agent hashes each reported text again and drops one that changed while
// it was read. If too many texts are incomplete at a time, a statement is identified by its first receive.
//
// SetTags extends the automaton, so that the hash also covers the business tags in comments (tags.go).
//
// System call mode computes the same hash over the first 4 KiB of one receive, or about 300 names of a MongoDB
// command (headers/text_steps.h). That takes up to 22 of the 32 tail calls that a system call may make. A long or
// named text in a PostgreSQL pipeline is therefore hashed with its literals. The digest is the same, but each variant
// is a new text.
//
// The time split compares the counters of the server's thread at each receive and send (headers/time_split.h).
// query_waits.bpf.c measures the sleep inside io_schedule and fsync, or in ModeTracepoint inside the system calls
// that read, write or sync a file. Sleep in a statement that read from disk in another way is unattributed.
// A PostgreSQL I/O worker passes its disk sleep to the backend that it wakes, and headers/commit_wait.h recognizes
// sleep for another thread's flush. Running samples the threads of unfinished statements in /proc.
//
// Events in system call mode have no client address. The agent finds it through /proc and sock_diag, and reports it
// as Peer only if the descriptor is proven not to have been reused (peers.go). The client is unknown:
//
//   - if the connection closes before the agent has listed its socket, or the budget of peer_budget.go is spent;
//   - except in a PostgreSQL backend, for the first events on a Unix socket, and for those of a connection without
//     a readable SQL login if another request has followed them.
//
// The PROXY protocol is not read in that mode, so the client is then the proxy.
// Records have no trace context in that mode. The hash skips comments, so the agent gets only the first of those texts.
//
// # States
//
// Each connection has one state (headers/states.h), which decides whether a parser gets its bytes:
//
//   - New: the parser examines a request, and the start of the reply confirms the protocol or TLS.
//   - Plaintext: only the reply to a request without a text and an operation is checked again.
//   - Encrypted and read: the parser gets verified plaintext. See "TLS" below.
//   - Encrypted and unread: exchanges are timed as "tls", whatever the library and the records (headers/tls/unread.h).
//   - Not understood: the last reply was neither. Each exchange is the loss "unparsed", until a request or a reply has
//     the protocol's framing.
//   - Stream, and ignored: only the bytes of a stream are counted.
//
// A stream starts with its command, or in the middle with an acknowledgement that the stream's data follows. With only
// one of the two signs, the bytes count as a stream's, but the parser keeps running, so that no client can leave an
// audit by imitation. TestEveryRequestIsAccountedFor cuts, joins and spoils each scripted conversation.
//
// # Counting requests
//
// The first keyword determines the operation; docs/reference/statements.md has the table. The probe skips
// whitespace, "(", ";", a byte order mark and up to eight comments of 500 bytes (one of 128 in system call mode).
// MySQL's executable comments count as text. Redis GEOSEARCHSTORE and GEORADIUS with STORE count as reads. A PL/SQL
// block is a call, except in system call mode, where only the agent's classification brings it into an audit of writes.
//
// A request counts once under an operation. Each Sync and each Query of PostgreSQL ends a request, except in system
// call mode. A PostgreSQL batch has the operation of its last statement, and a Redis pipeline that of its first
// command. Idle time between parts of a batch is excluded. Each Execute and each Redis command also counts as a
// statement under its digest (headers/batch.h), including those that PostgreSQL skips after an error. Several
// statements in one text count as one here, and the agent splits them. Requests without a reply, replication, MONITOR,
// subscriptions and Redis commands after CLIENT REPLY OFF or SKIP are not counted.
//
// Each MySQL command with a reply is a request, however the server cuts its receives and sends
// (headers/mysql/pipeline.h). The requests that wait in the pipelines of a node share some thousand entries, and an
// evicted one counts as "other" and as the loss "unresolved".
//
// If the server answers bytes that started no request, or the parser loses the message boundaries, that counts as the
// loss "unparsed" and as an audit gap (TestNoRequestVanishes).
//
// A statement is abandoned if its reply cannot be sent, is sent to a socket that the client has closed, or is never
// sent before the server closes such a socket. A client that only shuts down its sending side looks the same. Inside
// unread TLS, only SQL statements of a second or more can be recognized as abandoned.
//
// # Audit
//
// For each text, the agent tells the kernel what all of its statements do (sqltext.Does), including those after
// ";", in WITH, in blocks and in comments. The agent sees the first 16 KiB (4 KiB in system call mode). With digests
// off, the first keyword decides, and an audit of writes includes WITH, EXPLAIN, DESCRIBE and ANALYZE. It then
// misses a second statement, SET STATEMENT, BEGIN NOT ATOMIC and SELECT INTO. In a text that it hashes with its
// literals, system call mode may miss a second statement after the first 64 bytes.
//
// An audited batch or pipeline counts under its most significant statement (ddl and admin, then writes), and the
// record has that statement's text, except for Redis in system call mode. A Redis pipeline after a login is
// recorded as "statement". Inline commands in a pipeline are not seen.
//
// Some requests cannot be classified: unread TLS, executions of statements prepared before the probe started,
// unacknowledged MongoDB writes, and Redis commands without replies. They count as the loss "audit". The first two
// have records in an audit of everything. Compressed MongoDB messages are not counted as losses, because replica
// set members exchange many of them. A statement whose client disconnects is recorded as Aborted.
//
// Each server may report 2,000 texts per second, another 2,000 that may write, and another 2,000 for ddl and admin.
// A text counts once more for each 2 KiB. Except in system call mode, each class also has reserved space in the ring
// buffer, and each server is held to its share once the ring is a quarter full. Records and logins have the rates
// of eventRates. Only a new text, an uncounted record or 64 KiB of events wake the agent before eventWait has passed.
// In system call mode, every event wakes it, and logins have no limit.
//
// # Errors
//
// A statement has failed if its reply starts with an error (for PostgreSQL, after up to three messages), or if
// a send ends with an error that starts within its last 1,024 bytes (8 KiB for PostgreSQL, 256 bytes in system call
// mode). The probe misses:
//
//   - a longer error that follows other messages, and the code of one that follows rows and takes several sends;
//   - an error followed by other replies in the same send, except in a Redis or MySQL pipeline;
//   - an error in the result of an EXEC that is not pipelined, or after a Redis login in the same pipeline;
//   - an error that ends a send of a multiple of 1,024 bytes, except PostgreSQL's after rows;
//   - any error inside unread TLS.
//
// The Redis Cluster redirects MOVED and ASK count under their codes, but are not failures. Each error in a pipeline
// counts under its code (headers/redis/errors.h). If some may have been missed, that counts as the loss "replies".
//
// A client rejected before it sends anything counts as a failed login without a user. This covers MySQL errors
// 1040, 1042, 1129, 1130 and 1135, and Redis's client limit and protected mode. MongoDB, and Redis on a TLS port,
// close the connection silently, which is the outcome "dropped".
//
// # Outcomes
//
// FollowConnections adds query_outcome.bpf.c, which follows the kernel's TCP sockets by their changes of state. The
// statement programs only note a connection's stage, TLS alerts and last error (headers/progress.h). When the server
// closes the socket, headers/outcome.h judges those together with who closed first, and headers/balance.h compares the
// socket's byte counts with the counted requests. One object serves all modes: instead of BTF, layout.go finds the
// members of a socket by their values in two loopback connections. docs/connections.md has the rules and limits.
//
// # TLS
//
// With Watched.TLSText, the hooks read the plaintext from the server's memory (headers/tls):
//
//   - OpenSSL decrypts a request in its receive buffer. The record is parsed at the server's next call on the socket,
//     if its tag is unchanged and the bytes before the tag have changed. For a statement that hangs, the agent copies
//     the record from /proc/PID/mem and has the kernel parse the copy.
//   - A reply's plaintext is found through OpenSSL's description of the record that it is sending. The reply ends with
//     the first attempt to send its last record.
//   - A connection is read from the first record that starts a request, as confirmed by the protocol's framing. After a
//     reply, a valid header is enough. After any failed check, it counts as "tls" until the next such record.
//   - If the server closes the socket without a reply, as after KILL, the record is parsed then. So it is when
//     a fatal signal reaches the thread that has received it (headers/tls/killed.h).
//   - A program cannot read a page that NUMA balancing has unmapped since the receive. The request is then unread,
//     unless the agent has copied it. It is parsed when the next request arrives (headers/tls/late.h), so that
//     PostgreSQL's statement names stay right and the session's settings stay known. That fails for a request that
//     extends to a second absent page, or takes several records. A name that it reuses then keeps its old text. A
//     MySQL statement that an unread request prepares counts as "other".
//
// This needs OpenSSL 1.1.1 or later, an AEAD cipher, and a server that keeps its buffers and does not read ahead.
// TLCP has the same records, but Tongsuo reads ahead if it accepts both protocols. Other connections get uprobes
// (uprobeNeed), as do those with kernel TLS, whose socket delivers plaintext. BenchmarkTLS compares the two. With
// OpenSSL 3.2 and later, a connection is unread after a key update that its client has padded, except as Java does.
//
// System call mode reads in place with a second hook (headers/tls/steps.h). It has no uprobes, and parses neither the
// agent's copy nor a late record. It skips 64 bytes of padding, and its search for the description ends with its tail calls.
//
// Uprobes on SSL_read, SSL_write and their _ex forms feed plaintext to the same state machine
// in place of the socket's bytes. Reading only requests would cost half as much, but would lose errors, rows,
// transactions and MySQL's statement IDs. The socket that a thread reads during SSL_read identifies the
// connection, until SSL_free. Requests in progress while the probes attach or detach count as "tls".
//
// It takes at least four traps per statement. The kernel's run time statistics exclude traps, so the probe measures
// the cost of one and counts them (TLSCost). Probes for MySQL, Redis and PgBouncer attach to one process. PostgreSQL
// forks for each connection, so its probes attach to the file, trap in every process that maps it, and pause for all
// of them. Probes for each backend would miss its login, and each would block fork on the machine while it attaches.
// For the same reason, a libssl on NFS or FUSE is rejected: the kernel reads the probed code during that time.
// docs/reference/statements.md lists the other unsupported cases.
//
// # TLS of TiDB and MongoDB
//
// These servers receive ahead into one buffer and decrypt in another, so a record can be gone before their next call
// on the socket. But they hold each request, whole, until they have replied. A request is therefore timed as "tls",
// and parsed at the first record of its reply (headers/held). That does not depend on how records are cut.
//
// The stack of the sending thread is searched once per connection for the structures that hold request and reply.
// Stored rows lie nearby, so the search accepts only structures that point to each other, and never a likely text:
//
//   - For TiDB, the buffer of the tls.Conn must end with the last bytes that the socket has delivered. Each command
//     must end like the plaintext that was read last, and its reply must have the next sequence number.
//   - For MongoDB, the reply must have the ID of the request, and both buffers must be in use.
//   - For both, the request must fit the records that were received, and the reply the record that is being sent.
//
// After a failed check, the request stays "tls". For one that hangs, the agent follows the same pointers in
// /proc/PID/mem, and has the kernel parse a copy of up to 1 MiB. That needs an earlier reply on the connection, and is
// not done in system call mode (headers/held/steps.h). These are not seen:
//
//   - A command without a reply, except COM_STMT_CLOSE. MongoDB's count as audit gaps, by the bytes that no request
//     explains. So can the start of a pipelined request, if a receive ends with one of its records.
//   - A MongoDB request that gets no reply before the agent has copied it.
//   - TiDB connections with compression or a CBC cipher, and a login that takes several records. The rows of a cursor
//     are too few if one exceeds 16 KiB.
//
// # What is not seen
//
// In addition to the limits in docs/measurements.md, for all engines:
//
//   - Processes in cgroups below the watched one. In process mode, a process whose first thread exits early.
//   - Servers with more than 64 ports, and error codes beyond a server's first 64 (40 in metrics).
//   - A reply truncated by a server exit counts as complete, unless the protocol marks the end or the client was slow.
//   - The duration and template of a transaction whose connection closes.
//   - Literals and comments, including a traceparent, after a quote whose meaning depends on the session's settings.
//     Each variant of such a statement is a new text.
//   - The outcome of a two-phase transaction that another connection ends, and of any in system call mode. It counts
//     as "unknown". The phases are paired by connection, not by transaction ID.
//   - Statements prepared on a connection that was idle between two agent restarts count as "other".
//   - Inside unread TLS, login results are unknown (Unclear). Unsolicited data from the server extends the previous
//     exchange, as does the time after an unacknowledged MongoDB write.
//   - With a thread pool, or a blocking receive in tracepoint mode, a connection's last statement is counted late,
//     with the correct duration.
//   - In system call mode, kernel TLS on an existing connection, unless the server receives with recvmsg, as OpenSSL
//     does. It is read as plaintext.
//   - In tracepoint mode without kprobes, time in a blocking send is not reported as blocked.
//   - In system call mode: sockets passed to a child, 32-bit servers, and the last reply before a server closes
//     the connection. Except for Redis, a close is noticed some seconds late, so reads of a file that reuses the
//     descriptor can count as "aborted".
//
// PostgreSQL:
//
//   - The text of the first request on an existing connection, and in system call mode the first request after a
//     failed COPY, unless one 8 KiB receive contains the whole request. The bytes could be data.
//   - The rows of all but the last statement of a batch that returns rows.
//   - A request that arrives before the reply to a COPY. Except in system call mode, it counts as a loss.
//   - The query of a cursor that FETCH or MOVE names without FROM or IN. The fetch has a digest of its own.
//   - A prepared statement name that is reused between two agents counts as the earlier statement.
//   - The name of a statement or portal that a receive cuts in two. The statement is unresolved. Except in system
//     call mode, one cut in a Bind of the unnamed portal is tolerated.
//
// MySQL and OceanBase:
//
//   - Further commands in a receive with compressed or OceanBase frames or with the end of a local file, and in system
//     call mode. They count as the loss "unparsed", at least once. Commands that share a frame are one request.
//   - The operation of TiDB's own statements in system call mode, and of a BATCH that a receive cuts before its
//     statement. The audit still has their class.
//   - Whether a COMMIT that fails with error 1105, 1180 or 2013 took effect. Other failed commits count as rollbacks.
//   - A pipeline that has the same backlog at 32 receives in a row. The backlog counts as "unparsed", and results can go
//     to the wrong command until it drains.
//   - The outcome of a transaction that DDL, SET autocommit=1 or a connection reset ends.
//   - The text of a query with more than three attributes.
//   - Compression on a connection whose login was not read, if a receive cuts the header of a frame.
//   - In system call mode, the new database after USE or COM_INIT_DB. SessionMoved reports once that it has changed,
//     but not for a USE that follows another statement in the same text.
//   - A transaction that starts and ends in one text, unless the text ends with its COMMIT or ROLLBACK and arrives
//     in one receive.
//   - In system call mode, COM_STMT_PREXECUTE counts as "other", without its rows. For OBProxy, an error after rows and
//     the OK that follows it must fit in the last 1,024 bytes.
//
// MongoDB:
//
//   - Users who do not log in with SCRAM, or whose names exceed 63 bytes.
//   - Change stream fetches, unless the batch needs several sends, or reads are audited and it is not empty.
//
// Redis:
//
//   - Blocking commands (BLPOP and similar, XREAD, XREADGROUP, WAIT), and a command after more than 64 bytes of
//     blank lines.
//   - The name of a command that a receive or a TLS record cuts in two. It counts as an unsampled call, and as a loss of the audit.
//   - An inline command after arrays of 1 KiB or more is taken for the rest of a pipeline. The audit misses it
//     without counting a loss.
//   - The user is unknown after an inline login, a name over 63 bytes, or a login inside MULTI or later in a pipeline.
//   - The previous user is assumed if a login's name is split across receives, or if a pipelined login is inline
//     and not first, follows a first command that is inline, split or over 512 bytes, or follows 16 KiB of
//     commands (about 30 commands in system call mode).
//   - The end of a multi-value reply that is several kilobytes long or ends with a value like "$100". It is counted
//     when the client next sends or closes, with the duration up to the last send. On a connection that has ever
//     subscribed, a reply ends with its first send.
//
// # Cost
//
// fentry and the socket tracepoints run only for socket calls, and dismiss most unwatched sockets by local port.
// System call mode costs every system call on the node some tens of nanoseconds, and more if it also reads TLS or
// times fsync (about 80 ns). In tracepoint mode, a kprobe also runs for every send that waits.
//
// Cache misses dominate the cost of a statement. A program should look up its connection once per call, read user
// memory once, and skip additions of zero. It should mark each rare case with unlikely, so that the loader moves that
// code away (rare_code.go). BenchmarkStatement, BenchmarkSystemCall, BenchmarkSystemCallCost and
// BenchmarkInstructions measure the programs, and "make bench-hooks" profiles them in real servers.
//
// # Maps
//
// Capacity determines the sizes of the maps. Each server has its own histograms, and a reserve in the maps of
// connections, processes, prepared statements, incomplete texts and templates (shares.go). The LRU maps have no
// reserves. Malformed, oversized or flooding input affects only its own connection until its server's share is used,
// and no event has any byte of a password. See TestHostileClients, TestDataIsNoStatement, TestFullMaps and
// TestNeighborsCannotBlindAServer.
//
// A prepared statement is deleted by Close, COM_STMT_CLOSE or a plain DEALLOCATE, and otherwise by a sweep after its
// connection closes. In system call mode, a connection without room counts as one loss if its server uses read.
//
// With BPF_F_NO_PREALLOC, an update fails with ENOMEM when page cache fills the memory limit of the agent or of a
// parent cgroup. The agent can then reclaim memory and retry, but a program would lose statements. Only digests,
// whose entries the agent creates, is therefore allocated on demand (Linux 6.1). LRU maps cannot be.
//
// # The C code
//
// The *.bpf.c files contain the hooks. The directory headers contains the rest, from the bottom up:
//
//   - protocol.h: the table of protocols, their traits and their entry points. No other shared file names a protocol's
//     number or uses its state.
//   - connection.h, maps.h, servers.h, statements.h: the state. A connection has common members, and a union with
//     one struct for each protocol.
//   - text.h, digest.h, batch.h, queue.h, event.h, parser.h: what parsers call to capture texts and report logins.
//   - postgres, mysql, redis, mongo: the parsers. Each has its state in state.h, its entry points in entry.h, and
//     its programs for system call mode in steps.h.
//   - flow.h, finish.h, session.h: the state machine. states.h, io.h, polls.h, socket.h and transport.h drive it, or in system
//     call mode tail_calls.h, with call.h and text_steps.h.
//   - tls, held: the two ways to find the plaintext of TLS in a server's memory.
//   - transaction.h, template.h: transactions and their statements.
//
// Two limits shape the code. A chain of global functions shares 512 bytes of stack (TestCallChainsFitTheStack), and
// system call mode must pass the verifier of Linux 4.19 (TestProgramsSuitLinux419). After a change, run
// TestVerifierHeadroom on each supported kernel.
//
// To add a protocol, write a directory like headers/mongo, and list it in protocol.h, connection.h and parsers.h.
// In Go, add it to Protocol, claims.check, stepPrograms, dispatchText and names. To add an operation, extend enum
// query_operation and operationNames.
package probe
