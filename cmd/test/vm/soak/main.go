// Command soak repeats random resizes, agent kills and faults to find rare errors. "make soak" runs it.
package main

import (
	"context"
	"flag"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

var (
	resizes = flag.Int("resizes", 1000, "number of random resizes under load")
	kills   = flag.Int("kills", 200, "number of times that the agent is killed during a resize")
	cycles  = flag.Int("cycles", 2000, "number of rounds of random concurrent faults")
)

func main() {
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		b.OnVolume = *cycles > 0
		return b.Run(ctx, func(ctx context.Context) error { return run(ctx, b) })
	})
}
