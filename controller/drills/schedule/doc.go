// Package schedule reconciles ChaosSchedules. It creates an experiment or a workflow when one is due and fits the
// schedule's windows and blackouts, and prunes finished runs. The name of a run contains its due time, so two
// controllers create it only once. The package keeps no state outside the status.
package schedule
