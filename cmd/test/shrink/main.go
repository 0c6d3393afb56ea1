// Command shrink halves the memory of a database with a full cache, with and without the agent.
// "make shrink" runs it.
package main

import (
	"context"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

type suite struct{ *bed.Bed }

func main() {
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		b.BufferPoolBytes = fullPool
		return b.Run(ctx, (&suite{b}).shrink)
	})
}
