// Package active asks database servers how they are: with a login of their own,
// only where a policy or a file says so, and with as little as can be told by.
//
// It probes and reports. It decides nothing, and nothing in the agent acts upon
// what it finds: results go to people and to Prometheus (state.Active), and a
// test in package agent holds that. A server that lies here changes a metric.
//
// # What one instance gets
//
// One goroutine (worker.go), at most one connection, and on it at most one
// request in flight. A request that is not answered within two seconds counts as
// a timeout and stays the one in flight: nothing is sent behind it. After the
// third timeout in a row the connection is closed. A server's thread that waits for
// another does not see that, so this is done twice; the next connection is kept
// and its answer waited for, for four minutes at first and for an hour in the end,
// or until the server is another process. Heartbeats that hang are as far apart.
// So a server that hangs has few sessions of ours hanging with it and not one more
// every minute, and its recovery is seen at once. Failures wait
// longer each time, up to a minute; periods jitter by a tenth. When a fault on the
// instance ends, the next turn comes at once. The server is told to give up a little
// before two seconds itself (statement_timeout and its like).
//
// Before each login to PostgreSQL, Redis and MongoDB a connection is opened, answered by
// a first word without login, and closed (probe "connect"). Not so to MySQL and what
// speaks its protocol: it counts connections that do not log in, and blocks the host after
// max_connect_errors of them.
//
// # Accounts and secrets
//
// No account is to be locked for us, and servers count refusals in a row whatever
// lies between. A secret that was refused is tried once more, ten minutes later;
// then the probe stops and says so until the content of the secret is another
// one, which gets one attempt unless it is let in. TiDB and OceanBase count the refusals
// of all their servers together, so each of these is asked once and not twice. Where the
// server says that it has locked the account, which it does whatever the password, it is
// asked once an hour. Refusals are remembered when an
// instance is gone for a while and when the agent restarts: of the secret a keyed
// fingerprint (refusals.go). The password is read when a login begins and
// overwritten when it is over; what a driver derives from it meanwhile, and what
// the API client's buffers hold, is the garbage collector's.
// Errors and notes are made of our words and of error codes, never of what a
// server or driver wrote.
//
// A SocketUser has no secret: the server asks the kernel who connects to its unix socket, and
// a thread of its own becomes that user for it (peer.go). A refusal counts as that of a secret
// does, until the settings of the probe are others.
//
// # Logins that are lent
//
// A fault that needs a session (package load) gets the login of the instance's probe,
// and so does the agent itself when a person has asked for another size of the server's
// cache; and only while that was let in with the secret as it is: nobody else ever tries a
// password. One that is refused all the same counts as the probe's. The login goes
// through a pipe to the process that needs it, and nowhere else (lend.go).
//
// TiKV has no probe and no login. Its cache is read and sized at its status port, by plain HTTP
// (status.go).
//
// # Which server is spoken to
//
// The listening unix socket that the server's process holds (socket.go), opened
// below its own root directory so that no link in a container leads out of it,
// and accepted only when the other end is one of the instance's processes. Where
// there is none, or TLS is asked for, the port the server listens on, dialled
// in its network namespace, at an address where the listening socket is one that
// the server's process holds: others may listen on the same port. TCP is also used once
// PostgreSQL has rejected the socket without asking for a password (fallback.go).
//
// # Bytes from outside
//
// A server may send anything. A reply of more than one MiB ends the connection,
// a driver that panics is a failed probe, and the reply of Redis is read by a
// reader of our own (resp.go), because the common client allocates what the
// server says it will send.
//
// # Adding an engine
//
// The engine table in package state assigns a dialect to each engine. An engine that uses an existing
// dialect needs no change here. Add a new login to the function engines, or new queries for the
// PostgreSQL protocol to dialectOf.
package active
