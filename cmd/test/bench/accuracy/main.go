// Command accuracy measures how precisely faults match their parameters. "make bench-accuracy" runs it.
package main

import (
	"context"
	"log"
	"os"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

type suite struct{ *bed.Bed }

func main() {
	if len(os.Args) == 4 && os.Args[1] == "read" { // started by failedReads
		if err := readAs(os.Args[2], os.Args[3]); err != nil {
			log.Fatal(err)
		}
		return
	}
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		b.OnVolume = true
		return b.Run(ctx, (&suite{b}).accuracy)
	})
}
