package workflow

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/report"
)

func newReportCommand(c *plugin.Client) *cobra.Command {
	var format, file string
	cmd := &cobra.Command{
		Use:     "report NAME",
		Short:   "Show the report of a finished workflow, with the result of each step",
		Example: "  " + c.Name + " chaos workflow report payday-drill -o html --out payday.html",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := reports.Key(format, file)
			if err != nil {
				return err
			}

			data, err := readReport(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if key != "" {
				return reports.Save(c, "workflow "+args[0], data, key, file)
			}

			d, err := report.ReadDrill(data)
			if err != nil {
				return plugin.Failf("read the report of workflow %q: %w", args[0], err)
			}
			if format == reports.FormatJUnit {
				return reports.SaveJUnit(c, "workflow "+args[0], file, reports.WorkflowSuites(d)...)
			}
			return printReport(c, d)
		},
	}
	reports.AddFlags(cmd, &format, &file)
	return cmd
}

// readReport reads the ConfigMap that holds a workflow's report.
func readReport(ctx context.Context, c *plugin.Client, name string) (map[string][]byte, error) {
	s, w, err := getWorkflow(ctx, c, name)
	if err != nil {
		return nil, err
	}

	elsewhere := ""
	if w.Status.ReportURL != "" {
		elsewhere = "; the HTML report is at " + screen.OneLine(w.Status.ReportURL)
	}

	switch {
	case w.Status.Report != "":
	case !w.Status.Phase.Over():
		return nil, plugin.Failf("workflow %q has not finished: the report is created after it ends", name)
	default:
		return nil, plugin.Failf("workflow %q has no report in a ConfigMap: it is created after the experiment reports, provided that a step started and the controller can create a ConfigMap in the namespace%s", name, elsewhere)
	}
	return reports.Load(ctx, c, s, fmt.Sprintf("workflow %q", name), w.Status.Report, elsewhere)
}

// printReport prints a row for each step, followed by a row for each of its experiments.
func printReport(c *plugin.Client, d *report.Drill) error {
	fmt.Fprintf(c.Out, "%s: %s\n\n", screen.OneLine(d.Phase), screen.OneLine(d.Text))
	t := screen.Table(c.Out, "STEP", "STATE", "TOOK", "RTO", "RPO", "MESSAGE")
	for _, s := range d.Steps {
		screen.Row(t, s.Name, strings.ToLower(s.State), elapsed(s.Began, s.Ended), "", "", s.Does)
		for _, e := range s.Experiments {
			state := e.Phase
			message := e.Text
			rto := ""
			rpo := ""
			if v := e.Verdict; v != nil {
				state = string(v.Outcome)
				message = v.Message
				rto = resources.RTO(*v)
				rpo = resources.RPO(*v)
			}
			screen.Row(t, "- "+e.Name, state, elapsed(e.Began, e.Ended), rto, rpo, message)
		}
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// elapsed formats the time between two timestamps. It returns "" if either is missing.
func elapsed(started, ended time.Time) string {
	if started.IsZero() || ended.IsZero() {
		return ""
	}
	return units.ExactDuration(ended.Sub(started).Round(time.Second))
}
