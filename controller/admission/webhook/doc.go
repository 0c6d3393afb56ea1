// Package webhook is the validating admission webhook. Handler runs each resource's own checks before the API
// server accepts it. Registrar owns the in-memory certificate and the secret
// path, and directs the API server to the leader, which alone is connected to the agents.
//
// Every check is repeated during reconciliation, so a check that cannot finish in time only adds a warning. A
// review changes nothing, so `kubectl apply --dry-run=server` gets the same answer.
//
// Users is a second webhook, which records users without validating anything.
package webhook
