package trend

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// Step is the length of the shortest summaries that an agent keeps.
	Step = 10 * time.Second
	// StepDigests is the maximum number of digests in a step.
	StepDigests = 25
	// Digests is that maximum for the coarse steps in memory, which serve as the baseline.
	Digests = 12
	// MaxGap is the maximum time between the two samples of a step. A longer interval becomes a gap in
	// the history, because its endpoints do not show what happened in between.
	MaxGap = 3 * Step
)

// StepBetween is like Between for two results of StepSampleOf, and lists the schema changes in Changes. It passes the step to
// complete while that still has all its digests. The returned sample is now, with the digests that have changed.
func StepBetween(old, now Sample, complete func(*Summary)) (Summary, Sample) {
	old, now = withChangedDigests(old, now)
	step := Between(&old, &now, 0)
	if !step.Statements {
		return step, now
	}

	step.Digests = activeDigests(&old, &now)
	complete(&step)
	step.keepHeaviest(&old, &now, StepDigests)
	step.Changes = SchemaChanges(&old, &now)
	return step, now
}

// SetStatements sets the statement metrics of a step in progress, which began at a result of StepSampleOf. It returns a sample
// of the given counters.
func (s *Summary) SetStatements(began Sample, operations []state.Operation, statements *state.Statements) Sample {
	now := Sample{Histogram: Histogram{Schema: operationSchema}, probeDigests: began.probeDigests}
	now.operations(operations)
	now.statements(statements)
	now.distributions(operations, statements)

	old, changed := withChangedDigests(began, now)
	s.Statements = true
	s.statements(&old, &changed, StepDigests)
	return now
}

// TopNames shortens a result of AddLoad to the names that a step keeps. It sorts all.
func TopNames(all []state.NamedLoad) []state.NamedLoad { return topLoad(all, MaxNames) }
