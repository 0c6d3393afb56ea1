// Command demo shows the agent on two real databases in the virtual machine that "make demo" boots.
// PostgreSQL and MariaDB serve pgbench and sysbench while the agent pins and resizes them and injects
// faults. Every check uses the kernel's files, /metrics or the databases' own counters.
package main

import (
	"context"
	"flag"
	"os"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

type demo struct {
	*bed.Bed
	tour *tour
}

func main() {
	asJSON := flag.Bool("json", false, "also print each check as a JSON line")
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		d := &demo{Bed: b}
		d.tour = &tour{out: os.Stdout, json: *asJSON, steps: d.tourSteps(), checks: &b.Figures}
		return d.finishTour(d.tour.run(ctx))
	})
}
