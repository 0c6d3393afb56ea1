package exporter

import (
	"maps"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// mergedOperations merges the traffic counters of failed and successful operations with the same name.
// It does not modify its input, but the result can share maps and slices with it.
func mergedOperations(all []state.Operation) []state.Operation {
	var out []state.Operation
	at := make(map[string]int, len(all))
	for _, op := range all {
		i, ok := at[op.Name]
		if !ok {
			at[op.Name] = len(out)
			out = append(out, op)
			continue
		}
		addTraffic(&out[i], &op)
	}
	return out
}

func addTraffic(to, op *state.Operation) {
	to.FirstByte = addDistributions(to.FirstByte, op.FirstByte)
	to.Blocked += op.Blocked
	to.RequestBytes += op.RequestBytes
	to.ResponseBytes += op.ResponseBytes
	to.Rows += op.Rows
}

func addDistributions(a, b state.Distribution) state.Distribution {
	return state.Distribution{Count: a.Count + b.Count, Sum: a.Sum + b.Sum, Native: addBuckets(a.Native, b.Native)}
}

// addBuckets modifies neither argument, but may return one of them.
func addBuckets(a, b map[int]uint64) map[int]uint64 {
	if len(b) == 0 {
		return a
	}
	if len(a) == 0 {
		return b
	}
	sum := maps.Clone(a)
	for i, n := range b {
		sum[i] += n
	}
	return sum
}
