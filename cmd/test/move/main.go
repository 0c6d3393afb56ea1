// Command move migrates 1 GiB of a busy database to another NUMA node. "make move" runs it.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

type suite struct {
	*bed.Bed
	// host is the cost of cgroup operations on the machine that emulates this one.
	host costs
}

func main() {
	switch strings.Join(os.Args[1:], " ") {
	case "others": // started by startOthers
		log.Fatal(makeCgroups())
	case "quiet":
		c, err := quietCosts(context.Background())
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(&c)
		return
	}
	var host costs
	flag.Var(&host, "host", `the output of "move quiet" on the host`)
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		b.SharedBuffers = sharedBuffers
		return b.Run(ctx, (&suite{b, host}).move)
	})
}
