package node

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/numa/simulate"
)

// simulation is the JSON output of simulate.
type simulation struct {
	simulate.Config
	Events  int               `json:"events"`
	Results []simulate.Result `json:"results"`
}

func (c *client) simulateCommand() *cobra.Command {
	var s simulation
	var gibibytes int64
	var trace, way, write string
	cmd := &cobra.Command{
		Use:   "simulate",
		Short: "Compare NUMA placement strategies on simulated machines",
		Long: "simulate replays instance arrivals and departures on many identical machines, once for each\n" +
			"placement strategy. It does not contact the agent. Every strategy gets the same instances and a\n" +
			"scheduler that picks the least loaded machine. The same flags always give the same result.\n\n" +
			"Columns:\n" +
			"  STRANDED     free capacity that no instance of a typical size (2 to 16 CPUs with 4Gi each)\n" +
			"               can use on a single NUMA node\n" +
			"  REMOTE       share of memory that is on a different NUMA node than its instance\n" +
			"  TURNED AWAY  machines that had enough capacity, but not on a suitable NUMA node\n" +
			"  RECREATED    instances that outgrew their placement and were recreated elsewhere\n\n" +
			"A trace file has one JSON object per event, ordered by hour:\n" +
			"  {\"hour\":0,\"kind\":\"arrive\",\"id\":\"a-0\",\"cpuMillicores\":2000,\"memoryBytes\":8589934592,\"cluster\":\"a\",\"role\":\"primary\"}\n" +
			"The event kinds are arrive, resize (with sizes), role (with role) and leave. --write-trace saves the\n" +
			"generated trace so that you can edit and replay it.",
		Example: "  mooringctl simulate --machines 100 --nodes 8 --cpus 16 --memory 64\n" +
			"  mooringctl simulate --machines 100 --write-trace events.json\n" +
			"  mooringctl simulate --machines 100 --trace events.json -o json",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.MemoryBytes = min(gibibytes, 1<<32) << 30 // a larger value would overflow
			if err := s.run(cmd.Context(), trace, way, write); err != nil {
				return err
			}
			return c.printSimulation(&s)
		},
	}
	f := cmd.Flags()
	f.IntVar(&s.Machines, "machines", 1000, "number of machines")
	f.IntVar(&s.Nodes, "nodes", 4, "NUMA nodes per machine")
	f.IntVar(&s.CPUs, "cpus", 32, "CPUs per NUMA node")
	f.Int64Var(&gibibytes, "memory", 128, "memory per NUMA node, in GiB")
	f.IntVar(&s.Days, "days", 30, "number of days to simulate")
	f.IntVar(&s.Fill, "fill", 75, "percentage of machine capacity to allocate")
	f.Uint64Var(&s.Seed, "seed", 1, "random seed for the generated trace")
	f.StringVar(&trace, "trace", "", "trace file to replay instead of using --days and --fill")
	f.StringVar(&write, "write-trace", "", "new file in which to save the trace generated from --days, --fill and --seed")
	cmd.MarkFlagsMutuallyExclusive("trace", "write-trace")
	f.StringVar(&way, "way", "", "simulate only this placement strategy")
	return cmd
}

// run replays the trace in file. If file is empty, it generates a trace and, if write is set, saves it
// there. It simulates all strategies unless the argument only names one.
func (s *simulation) run(ctx context.Context, file, only, write string) error {
	if err := s.Validate(); err != nil {
		return err
	}
	ways := simulate.Ways()
	if only != "" {
		i := slices.IndexFunc(ways, func(w simulate.Way) bool { return w.Name == only })
		if i < 0 {
			var known []string
			for _, w := range ways {
				known = append(known, strconv.Quote(w.Name))
			}
			return fmt.Errorf("invalid --way %q: use one of %s", only, strings.Join(known, ", "))
		}
		ways = ways[i : i+1]
	}
	var trace []simulate.Event
	if file == "" {
		trace = simulate.Generate(s.Config)
		if write != "" {
			if err := writeTrace(write, trace); err != nil {
				return fmt.Errorf("write trace: %w", err)
			}
		}
	} else {
		f, err := os.Open(file)
		if err != nil {
			return fmt.Errorf("open trace: %w", err)
		}
		defer f.Close()

		trace, err = simulate.Read(f)
		if err != nil {
			return fmt.Errorf("read trace %q: %w", file, err)
		}

		if len(trace) == 0 {
			return fmt.Errorf("read trace %q: it has no events", file)
		}
		s.Days = trace[len(trace)-1].Hour/24 + 1
		s.Fill = 0
	}
	s.Events = len(trace)
	for _, way := range ways {
		r, err := simulate.Run(ctx, s.Config, trace, way)
		if ctx.Err() != nil {
			return &localError{errors.New("simulate: interrupted")}
		}
		if err != nil {
			return fmt.Errorf("replay trace: %w", err)
		}
		s.Results = append(s.Results, r)
	}
	return nil
}

// writeTrace never overwrites a file, because the user may have edited it.
func writeTrace(name string, trace []simulate.Event) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}

	w := bufio.NewWriter(f)
	e := json.NewEncoder(w)
	for i := range trace {
		if err = e.Encode(&trace[i]); err != nil {
			break
		}
	}
	return errors.Join(err, w.Flush(), f.Close())
}

func (c *client) printSimulation(s *simulation) error {
	if c.format == "json" {
		return c.json(s)
	}

	fmt.Fprintf(c.out, "%d machines of %d NUMA nodes with %d CPUs and %s; %d days, %d events\n\n",
		s.Machines, s.Nodes, s.CPUs, units.Size(s.MemoryBytes), s.Days, s.Events)
	percent := func(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) }
	t := screen.Table(c.out, "STRATEGY", "STRANDED CPU", "STRANDED MEMORY", "REMOTE", "PLACED", "REJECTED", "TURNED AWAY",
		"RECREATED", "MOVED",
		"MOVES/INSTANCE/MONTH")
	for _, r := range s.Results {
		screen.CleanRow(t, r.Way, percent(r.StrandedCPU), percent(r.StrandedMemory), percent(r.Remote),
			r.Placed, r.Refused, r.TurnedAway, r.Remade, r.Moved, fmt.Sprintf("%.2f", r.MovesPerMonth))
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}

	fmt.Fprintln(c.out)
	for _, way := range simulate.Ways() {
		if slices.ContainsFunc(s.Results, func(r simulate.Result) bool { return r.Way == way.Name }) {
			fmt.Fprintf(c.out, "%s: %s\n", way.Name, way.Help)
		}
	}
	return nil
}
