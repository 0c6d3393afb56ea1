// Package fleet manages the controller's connections to the agents. It keeps one connection and the
// latest status for each agent, and sends requests to them.
//
// It does not read Kubernetes resources. The caller supplies the agents' addresses with Set and decides
// which requests are safe.
//
// # Leadership
//
// Only the leader has connections. SetEpoch with its fencing epoch opens them. SetEpoch(0) closes them
// and waits until they are closed. Every change request carries the epoch, so an agent that has seen a
// newer leader rejects this one.
//
// # Trust
//
// Connections use mutual TLS 1.3. An agent's certificate must be signed by ca.crt and contain the
// agents' DNS name. The files are checked for each new connection, so a rotation needs no restart. If
// the new files are invalid, the previous ones stay in use. An agent receives no requests unless it
// reports the name of the node that its pod runs on.
//
// # Clocks
//
// An agent's timestamps come from its node's clock, which may be skewed. This package converts them in
// requests and replies, so callers see only the controller's clock.
//
// # Failure
//
// Each connection fails independently and reconnects with a jittered backoff of up to 15 seconds.
// Meanwhile, Status and Apply return an *Error whose Reason names the problem. A status expires after 15
// seconds. A node that loses power closes no connection, so the fleet tests a node as soon as its status is overdue.
//
// A session is the lifetime of one connection. A caller can restrict a request to the session in which
// it read a status, because the agent may have been replaced since.
//
// # Concurrency and cost
//
// All methods are safe for concurrent use. Each agent costs one goroutine, one gRPC connection with
// small buffers, and one status. OnChange is called from these goroutines and must not block.
package fleet
