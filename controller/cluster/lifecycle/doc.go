// Package lifecycle interprets the spec and status of experiments, workflows and resizes: whether one is admitted,
// in progress or finished. Components use it to read each other's resources without importing each other. All its
// functions are pure.
package lifecycle
