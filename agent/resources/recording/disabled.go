//go:build !scenario

package recording

// Enabled is a constant, so that the compiler removes all calls to this package from the shipped agent.
const Enabled = false
