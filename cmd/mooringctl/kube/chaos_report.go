package kube

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// reportWithin is how long to wait for a report. The controller observes the databases for 90s after the
// experiment, and waits up to another minute for unresponsive agents.
const reportWithin = 4 * time.Minute

func (c *command) chaosReportCommand() *cobra.Command {
	var format, file string
	cmd := &cobra.Command{
		Use:   "report NAME",
		Short: "Show the report of a finished experiment",
		Long: "report shows how an experiment affected the databases, how they recovered and what to improve. The\n" +
			"controller creates the report 90s after the experiment ends. With -o html, the report is a single\n" +
			"printable page with charts. With -o junit, the exit status is 1 if any check did not pass.",
		Example: "  " + c.name + " chaos report lag -o html --out lag.html",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := reportKey(format, file)
			if err != nil {
				return err
			}
			s, err := c.open()
			if err != nil {
				return err
			}
			data, err := c.reportOf(cmd.Context(), s, args[0])
			if err != nil {
				return err
			}
			if format == "text" {
				return c.printReport(args[0], data)
			}
			if format == formatJUnit {
				r, err := report.Read(data)
				if err != nil {
					return failed("read the report of experiment %q: %w", args[0], err)
				}
				return c.saveJUnit("experiment "+args[0], file, reportSuite(r))
			}
			return c.saveReport("experiment "+args[0], data, key, file)
		},
	}
	reportFlags(cmd, &format, &file)
	return cmd
}

func reportFlags(cmd *cobra.Command, format, file *string) {
	cmd.Flags().StringVarP(format, "output", "o", "text", "output format: text, html, json or junit")
	cmd.Flags().StringVar(file, "out", "", "file to write to (default: standard output)")
}

// reportKey returns the ConfigMap key of a report format, or "" for the formats that the CLI renders
// itself.
func reportKey(format, file string) (string, error) {
	key, ok := map[string]string{"text": "", formatJUnit: "", "html": report.HTMLKey, "json": report.JSONKey}[format]
	if !ok {
		return "", fmt.Errorf("invalid --output %q: use text, html, json or junit", format)
	}
	if format == "text" && file != "" {
		return "", errors.New("--out requires -o html, -o json or -o junit")
	}
	return key, nil
}

func (c *command) chaosCompareCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "compare NAME1 NAME2",
		Short:   "Compare the reports of two experiments",
		Example: "  " + c.name + " chaos compare before-tuning after-tuning",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.open()
			if err != nil {
				return err
			}
			var all []*report.Report
			for _, name := range args {
				data, err := c.reportOf(cmd.Context(), s, name)
				if err != nil {
					return err
				}
				r, err := report.Read(data)
				if err != nil {
					return failed("read the report of experiment %q: %w", name, err)
				}
				all = append(all, r)
			}
			return c.show(map[string]any{"reports": all}, func() error { return c.printReports(args, all...) })
		},
	}
}

// reportOf reads the ConfigMap that holds an experiment's report.
func (c *command) reportOf(ctx context.Context, s *session, name string) (map[string][]byte, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	var x v1alpha1.ChaosExperiment
	if err := s.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: name}, &x); err != nil {
		if apierrors.IsNotFound(err) {
			return nil, failed("there is no experiment %q%s", name, c.inside(s))
		}
		return nil, c.explain("get chaosexperiments", err)
	}
	elsewhere := ""
	if x.Status.ReportURL != "" {
		elsewhere = "; the HTML report is at " + oneLine(x.Status.ReportURL)
	}
	switch {
	case x.Status.Report != "":
	case elsewhere != "":
		return nil, failed("the report of experiment %q could not be stored in a ConfigMap in its namespace%s", name, elsewhere)
	case !experimentOver(&x):
		return nil, failed("experiment %q has not finished: the report is created 90s after it ends", name)
	case x.Status.EndedAt == nil:
		return nil, failed("experiment %q never started (%s), so it has no report", name, x.Status.Phase)
	case x.Spec.Canary != nil && x.Status.Verdict == nil:
		return nil, failed("experiment %q has no report yet: it is created after the canary has finished; run `%s wait experiment %[1]s -n %[3]s`",
			name, c.name, x.Namespace)
	default:
		return nil, failed("experiment %q has no report: reports are created 90s after the end, provided that a controller is running and can create a ConfigMap in the namespace", name)
	}
	var m corev1.ConfigMap
	err := s.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: x.Status.Report}, &m)
	switch {
	case apierrors.IsNotFound(err):
		return nil, failed("the report of experiment %q, ConfigMap %q, was deleted%s", name, x.Status.Report, elsewhere)
	case err != nil:
		return nil, c.unread("get configmaps", s.namespace, err)
	}
	return m.BinaryData, nil
}

// followReport waits for the report of a finished experiment and prints its location and verdict. It
// fails if the databases did not recover. A missing report is not an error.
func (c *command) followReport(ctx context.Context, s *session, x *v1alpha1.ChaosExperiment) error {
	if x.Spec.Canary != nil {
		return c.followCanary(ctx, s, x)
	}
	show := fmt.Sprintf("%s chaos report %s -n %s", c.name, x.Name, x.Namespace)
	fmt.Fprintln(c.out, "experiment finished; observing the recovery for 90s before the report is written")
	patient, cancel := context.WithTimeout(ctx, reportWithin)
	defer cancel()
	last := x.DeepCopy()
	err := c.follow(patient, &follower{session: s, object: x, list: &v1alpha1.ChaosExperimentList{}, seen: func(o client.Object) progress {
		if now, ok := o.(*v1alpha1.ChaosExperiment); ok {
			last = now.DeepCopy()
		}
		if last.Status.Report != "" || last.Status.ReportURL != "" {
			return over
		}
		return going
	}})
	last.DeepCopyInto(x)
	if err != nil {
		fmt.Fprintf(c.errOut, "the report is not ready yet: run `%s` later to see the report, or why it is missing\n", show)
		return nil
	}
	if x.Status.ReportURL != "" {
		fmt.Fprintf(c.out, "the report is at %s\n", oneLine(x.Status.ReportURL))
	}
	if x.Status.Report == "" {
		return nil
	}
	fmt.Fprintf(c.out, "the report is in ConfigMap %s: view it with `%s`, or add `-o html --out %s.html` to save it as HTML\n", x.Status.Report, show, x.Name)
	there := *s
	there.namespace = x.Namespace
	data, err := c.reportOf(ctx, &there, x.Name)
	var r *report.Report
	if err == nil {
		r, err = report.Read(data)
	}
	if err != nil {
		fmt.Fprintf(c.errOut, "cannot show the verdict: %v\n", err)
		return nil
	}
	fmt.Fprintln(c.out, oneLine(r.Verdict.Text))
	if r.Verdict.Outcome == "notRecovered" || r.Verdict.Outcome == "failed" {
		return failed("experiment %s ended with verdict %s", x.Name, r.Verdict.Outcome)
	}
	return nil
}

func (c *command) saveReport(of string, data map[string][]byte, key, file string) error {
	text, err := report.Unpack(data, key)
	if err != nil {
		return failed("read the report of %s: %w", of, err)
	}
	if file == "" {
		if _, err := c.out.Write(text); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		return nil
	}
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return failed("write report: %w", err)
	}
	fmt.Fprintf(c.out, "saved the report of %s to %s\n", of, file)
	return nil
}

// printReport prints the verdict, the measurements and the recommendations.
func (c *command) printReport(name string, data map[string][]byte) error {
	r, err := report.Read(data)
	if err != nil {
		return failed("read the report of experiment %q: %w", name, err)
	}
	fmt.Fprintln(c.out, oneLine(r.Verdict.Text))
	printCanary(c.out, r.Canary)
	fmt.Fprintln(c.out)
	if err := c.printReports([]string{name}, r); err != nil {
		return err
	}
	for _, x := range r.Clusters {
		fmt.Fprintf(c.out, "\ndatabase cluster %s\n  RTO: %s\n  RPO: %s\n", oneLine(x.Name), oneLine(x.RecoveryTime.Text), oneLine(x.DataLoss.Text))
	}
	for _, t := range r.Targets {
		for _, f := range t.Findings {
			fmt.Fprintf(c.out, "\n%s: %s (%s)\n", oneLine(t.Pod), oneLine(f.Title), oneLine(f.Severity))
			for _, e := range f.Evidence {
				fmt.Fprintf(c.out, "  %s\n", oneLine(e))
			}
			fmt.Fprintf(c.out, "  next: %s\n", oneLine(f.Next))
		}
	}
	for _, m := range r.Missing {
		fmt.Fprintf(c.out, "\nunknown: %s\n", oneLine(m))
	}
	return nil
}

func (c *command) printReports(names []string, all ...*report.Report) error {
	t := table(c.out, append([]string{"METRIC"}, names...)...)
	for _, line := range report.Table(all...) {
		cells := make([]any, len(line))
		for i, cell := range line {
			cells[i] = cell
		}
		row(t, cells...)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}
