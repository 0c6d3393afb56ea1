package numa

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// fleet returns the ledgers of so many machines, and instances of all sizes to come.
func fleet(t testing.TB, machines, instances int) ([]*Ledger, []Request) {
	topology := fixture(t, "kunpeng-920")
	ledgers := make([]*Ledger, machines)
	for i := range ledgers {
		ledgers[i] = NewLedger(topology)
	}

	requests := make([]Request, instances)
	for i := range requests {
		cpus := int64(1) << (i % 4)
		requests[i] = Request{Policy: "pack", Workload: Workload{
			ID: fmt.Sprintf("db-%d", i), CPUMillicores: cpus * 1000, MemoryBytes: cpus * int64(2+i%5) * gib,
			Cluster: fmt.Sprintf("cluster-%d", i/3), Role: []string{"primary", "replica", "replica"}[i%3],
			Near: NewCPUSet(i % 5), Blue: map[int]int64{i % 4: 2},
		}}
	}
	return ledgers, requests
}

func TestChooseAllocatesNothing(t *testing.T) {
	ledgers, requests := fleet(t, 1, 30)
	l := ledgers[0]
	for i := range requests[:20] {
		nodes, ok := l.Choose(&requests[i])
		require.True(t, ok)
		w := requests[i].Workload
		w.Nodes = nodes
		l.Add(w)
	}

	for _, p := range Policies() {
		i := 0
		require.Zero(t, testing.AllocsPerRun(100, func() {
			r := &requests[20+i%10]
			i++
			r.Policy = p.Name
			if _, ok := l.Choose(r); !ok {
				t.Error("no room")
			}
		}), p.Name)
	}
}

// BenchmarkPlaceFleet places 10,000 instances on 1,000 machines of four nodes, each
// on the next machine that has room.
func BenchmarkPlaceFleet(b *testing.B) {
	ledgers, requests := fleet(b, 1000, 10000)
	place := func() {
		for _, l := range ledgers {
			l.placed = l.placed[:0]
			l.recompute()
		}

		next := 0
		for i := range requests {
			w := requests[i].Workload
			for w.Nodes.Len() == 0 {
				if next == 100*len(requests) {
					b.Fatal("no machine has room")
				}
				l := ledgers[next%len(ledgers)]
				next++
				if nodes, ok := l.Choose(&requests[i]); ok {
					w.Nodes = nodes
					l.Add(w)
				}
			}
		}
	}
	place() // so that the ledgers have grown
	b.ReportAllocs()
	for b.Loop() {
		place()
	}
}

// BenchmarkChoose asks one machine with twenty instances for a place.
func BenchmarkChoose(b *testing.B) {
	for _, p := range Policies() {
		b.Run(p.Name, func(b *testing.B) {
			ledgers, requests := fleet(b, 1, 21)
			for i := range requests[:20] {
				w := requests[i].Workload
				w.Nodes, _ = ledgers[0].Choose(&requests[i])
				ledgers[0].Add(w)
			}
			requests[20].Policy = p.Name
			b.ReportAllocs()
			for b.Loop() {
				ledgers[0].Choose(&requests[20])
			}
		})
	}
}
