// Command crash injects every kind of fault into a database with clients, and meanwhile reboots the
// machine, or kills, freezes, replaces or disconnects the agent, or fills its disk. Each fault must
// have an effect and end in time. Afterwards, the node must be restored, clients served, the other
// database unaffected and all data intact. "make test-crash" and "make test-crash-v1" run it.
package main

import (
	"context"
	"flag"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

type suite struct {
	*bed.Bed
	cgroupV1 bool
	// restarts is the progress that survives reboots.
	restarts *reboots
	// only and accident select fault kinds and failure scenarios.
	only, accident string
	part           part
	rotation       rotation
	// alone leaves the kinds that only does not name out of their rounds.
	alone bool
	// callers are the clients of orders.
	callers *callers
	// beginning is how long the last round of faults took to start.
	beginning time.Duration
}

func main() {
	s := &suite{cgroupV1: kerneltest.CgroupV1()}
	flag.StringVar(&s.only, "only", "", "run only the rounds with these fault kinds, separated by commas; or "+capRound+" alone")
	flag.BoolVar(&s.alone, "alone", false, "with -only, leave out the other faults of those rounds")
	flag.StringVar(&s.accident, "accident", "", "run only these columns of the matrix, separated by commas")
	flag.Func("part", "run only part `I/N` of the rounds, such as 1/3", s.part.set)
	flag.Func("rotate", "give each round one column of the matrix, starting with number `N`", s.rotation.set)
	hostNetwork := flag.Bool("host-network", false, "run the database on the host network, and inject only network faults")
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		s.Bed = b
		b.HostNetwork = *hostNetwork
		if s.only == capRound {
			return b.Report(s.surviveCap(ctx))
		}
		if err := s.setUp(ctx); err != nil {
			return b.Report(err)
		}
		if err := s.crash(ctx); err != nil || s.only != "" || s.accident != "" || b.HostNetwork || !s.part.has(0) {
			return b.Report(err)
		}

		s.Agent.Kill()
		return b.Report(s.surviveCap(ctx))
	})
}
