// Package query has the questions that the kubectl plugin and the pages can ask the controller, and their replies.
// Start with the table in kinds.go.
//
// The plugin creates a DiagnosticQuery, and the leader writes the reply to its status. The API server thus
// authenticates, authorizes and audits each request, for every kind of login, and needs no route to the controller.
// An aggregated API would do the same, but it breaks discovery and blocks the deletion of namespaces while its
// server is down. A proxied Service does not learn who the user is.
//
// The reply passes through etcd, so it is encrypted with HPKE (RFC 9180) for a key that only the plugin's process has.
package query
