package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	summedStatements = 5
	// maxListedMembers is the size of a database up to which healthy members are listed.
	maxListedMembers = 12
)

// NewCommand returns the diagnose command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var w window
	cmd := command(c, &cobra.Command{
		Use:   "diagnose [POD]",
		Short: "Show what slows a database down, with evidence and next steps",
		Long: "diagnose prints the findings and blockers of each instance, and compares gateways and data nodes. For\n" +
			"one instance, or with -o wide, it adds the top statements and what was and was not measured.\n" +
			"After a restart, it shows why the container ended, and the last errors in its log if you may read it.\n" +
			"Agents keep 14 days of history. -o html prints one self-contained page with charts.",
		Example: "  " + c.Name + " diagnose -n shop\n  " + c.Name + " diagnose -n shop orders-0 --at 03:15 --since 15m",
	}, func(ctx context.Context, r *request) error {
		if err := w.apply(r); err != nil {
			return err
		}
		if c.Format == "html" {
			return r.exportHTML(ctx)
		}
		return show(ctx, r, query.KindDiagnose, r.spec, r.diagnosis)
	})
	w.addFlags(cmd, defaultWindow)
	return cmd
}

func (r *request) diagnosis(reply *query.Reply) (sections []string) {
	view := screen.Diagnosis{
		Columns: screen.Columns(r.Out, 110), Zone: time.Local, Wide: r.Format == "wide",
		Brief: len(reply.Instances) > 1 && r.Format != "wide", Past: r.spec.At != nil,
	}
	summary := screen.DatabaseView{Columns: view.Columns, Statements: summedStatements, Wide: !view.Brief}
	omitted := map[string]bool{}
	for _, d := range reply.Databases {
		lines := summary.Lines(d)
		if len(d.Shards) == 1 && d.Shards[0].Severity == "" && len(d.Members()) <= maxListedMembers {
			lines = lines[:slices.Index(lines, "")] // the members' own sections have the rest
		}
		sections = append(sections, strings.Join(lines, "\n"))
		if view.Brief {
			omitQuietMembers(d, omitted)
		}
	}

	for _, l := range reply.Layers {
		omitDataNodes(l.Value, omitted)
		sections = append(sections, view.Layers(l.Value))
	}

	for _, in := range reply.Instances {
		if omitted[in.Name] && in.Termination == nil && in.Sessions.Value == nil {
			continue
		}
		view.Ended = in.Termination != nil
		sections = append(sections, r.termination(in.Termination),
			view.Instance(in.Name, in.Diagnosis.Value, in.Sessions.Value.GetBlocking()))
	}
	if len(omitted) > 0 {
		sections = append(sections, fmt.Sprintf("%d members have no problems: use -o wide to list them.", len(omitted)))
	}
	return sections
}

func omitQuietMembers(d *query.Database, omitted map[string]bool) {
	members := d.Members()
	if len(members) <= maxListedMembers {
		return
	}
	for _, m := range members {
		found := slices.ContainsFunc(d.Findings, func(f query.MemberFinding) bool { return f.Member == m.Name })
		if m.Health == agentpb.HealthOK && !found {
			omitted[m.Name] = true
		}
	}
}

func omitDataNodes(l *agentpb.Layers, omitted map[string]bool) {
	l.DataNodes = slices.DeleteFunc(l.DataNodes, func(m *agentpb.LayerMember) bool { return omitted[m.GetName()] })
	for _, g := range l.Gateways {
		if len(omitted) > 0 && len(g.Backends) > maxListedMembers {
			g.Backends = []string{fmt.Sprint(len(g.Backends), " data nodes")}
		}
	}
}
