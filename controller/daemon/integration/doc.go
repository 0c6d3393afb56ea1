// Package integration has only tests. They run the controller's components together, as package wiring connects them,
// against a fake API server, fake agents and a manual clock. Start with newWorld in harness_test.go.
//
// A test that needs only one component belongs in that component's package.
package integration
