package chaos

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func newReportCommand(c *plugin.Client) *cobra.Command {
	var format, file string
	cmd := &cobra.Command{
		Use:   "report NAME",
		Short: "Show the report of a finished experiment",
		Long: "report shows how an experiment affected the databases, how they recovered and what to improve. The\n" +
			"controller creates the report 90s after the experiment ends. With -o html, the report is a single\n" +
			"printable page with charts. With -o junit, the exit status is 1 if any check did not pass.",
		Example: "  " + c.Name + " chaos report lag -o html --out lag.html",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := reports.Key(format, file)
			if err != nil {
				return err
			}

			s, err := c.Open()
			if err != nil {
				return err
			}

			data, err := readReport(cmd.Context(), c, s, args[0])
			if err != nil {
				return err
			}
			if format == "text" {
				return printReport(c, args[0], data)
			}
			if format == reports.FormatJUnit {
				r, err := report.Read(data)
				if err != nil {
					return plugin.Failf("read the report of experiment %q: %w", args[0], err)
				}
				return reports.SaveJUnit(c, "experiment "+args[0], file, reports.Suite(r))
			}
			return reports.Save(c, "experiment "+args[0], data, key, file)
		},
	}
	reports.AddFlags(cmd, &format, &file)
	return cmd
}

func newCompareCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:     "compare NAME1 NAME2",
		Short:   "Compare the reports of two experiments",
		Example: "  " + c.Name + " chaos compare before-tuning after-tuning",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.Open()
			if err != nil {
				return err
			}

			var all []*report.Report
			for _, name := range args {
				data, err := readReport(cmd.Context(), c, s, name)
				if err != nil {
					return err
				}
				r, err := report.Read(data)
				if err != nil {
					return plugin.Failf("read the report of experiment %q: %w", name, err)
				}
				all = append(all, r)
			}
			return c.Print(map[string]any{"reports": all}, func() error { return printReports(c, args, all...) })
		},
	}
}

// readReport reads the ConfigMap that holds an experiment's report.
func readReport(ctx context.Context, c *plugin.Client, s *plugin.Session, name string) (map[string][]byte, error) {
	var x v1alpha1.ChaosExperiment
	err := resources.Get(ctx, c, s, resources.Known("experiments"), name, &x)
	if err != nil {
		return nil, err
	}

	elsewhere := ""
	if x.Status.ReportURL != "" {
		elsewhere = "; the HTML report is at " + screen.OneLine(x.Status.ReportURL)
	}
	switch {
	case x.Status.Report != "":
	case elsewhere != "":
		return nil, plugin.Failf("the report of experiment %q could not be stored in a ConfigMap in its namespace%s", name, elsewhere)
	case !resources.ExperimentFinished(&x):
		return nil, plugin.Failf("experiment %q has not finished: the report is created 90s after it ends", name)
	case x.Status.EndedAt == nil:
		return nil, plugin.Failf("experiment %q never started (%s), so it has no report", name, x.Status.Phase)
	case x.Spec.Canary != nil && x.Status.Verdict == nil:
		return nil, plugin.Failf("experiment %q has no report yet: it is created after the canary has finished; run `%s wait experiment %[1]s -n %[3]s`",
			name, c.Name, x.Namespace)
	default:
		return nil, plugin.Failf("experiment %q has no report: reports are created 90s after the end, provided that a controller is running and can create a ConfigMap in the namespace", name)
	}
	return reports.Load(ctx, c, s, fmt.Sprintf("experiment %q", name), x.Status.Report, elsewhere)
}

// printReport prints the verdict, the measurements and the recommendations.
func printReport(c *plugin.Client, name string, data map[string][]byte) error {
	r, err := report.Read(data)
	if err != nil {
		return plugin.Failf("read the report of experiment %q: %w", name, err)
	}

	fmt.Fprintln(c.Out, screen.OneLine(r.Verdict.Headline()))
	reports.PrintCanary(c.Out, r.Canary)
	fmt.Fprintln(c.Out)
	if err := printReports(c, []string{name}, r); err != nil {
		return err
	}
	if len(r.Targets) > 0 {
		fmt.Fprintln(c.Out)
	}

	for _, t := range r.Targets {
		fmt.Fprintf(c.Out, "target: pod %s on node %s\n", screen.OneLine(t.Pod), screen.OneLine(t.Node))
	}

	for _, x := range r.Clusters {
		fmt.Fprintf(c.Out, "\ndatabase cluster %s\n  RTO: %s\n  RPO: %s\n", screen.OneLine(x.Title()), screen.OneLine(x.RecoveryTime.Text),
			screen.OneLine(x.DataLoss.Text))
	}

	for _, t := range r.Targets {
		for _, f := range t.Findings {
			fmt.Fprintf(c.Out, "\n%s: %s (%s)\n", screen.OneLine(t.Pod), screen.OneLine(f.Title), screen.OneLine(f.Severity))
			for _, e := range f.Evidence {
				fmt.Fprintf(c.Out, "  %s\n", screen.OneLine(e))
			}
			fmt.Fprintf(c.Out, "  next: %s\n", screen.OneLine(f.Next))
		}
	}

	for _, m := range r.Missing {
		fmt.Fprintf(c.Out, "\nunknown: %s\n", screen.OneLine(m))
	}
	return nil
}

func printReports(c *plugin.Client, names []string, all ...*report.Report) error {
	t := screen.Table(c.Out, append([]string{"METRIC"}, names...)...)
	for _, line := range report.Table(all...) {
		cells := make([]any, len(line))
		for i, cell := range line {
			cells[i] = cell
		}
		screen.Row(t, cells...)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}
