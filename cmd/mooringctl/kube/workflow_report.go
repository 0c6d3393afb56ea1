package kube

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/report"
)

func (c *command) workflowReportCommand() *cobra.Command {
	var format, file string
	cmd := &cobra.Command{
		Use:     "report NAME",
		Short:   "Show the report of a finished workflow, with the result of each step",
		Example: "  " + c.name + " chaos workflow report payday-drill -o html --out payday.html",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := reportKey(format, file)
			if err != nil {
				return err
			}
			data, err := c.drillOf(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if key != "" {
				return c.saveReport("workflow "+args[0], data, key, file)
			}
			d, err := report.ReadDrill(data)
			if err != nil {
				return failed("read the report of workflow %q: %w", args[0], err)
			}
			if format == formatJUnit {
				return c.saveJUnit("workflow "+args[0], file, drillSuites(d)...)
			}
			return c.printDrill(d)
		},
	}
	reportFlags(cmd, &format, &file)
	return cmd
}

// drillOf reads the ConfigMap that holds a workflow's report.
func (c *command) drillOf(ctx context.Context, name string) (map[string][]byte, error) {
	s, w, err := c.workflow(ctx, name)
	if err != nil {
		return nil, err
	}
	elsewhere := ""
	if w.Status.ReportURL != "" {
		elsewhere = "; the HTML report is at " + oneLine(w.Status.ReportURL)
	}
	switch {
	case w.Status.Report != "":
	case !w.Status.Phase.Over():
		return nil, failed("workflow %q has not finished: the report is created after it ends", name)
	default:
		return nil, failed("workflow %q has no report in a ConfigMap: it is created after the experiment reports, provided that a step started and the controller can create a ConfigMap in the namespace%s", name, elsewhere)
	}
	once, cancel := c.within(ctx)
	defer cancel()
	var m corev1.ConfigMap
	err = s.Get(once, client.ObjectKey{Namespace: s.namespace, Name: w.Status.Report}, &m)
	switch {
	case apierrors.IsNotFound(err):
		return nil, failed("the report of workflow %q, ConfigMap %q, was deleted%s", name, w.Status.Report, elsewhere)
	case err != nil:
		return nil, c.unread("get configmaps", s.namespace, err)
	}
	return m.BinaryData, nil
}

// printDrill prints a row for each step, followed by a row for each of its experiments.
func (c *command) printDrill(d *report.Drill) error {
	fmt.Fprintf(c.out, "%s: %s\n\n", oneLine(d.Phase), oneLine(d.Text))
	t := table(c.out, "STEP", "STATE", "TOOK", "RTO", "RPO", "MESSAGE")
	for _, s := range d.Steps {
		row(t, s.Name, strings.ToLower(s.State), took(s.Began, s.Ended), "", "", s.Does)
		for _, e := range s.Experiments {
			state, says, rto, rpo := e.Phase, e.Text, "", ""
			if v := e.Verdict; v != nil {
				state, says, rto, rpo = string(v.Outcome), v.Message, rtoOf(*v), rpoOf(*v)
			}
			row(t, "- "+e.Name, state, took(e.Began, e.Ended), rto, rpo, says)
		}
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// took formats the time between two timestamps. It returns "" if either is missing.
func took(began, ended time.Time) string {
	if began.IsZero() || ended.IsZero() {
		return ""
	}
	return screen.Duration(ended.Sub(began).Round(time.Second))
}
