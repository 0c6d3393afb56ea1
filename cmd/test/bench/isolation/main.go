// Command isolation measures PostgreSQL alone, with a noisy neighbor, and protected by the agent. The database and the
// neighbors have two logical volumes on one slow disk, and share one network link. "make bench-isolation" runs it.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const allRows = "quiet,reads,naming,writes,cache,cpu,network"

type bench struct {
	*bed.Bed
	node   *bed.Node
	client *lab.SteadyClient
	// table is the file of the table that the workloads read.
	table string

	phase, quiet time.Duration
	trials       int
	chart        string
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == noiseCommand {
		log.Fatal(makeNoise(os.Args[2]))
	}

	b := &bench{}
	only := flag.String("only", allRows, "rows to run, separated by commas")
	flag.DurationVar(&b.phase, "phase", time.Minute, "length of each measurement, at least 12s")
	flag.DurationVar(&b.quiet, "quiet", time.Hour, "length of the row without a neighbor")
	flag.IntVar(&b.trials, "trials", 20, "number of trials in the row naming")
	flag.StringVar(&b.chart, "chart", "", "file for an SVG chart of the row reads")
	bed.Main(func(ctx context.Context, testBed *bed.Bed) int {
		b.Bed = testBed
		return b.Report(b.run(ctx, strings.Split(*only, ",")))
	})
}

func (b *bench) run(ctx context.Context, names []string) error {
	rows := b.rows()
	if i := slices.IndexFunc(names, func(name string) bool { return rows[name].run == nil }); i >= 0 {
		return fmt.Errorf("-only: unknown row %q; choose from %s", names[i], allRows)
	}
	if b.phase < 12*time.Second || b.trials < 1 {
		return fmt.Errorf("-phase %v must be at least 12s, and -trials %d at least 1", b.phase, b.trials)
	}
	if err := b.setUp(ctx); err != nil {
		return err
	}

	b.Logf("the agent has started")
	for _, name := range names {
		r := rows[name]
		r.name = name
		if err := b.runRow(ctx, r); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
