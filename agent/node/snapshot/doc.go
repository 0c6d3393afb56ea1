// Package snapshot owns the agent's latest snapshot and the tick that replaces it. Components use it to resolve the
// instance that a request names, to run after each tick, and to pause while an instance is under pressure.
package snapshot
