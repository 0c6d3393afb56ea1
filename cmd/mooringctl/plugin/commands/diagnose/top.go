package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

type top struct {
	*request
	interval     time.Duration
	intervalFlag *pflag.Flag
	once         bool
	show         screen.TopFlags
	window       window

	old, now sample
}

// sample is one reply.
type sample struct {
	at        time.Time
	instances []trend.Sample
	databases []*query.Database
	failures  []string
}

// NewTopCommand returns the top command.
func NewTopCommand(c *plugin.Client) *cobra.Command {
	t := &top{}
	cmd := command(c, &cobra.Command{
		Use:   "top [POD]",
		Short: "Show live load, top statements and waits",
		Long: "top shows the screen of `mooringctl top` for instances on any node. LOAD is the average number of active\n" +
			"statements. Press s to change the sort order and q to quit. -o json and -o yaml imply --once.\n" +
			"--once covers about the last 3 to 13 seconds. With --interval, it waits and covers that time instead.\n" +
			"With --at or --since, it prints one frame from the history. P99 and the gauges are then the highest values.",
		Example: "  " + c.Name + " top -n shop\n  " + c.Name + " top -n shop --policy orders --once",
	}, t.run)
	f := cmd.Flags()
	f.DurationVar(&t.interval, "interval", 5*time.Second, "refresh interval, at least 2s")
	t.intervalFlag = f.Lookup("interval")
	f.BoolVar(&t.once, "once", false, "print one frame and exit")
	t.show.AddTo(f)
	t.window.addFlags(cmd, defaultWindow)
	return cmd
}

func (t *top) run(ctx context.Context, r *request) error {
	t.request = r
	// Agents refresh their counters once per second, and rates need two samples.
	minInterval := 2 * r.RetryInterval
	invalid := t.show.Check()
	switch {
	case t.interval < minInterval:
		return plugin.Invalidf("--interval %v must be at least %v", t.interval, minInterval)
	case invalid != nil:
		return plugin.Invalidf("%v", invalid)
	case t.window.at != "" || t.window.since.Given:
		return t.stored(ctx)
	}

	once := t.once || r.Document != nil
	immediate := once && !t.intervalFlag.Changed
	if immediate {
		t.spec.WindowSeconds = int32(minWindow.Seconds())
	}

	reply, err := ask(ctx, t.request, query.KindTop, t.spec)
	if err != nil {
		return err
	}

	// An agent has no earlier reading in the first seconds of an instance, or if it is older than the plugin.
	lacksEarlier := func(in query.Instance) bool { return in.Error == "" && in.Diagnosis.Value.GetCountersBefore() == nil }
	if immediate && !slices.ContainsFunc(reply.Instances, lacksEarlier) {
		return t.printBetweenReadings(reply, time.Now())
	}

	t.spec.WindowSeconds = 0
	t.keep(reply)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(t.interval):
	}
	if !once {
		live := screen.Live{Out: r.Out, In: os.Stdin, Interval: t.interval, Sort: t.show.Sort, Next: t.next}
		return live.Run(ctx)
	}
	f, err := t.next(ctx, t.show.Sort)
	if err != nil {
		return err
	}
	return t.print(f)
}

// stored prints one frame for a window of the history.
func (t *top) stored(ctx context.Context) error {
	t.window.at = cmp.Or(t.window.at, "0s") // without an end, the query is for live counters
	if err := t.window.apply(t.request); err != nil {
		return err
	}
	reply, err := ask(ctx, t.request, query.KindTop, t.spec)
	if err != nil {
		return err
	}
	return t.printBetweenReadings(reply, t.spec.At.Time)
}

// printBetweenReadings prints one frame of a reply that has two readings of each instance.
func (t *top) printBetweenReadings(reply *query.Reply, end time.Time) error {
	var before, after []trend.Sample
	var covered time.Duration
	for _, in := range reply.Instances {
		old := screen.Samples(in.Diagnosis.Value.GetCountersBefore())
		now := screen.Samples(in.Diagnosis.Value.GetCounters())
		if len(old) != 1 || len(now) != 1 {
			continue
		}

		now[0].Name = in.Name
		if slices.ContainsFunc(after, func(s trend.Sample) bool { return s.ID == now[0].ID }) {
			old[0].ID = in.Name
			now[0].ID = in.Name // a pod that has moved has the same ID on both nodes
		}

		before = append(before, old[0])
		after = append(after, now[0])
		covered = max(covered, now[0].Time.Sub(old[0].Time))
	}

	f := screen.Build(before, after, t.show.Digests, t.show.Sort)
	f.ShowDatabases(reply.Databases, t.databaseView(t.show.Sort))
	f.LimitTransactions(t.show.Transactions)
	f.Namespace = t.session.Namespace
	f.Missing = failures(reply)
	f.Time = end
	f.Interval = covered.Seconds()
	return t.print(f)
}

func (t *top) databaseView(sort string) screen.DatabaseView {
	return screen.DatabaseView{Statements: t.show.Digests, Sort: sort, Wide: t.Format == "wide"}
}

func (t *top) print(f screen.Frame) error {
	if err := t.Print(&f, func() error {
		_, err := fmt.Fprintln(t.Out, strings.Join(f.Lines(screen.Columns(t.Out, math.MaxInt32)), "\n"))
		return err
	}); err != nil {
		return err
	}
	return incomplete(f.Missing)
}

// keep makes a reply the latest sample.
func (t *top) keep(reply *query.Reply) {
	t.old = t.now
	t.now = sample{at: time.Now(), databases: reply.Databases, failures: failures(reply)}
	for _, in := range reply.Instances {
		for _, s := range screen.Samples(in.Diagnosis.Value.GetCounters()) {
			s.Name = in.Name
			t.now.instances = append(t.now.instances, s)
		}
	}
}

// next returns a frame. A key press soon after a sample only sorts it again.
func (t *top) next(ctx context.Context, sort string) (screen.Frame, error) {
	if time.Since(t.now.at) >= t.interval/2 {
		reply, err := ask(ctx, t.request, query.KindTop, t.spec)
		if err != nil {
			return screen.Frame{}, err
		}
		t.keep(reply)
	}

	missing := slices.Clone(t.now.failures)
	var fresh []trend.Sample
	for _, s := range t.now.instances {
		if slices.ContainsFunc(t.old.instances, func(o trend.Sample) bool { return o.ID == s.ID && !s.Time.After(o.Time) }) {
			missing = append(missing, s.Name+": the agent has not refreshed its counters; try a longer --interval")
		} else {
			fresh = append(fresh, s)
		}
	}

	f := screen.Build(t.old.instances, fresh, t.show.Digests, sort)
	f.ShowDatabases(t.now.databases, t.databaseView(sort))
	f.LimitTransactions(t.show.Transactions)
	f.Namespace = t.session.Namespace
	f.Missing = missing
	f.Time = t.now.at
	f.Interval = t.now.at.Sub(t.old.at).Seconds()
	return f, nil
}
