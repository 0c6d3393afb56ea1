// Command hosts checks discovery, monitoring, pinning, resizing and faults where the agent is restricted: under the
// shipped systemd unit, or with only the system calls of Linux 4.19. "make hosts-test" runs both.
package main

import (
	"context"
	"flag"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

type suite struct {
	*bed.Bed
	client *bed.Node
	// injected contains the kinds of faults that have been tried.
	injected map[string]bool
}

func main() {
	unit := flag.String("unit", "", "run the agent under this systemd unit file, instead of imitating an old kernel")
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		client, err := bed.Connect()
		if err != nil {
			return b.Report(err)
		}
		s := &suite{Bed: b, client: client, injected: map[string]bool{}}
		if *unit != "" {
			return b.Report(s.underUnit(ctx, *unit))
		}
		return b.Report(s.onOldKernel(ctx))
	})
}

// inOrder runs steps until one fails.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *suite) check(name string, ok bool) { s.Figures.Equal(name, bed.Bit(ok), "", 1) }

func shell(script string, args ...string) error {
	_, err := bed.Output(append([]string{"sh", "-ec", script, "sh"}, args...)...)
	return err
}
