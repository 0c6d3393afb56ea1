package node

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// top is one invocation of `mooringctl top`.
type top struct {
	client   *client
	interval time.Duration
	once     bool
	show     screen.TopFlags
	instance string

	// old and now are the last two distinct samples.
	old, now *agentpb.CountersReply
}

func (c *client) topCommand() *cobra.Command {
	t := &top{client: c}
	cmd := &cobra.Command{
		Use:   "top [INSTANCE]",
		Short: "Show live load, top statements and waits for each instance",
		Long: "top shows the activity between two samples of the agent's counters: the instances, the statement\n" +
			"digests with the highest load, and the average number of waiters for each resource.\n\n" +
			"Columns:\n" +
			"  LOAD        average number of active statements\n" +
			"  CPU%, MEM%  usage as a percentage of the limit; without a CPU limit, in cores (1.5c)\n" +
			"  THR%        share of the CPU demand that cpu.max throttled\n" +
			"  BLK%        share of statement time spent waiting for clients to read replies\n" +
			"  ABND/S      statements whose client was gone before the reply\n" +
			"  TIME        the wait classes with most of a digest's time\n" +
			"  -           not measured\n\n" +
			"STATEMENT TIME splits the time of finished statements by wait class. RUNNING FOR lists statements\n" +
			"that have been in flight for a second or more. A digest whose calls were all answered as part of a\n" +
			"batch has an unknown duration; the batch has their time.\n\n" +
			"TRANSACTION groups finished transactions by their statements. STMTS, DATABASE and APP are means per\n" +
			"transaction. APP is the idle time after a statement, in the application or the network.\n\n" +
			"The tables of connections cover about the last minute. STAGE is how far they got.\n\n" +
			"CPU, I/O, memory and fsync waits come from the agent's last two readings, which are 5s apart by\n" +
			"default (the agent's --discover flag).\n\n" +
			"Press s to change the sort order and q to quit. Without a terminal, frames are printed in sequence.",
		Example: "  mooringctl top\n  mooringctl top orders-db --interval 5s --sort mean\n  mooringctl top --once -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				t.instance = args[0]
			}
			if err := t.check(); err != nil {
				return err
			}
			return c.call(cmd.Context(), t.run)
		},
	}
	f := cmd.Flags()
	f.DurationVar(&t.interval, "interval", time.Second, "refresh interval")
	f.BoolVar(&t.once, "once", false, "print one frame and exit")
	t.show.AddTo(f)
	return cmd
}

func (t *top) check() error {
	if t.interval < 100*time.Millisecond {
		return fmt.Errorf("--interval %v must be at least 100ms", t.interval)
	}
	return t.show.Check()
}

func (t *top) run(ctx context.Context, a agentpb.AgentClient) error {
	if err := t.sample(ctx, a); err != nil {
		return err
	}
	// Rates need two samples, so wait for the second before the first frame.
	if err := t.wait(ctx, a); err != nil || ctx.Err() != nil {
		return err
	}
	if t.once {
		f := t.frame(t.show.Sort)
		return t.print(&f)
	}

	next := func(ctx context.Context, sort string) (screen.Frame, error) {
		err := t.sample(ctx, a)
		return t.frame(sort), err
	}
	live := screen.Live{Out: t.client.out, In: os.Stdin, Interval: t.interval, Sort: t.show.Sort, Next: next}
	live.JSON = t.client.format == "json"
	return live.Run(ctx)
}

// wait polls until it has two distinct samples. The agent takes one sample per tick.
func (t *top) wait(ctx context.Context, a agentpb.AgentClient) error {
	tick := time.NewTicker(t.interval)
	defer tick.Stop()
	for end := time.Now().Add(t.client.timeout); t.old == nil; {
		if time.Now().After(end) {
			return &localError{
				fmt.Errorf("top: the agent has not refreshed its counters in %s; check `mooringctl status`",
					units.ExactDuration(t.client.timeout)),
			}
		}

		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := t.sample(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

// sample reads the counters. It ignores a reply with the same timestamp as the previous one.
func (t *top) sample(ctx context.Context, a agentpb.AgentClient) error {
	ctx, cancel := context.WithTimeout(ctx, t.client.timeout)
	defer cancel()
	r, err := a.Counters(ctx, &agentpb.CountersRequest{Instance: t.instance})
	if err != nil {
		return err
	}
	if t.now == nil {
		t.now = r
	} else if !r.GetTime().AsTime().Equal(t.now.GetTime().AsTime()) {
		t.old = t.now
		t.now = r
	}
	return nil
}

func (t *top) frame(sort string) screen.Frame {
	var old []trend.Sample
	at := t.now.GetTime().AsTime()
	interval := time.Duration(0)
	if t.old != nil {
		old = screen.Samples(t.old)
		interval = max(0, at.Sub(t.old.GetTime().AsTime()))
	}

	f := screen.Build(old, screen.Samples(t.now), t.show.Digests, sort)
	f.LimitTransactions(t.show.Transactions)
	f.Time = at
	f.Node = t.now.GetNodeName()
	f.Agent = t.now.GetVersion()
	f.Probe = t.now.GetProbe().GetMode()
	f.Interval = interval.Seconds()
	return f
}

func (t *top) print(f *screen.Frame) error {
	if t.client.format == "json" {
		return t.client.json(f)
	}
	_, err := fmt.Fprintln(t.client.out, strings.Join(f.Lines(screen.Columns(t.client.out, 1<<20)), "\n"))
	return err
}

func (c *client) explainCommand() *cobra.Command {
	var since time.Duration
	var long bool
	var b strings.Builder
	for _, l := range explain.Limits() {
		fmt.Fprintf(&b, "  %s\n", l)
	}

	cmd := &cobra.Command{
		Use:   "explain [INSTANCE]",
		Short: "Diagnose an instance and show findings, evidence and next steps",
		Long: "explain prints the findings for an instance, most severe first, followed by what was checked and\n" +
			"what is not measured. You can omit INSTANCE if the node has exactly one instance.\n\n" +
			"The agent keeps 14 days of history and incidents, also of a server that is down. The baseline is the\n" +
			"lower quartile of the window and the 5 hours before it.\n\n" +
			"Thresholds:\n" +
			b.String(),
		Example: "  mooringctl explain\n  mooringctl explain orders-db\n  mooringctl explain orders-db --since 30m -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				instance, err := namedOrOnlyInstance(ctx, a, args)
				if err != nil {
					return err
				}

				r, err := a.Explain(ctx, &agentpb.ExplainRequest{Instance: instance, Since: durationpb.New(since)})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}
				if long {
					return screen.WriteLongPage(c.out, r, screen.Columns(c.out, 110), time.Local)
				}
				return screen.WritePage(c.out, r, screen.Columns(c.out, 110), time.Local)
			})
		},
	}
	cmd.Flags().DurationVar(&since, "since", explain.DefaultSince, "time window to analyze, from 30s to 336h")
	cmd.Flags().BoolVar(&long, "long", false, "show all evidence, instead of 12 lines for each finding")
	return cmd
}
