// Package inspect implements the commands inspect, which scores database clusters, and index-plan.
package inspect

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const help = `inspect checks each database cluster and gives it a score from 0 to 100: the weighted share of the checks that
passed. A check that cannot run is listed as not checked, and earns no points.

With -o wide, or for a single cluster, it also prints the weight, evidence and remedy of each check.
-o html prints one self-contained page.

--audit adds the checks of settings, accounts, schemas, workload, backups and placement, with a score of their own
and what has changed since the last inspection. Most of them need spec.probe.inspect in the policy. The agents then
read the servers again. With --cached or -A, they return their daily results. -A names no account, table or statement.

The command requires the ClusterRole mooring-diagnose in the namespace. For -A, it requires that role in
Mooring's own namespace.`

type options struct {
	policy        string
	minimum       int
	audit, cached bool
	since         time.Duration
}

// NewCommand returns the inspect command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "inspect",
		Short: "Check and score database clusters",
		Long:  help,
		Example: "  " + c.Name + " inspect --policy orders\n  " + c.Name + " inspect -A --fail-below 80 -o html > inspection.html\n  " +
			c.Name + " inspect --audit --policy orders --since 720h",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil {
				return err
			}
			result, err := fetch(cmd.Context(), c, o)
			if err != nil {
				return err
			}
			if err := c.Print(result, func() error { return printInspection(c, result, o.audit) }); err != nil {
				return err
			}
			return plugin.Conclude(judge(result, o.minimum))
		},
	}
	cmd.Flags().StringVar(&o.policy, "policy", "", "only the clusters of this DatabasePolicy, or with --audit of this database")
	cmd.Flags().IntVar(&o.minimum, "fail-below", 0,
		"exit with status 1 if a cluster has less than this `SCORE`, if none is found, or if a database has no policy")
	cmd.Flags().BoolVar(&o.audit, "audit", false, "also check settings, accounts, schemas, workload, backups and placement")
	cmd.Flags().BoolVar(&o.cached, "cached", false, "with --audit, use the latest results instead of reading the servers")
	cmd.Flags().DurationVar(&o.since, "since", 0,
		"with --audit, list the changes of this period instead of those since the last inspection")
	return cmd
}

func (o options) validate() error {
	switch {
	case o.minimum < 0 || o.minimum > 100:
		return plugin.Invalidf("invalid --fail-below %d: use a score from 0 to 100", o.minimum)
	case o.since < 0:
		return plugin.Invalidf("invalid --since %v: use a positive duration, such as 720h", o.since)
	case !o.audit && (o.cached || o.since != 0):
		return plugin.Invalidf("--cached and --since apply only to an audit: add --audit")
	}
	return nil
}

func fetch(ctx context.Context, c *plugin.Client, o options) (*query.Inspection, error) {
	s, err := c.Open()
	if err != nil {
		return nil, err
	}

	namespace := s.QueryScope(c.AllNamespaces)
	explain := func(err error) error { return c.APIError("inspect", fmt.Errorf("%w%s", err, c.NamespaceHint())) }

	if !o.audit {
		result, err := query.KindInspect.Ask(ctx, c.Queries(s), namespace, query.PolicyRequest{Policy: o.policy})
		if err != nil {
			return nil, explain(err)
		}
		return result, nil
	}

	spec := query.AuditRequest{Policy: o.policy, Refresh: !o.cached && !c.AllNamespaces}
	if o.since > 0 {
		spec.ChangesSince = new(metav1.NewTime(time.Now().Add(-o.since)))
	}

	notice := "waiting for the agents, which read large servers slowly; --cached shows the latest results"
	return poll(ctx, c, spec, notice, func(spec query.AuditRequest) (*query.Inspection, bool, error) {
		result, err := query.KindAudit.Ask(ctx, c.Queries(s), namespace, spec)
		if err != nil {
			return nil, false, explain(err)
		}
		return result, result.Running, nil
	})
}

func printInspection(c *plugin.Client, result *query.Inspection, audit bool) error {
	if c.Format == "html" {
		return document.WriteInspection(result, c.Out)
	}
	if pods := result.Undeclared; len(pods) > 0 {
		fmt.Fprintf(c.ErrOut, "database pods without a policy are not checked (%d, such as %s): run `%s adopt`\n",
			len(pods), screen.OneLine(pods[0]), c.Name)
	}
	if len(result.Clusters) == 0 {
		fmt.Fprintln(c.ErrOut, "no DatabasePolicy found: choose a namespace with -n, or all with -A")
		return nil
	}

	titles := []string{"CLUSTER", "SCORE"}
	if audit {
		titles = append(titles, "AUDIT")
	}

	t := screen.Table(c.Out, append(titles, "FAILED", "NOT CHECKED")...)
	for _, x := range result.Clusters {
		cells := []any{x.Title(), x.Score}
		if audit {
			cells = append(cells, auditScore(x))
		}
		screen.Row(t, append(cells, x.AllChecksWith(query.CheckFailed), x.AllChecksWith(query.CheckUnknown))...)
	}
	if c.Format == "wide" || len(result.Clusters) == 1 {
		for _, x := range result.Clusters {
			printChecks(t, x)
			if x.Audit != nil {
				printAudit(t, x, c.Format == "wide")
			}
		}
	}
	return t.Flush()
}

func printChecks(t io.Writer, x query.InspectedCluster) {
	fmt.Fprintf(t, "\n%s:\nCHECK\tWEIGHT\tRESULT\tEVIDENCE\n", screen.OneLine(x.Title()))
	for _, check := range x.Checks {
		printCheck(t, check)
	}
}

// printCheck takes further lines that are safe to print.
func printCheck(t io.Writer, check query.InspectionCheck, items ...string) {
	var lines []string
	for _, line := range check.Evidence {
		lines = append(lines, screen.OneLine(line))
	}
	lines = append(lines, items...)
	if check.Remedy != "" {
		lines = append(lines, "Remedy: "+screen.OneLine(check.Remedy))
	}
	fmt.Fprintf(t, "%s\t%d\t%s\t%s\n", check.Name, check.Weight, check.Result, strings.Join(lines, "\n\t\t\t"))
}
