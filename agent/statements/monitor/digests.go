package monitor

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// kernelDigests adapts bpf.Statements to digest.Kernel.
type kernelDigests struct{ *probe.Statements }

// MapText implements digest.Kernel.
func (k kernelDigests) MapText(id string, hash uint64, number uint32, holds state.Audit) error {
	return k.Statements.MapText(id, hash, number, auditClass(holds))
}

// Digests implements digest.Kernel.
func (k kernelDigests) Digests(id string) ([]digest.Counts, error) {
	all, err := k.Statements.Digests(id)
	return allDigestCounts(all), err
}

// ChangedDigestsOf spares the table the counters of idle digests.
func (k kernelDigests) ChangedDigestsOf(id string) ([]digest.Counts, error) {
	changed, err := k.Statements.ChangedDigestsOf(id)
	return allDigestCounts(changed), err
}

func allDigestCounts(all []probe.DigestCounts) []digest.Counts {
	counts := make([]digest.Counts, 0, len(all))
	for _, c := range all {
		counts = append(counts, digestCounts(c))
	}
	return counts
}

// DropDigest implements digest.Kernel.
func (k kernelDigests) DropDigest(id string, number uint32) (digest.Counts, error) {
	c, err := k.Statements.DropDigest(id, number)
	return digestCounts(c), err
}

func digestCounts(c probe.DigestCounts) digest.Counts {
	return digest.Counts{
		Number: c.Digest, Errors: c.Errors, Rows: c.Rows,
		Sum: time.Duration(c.SumNanoseconds), Native: c.Native,
		Batched: c.Batched, Abandoned: c.Abandoned, Time: state.TimeSplit(c.Time), Idle: c.Idle,
	}
}

func transactionsOf(all []probe.Template) []digest.Transactions {
	out := make([]digest.Transactions, len(all))
	for i, t := range all {
		x := &out[i]
		x.Template = state.Template{
			Calls: t.Calls, Commits: t.Commits, Rollbacks: t.Rollbacks, Statements: t.Statements, Busy: t.Busy, Idle: t.Idle,
		}
		for _, s := range t.Steps {
			x.Numbers = append(x.Numbers, s.Digest)
			x.Steps = append(x.Steps, state.TemplateStep{Calls: s.Calls, Busy: s.Busy, Idle: s.Idle})
		}
	}
	return out
}
