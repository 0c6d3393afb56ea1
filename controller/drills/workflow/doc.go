// Package workflow reconciles ChaosWorkflows. Reconciler starts the steps in order, stepRunner runs the current
// step, and Planner builds and validates the experiments. The package keeps no state outside the status.
//
// A step waits as a whole until its database clusters are free. Its start is written to the status before anything
// is created, and the names of its experiments are deterministic, so a new leader creates none twice. A step waits
// for the verdicts of its experiments and fails if the databases did not recover.
package workflow
