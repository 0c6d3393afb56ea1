package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"text/tabwriter"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

// tour runs the steps of "make demo", prints their progress and summarizes them.
type tour struct {
	out   io.Writer
	json  bool
	steps []tourStep
	// checks collects what the steps verify.
	checks *lab.Figures
	rows   []summaryRow
}

type tourStep struct {
	// topic names the step in the summary, and title while it runs.
	topic, title string
	// typical is its duration on two idle cores.
	typical time.Duration
	// run returns the line for the summary, which is shown only if all checks of the step pass.
	run func(context.Context) (string, error)
}

type summaryRow struct {
	topic, result string
	ok            bool
}

func (d *demo) tourSteps() []tourStep {
	const s = time.Second
	return []tourStep{
		{"Discovery", "Start PostgreSQL (orders), MariaDB (ledger) and the agent", 30 * s, d.find},
		{"SQL monitoring", "Count statements in the kernel", 20 * s, d.count},
		{"NUMA placement", "Pin each database to a NUMA node under load", 25 * s, d.pin},
		{"Resizing", "Resize orders under load", 10 * s, d.resize},
		{"Index advice", "Block orders, and meanwhile plan a statement of ledger", 5 * s, d.adviseIndex},
		{"Diagnosis", "Find the session that blocks orders", 40 * s, d.diagnoseBlocker},
		{"Network fault", "Delay the packets of ledger", 15 * s, d.delayNetwork},
		d.diskStep(),
		{"Agent overhead", "Measure the memory of the agent", 0, d.footprint},
		{"Agent killed", "Kill the agent during a network fault", 10 * s, d.killInDelay},
		{"Agent killed", "Kill the agent while ledger is frozen", 15 * s, d.killInFreeze},
	}
}

// run stops at the first step that returns an error. A failed check does not stop it.
func (t *tour) run(ctx context.Context) error {
	start := time.Now()
	for i, step := range t.steps {
		fmt.Fprintf(t.out, "\n[%d/%d] %s (about %v left)\n", i+1, len(t.steps), step.title, t.remaining(i, time.Since(start)))
		earlier := len(t.checks.All())
		result, err := step.run(ctx)
		row := summaryRow{topic: step.topic, result: result, ok: err == nil}
		for _, check := range t.checks.All()[earlier:] {
			if !check.OK {
				row.ok = false
				row.result = fmt.Sprintf("%s: %v, want %s", check.Name, check.Value, check.Goal)
				fmt.Fprintln(t.out, "FAILED:", row.result)
			}
		}

		if err != nil {
			t.rows = append(t.rows, summaryRow{topic: step.topic, result: "stopped by an error"})
			return fmt.Errorf("%s: %w", step.title, err)
		}
		t.rows = append(t.rows, row)
	}
	return nil
}

// remaining estimates how long the steps from next on take, at the pace of the earlier ones.
func (t *tour) remaining(next int, elapsed time.Duration) time.Duration {
	var done, left time.Duration
	for i, step := range t.steps {
		if i < next {
			done += step.typical
		} else {
			left += step.typical
		}
	}
	if done > 0 {
		left = time.Duration(float64(left) * float64(elapsed) / float64(done))
	}
	return max(left.Round(10*time.Second), 10*time.Second)
}

// summarize prints one line per step and a verdict, and reports whether everything passed.
func (t *tour) summarize(elapsed time.Duration) bool {
	fmt.Fprint(t.out, "\nSummary\n")
	table := tabwriter.NewWriter(t.out, 0, 8, 2, ' ', 0)
	passed := len(t.rows) == len(t.steps) && t.checks.OK()
	for _, row := range t.rows {
		status := "ok"
		if !row.ok {
			status = "FAILED"
			passed = false
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\n", status, row.topic, row.result)
	}

	table.Flush()
	if !passed {
		fmt.Fprintln(t.out, "\nThe demo failed. The output above has the details.")
		return false
	}

	fmt.Fprintf(t.out, "\nAll %d checks passed in %v, on an emulated CPU.\n", len(t.checks.All()), elapsed.Round(time.Second))
	fmt.Fprintln(t.out, "Next: docs/getting-started.md installs Mooring on a cluster.")
	return true
}

// finishTour reports the outcome and returns the exit status.
func (d *demo) finishTour(err error) int {
	if d.tour.json {
		fmt.Println()
		err = errors.Join(err, d.Figures.PrintJSON(os.Stdout))
	}
	if err != nil {
		if d.Agent.Process != nil {
			fmt.Println(d.Agent.Tail())
		}
		fmt.Println("demo:", err)
	}

	if !d.tour.summarize(time.Since(d.Start)) || err != nil {
		return 1
	}
	return 0
}
