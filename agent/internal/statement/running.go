package statement

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/digest"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/bpf"
)

const (
	// A statement is listed as running once it is older than runningAfter. An instance lists at most
	// maxRunning.
	runningAfter = time.Second
	maxRunning   = 5
)

// running lists the statements older than runningAfter. It skips the scan if open reports no statement that old.
func (mo *Monitor) running(open map[string]bpf.Open) (map[string][]bpf.RunningStatement, error) {
	for _, o := range open {
		if o.OldestInFlight >= runningAfter {
			return mo.probe.timer.Running(runningAfter)
		}
	}
	return nil, nil
}

// oldestRunning describes the oldest of an instance's running statements.
func oldestRunning(digests *digest.Table, id string, all []bpf.RunningStatement) []state.RunningStatement {
	slices.SortFunc(all, func(a, b bpf.RunningStatement) int { return cmp.Compare(b.Age, a.Age) })
	var out []state.RunningStatement
	for _, r := range all[:min(len(all), maxRunning)] {
		known := digests.Describe(id, r.Digest, r.Hash)
		out = append(out, state.RunningStatement{
			Digest: known.Digest, Operation: r.Operation, Text: known.Text, Age: r.Age, Blocked: r.Blocked,
		})
	}
	return out
}
