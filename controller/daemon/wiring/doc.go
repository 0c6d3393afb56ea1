// Package wiring connects the components of the controller. It builds them in dependency order, converts the events of
// the API server and the agents to keys, and passes each key to its reconciler. Package daemon runs it in a process,
// and package integration against a fake cluster.
package wiring
