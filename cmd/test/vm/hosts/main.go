// Command hosts checks discovery, monitoring, pinning, resizing and faults where the agent is restricted: under the
// shipped systemd unit, or with only the system calls and BPF programs of Linux 4.19. "make hosts-test" runs both, and
// "make kernel-check" runs the second on a real kernel.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

type suite struct {
	*bed.Bed
	client *bed.Node
	// instance is the ID of the database under test.
	instance string
	// only names the parts to run. Empty means all.
	only []string
	// withoutBPF is true once no new agent can load a BPF program.
	withoutBPF bool
}

func main() {
	unit := flag.String("unit", "", "run the agent under this systemd unit file, instead of imitating an old kernel")
	native := flag.Bool("native", false, "use what the kernel has, instead of imitating an old one")
	var only []string
	parts := []string{"statements", "bpf-faults", "limits", "faults", "pod"}
	flag.Func("only", fmt.Sprint("run only this part, one of ", parts, "; repeatable"), func(part string) error {
		only = append(only, part)
		if !slices.Contains(parts, part) {
			return errors.New("unknown part")
		}

		return nil
	})
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		client, err := bed.Connect()
		if err != nil {
			return b.Report(err)
		}
		s := &suite{Bed: b, client: client, only: only}
		if *unit != "" {
			return b.Report(s.underUnit(ctx, *unit))
		}
		return b.Report(s.onOldKernel(ctx, *native))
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

// part runs the steps of a part, if it is selected.
func (s *suite) part(ctx context.Context, name string, steps ...func(context.Context) error) error {
	if len(s.only) > 0 && !slices.Contains(s.only, name) {
		return nil
	}
	err := inOrder(ctx, steps...)
	s.Logf("%s: error %v; all checks so far have passed: %t", name, err, s.Figures.OK())
	return err
}

func (s *suite) check(name string, ok bool) { s.Figures.Equal(name, bed.Bit(ok), "", 1) }

func shell(script string, args ...string) error {
	_, err := bed.Output(append([]string{"sh", "-ec", script, "sh"}, args...)...)
	return err
}
