// Package activeprobe probes the health, role and replication lag of database servers. It logs in with a
// dedicated account and runs a few cheap queries. A policy or a logins file must enable the probe.
//
// The results (state.Active) are reported, and are evidence for the diagnosis and for the instance's own size.
// A server that returns false data can therefore change its size within the policy's bounds. The agent's
// placement, faults and caps ignore the results, which a test in package daemon verifies. The controller uses
// the reported role, health, copy and vote to choose targets and to decide whether a disruption is safe.
//
// # Connections and timeouts
//
// Each instance has one goroutine (worker.go), at most one connection, and at most one request in
// flight. A request times out after two seconds, but it stays in flight and blocks further requests. The
// server has a slightly shorter timeout, such as statement_timeout.
//
// The worker closes the connection after three consecutive timeouts. A blocked server thread does not
// notice that, so the worker does it only twice. It then keeps the next connection open until the server
// responds or restarts, for four minutes at first and up to an hour later. Hanging heartbeats use the
// same intervals. As a result, sessions do not accumulate on a hung server, and the probe detects
// recovery immediately.
//
// The exception is a TiDB view that waits for other servers. It keeps its connection, and the probe continues on a
// second one (stalled.go).
//
// Failures back off exponentially, up to one minute. All periods have 10% jitter. When a fault on the
// instance ends, the next probe runs immediately.
//
// Before each login to PostgreSQL, Redis or MongoDB, the "connect" probe checks that the server responds
// on an unauthenticated connection. MySQL-compatible servers do not get this probe, because they block a
// host after max_connect_errors connections without a login.
//
// Between probes, the same connection reads a few counters and, on request, the lock waits (inspect.go)
// and the statistics of statements (statistics.go). It also supplies the errors and prepared statements that
// the statement probe could not read (unread.go). Statement texts are normalized before they are stored.
//
// # Accounts and secrets
//
// The probe must not cause an account lockout. Servers count consecutive failed logins, however far
// apart they are. The probe therefore retries a rejected secret only once, after ten minutes. Then it
// stops and reports that. Each change of the secret allows one more attempt. TiDB and OceanBase count
// failures across all servers, so they get no retry. A locked account rejects every password, so the
// probe retries it once an hour.
//
// The record of failed logins survives the temporary absence of an instance and an agent restart. It
// contains only a keyed fingerprint of the secret (failed_logins.go). The probe reads the password for each
// login and overwrites it afterwards. Copies in the driver and the API client are left to the garbage
// collector. Errors and notes contain fixed messages and error codes, never text from a server or
// driver.
//
// A SocketUser has no secret. The server uses peer authentication on its unix socket, so a dedicated
// thread connects with that user's UID (peer.go). A rejection is handled like a rejected secret, until
// the probe's settings change.
//
// # Shared credentials
//
// Faults that need a session (package exhaust) and cache resizes use the probe's credentials. They get them
// only after the probe has logged in with the current secret, so only the probe ever tries an unverified
// password. If their login is still rejected, that counts as a failed login of the probe. A helper
// process receives the credentials only through a pipe (shared_login.go).
//
// TiKV and PD have no probe and no login. The agent asks their status ports over plain HTTP (status_port.go).
//
// # Finding the server
//
// The probe prefers a listening unix socket of the server process (socket.go). It resolves the path
// inside the server's root directory, so that a symlink cannot escape the container. It also verifies
// that the peer is a process of the instance.
//
// If there is no socket or TLS is required, the probe connects over TCP in the server's network
// namespace. It uses only addresses on which the server itself listens, because other processes may use
// the same port. It also switches to TCP if PostgreSQL rejects the socket without asking for a password
// (fallback.go).
//
// # Untrusted replies
//
// A reply larger than 1 MiB closes the connection, and a driver panic only fails the probe. Redis
// replies have a custom parser (resp.go), because the common client library allocates whatever size the
// server announces.
//
// # Adding an engine
//
// The engine table in package state assigns a dialect to each engine. An engine that uses an existing
// dialect needs no change here. Add a new login to the function engines, or new queries for the
// PostgreSQL protocol to dialectOf.
package activeprobe
