package diagnose

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// NewIncidentsCommand returns the incidents command.
func NewIncidentsCommand(c *plugin.Client) *cobra.Command {
	var w window
	cmd := command(c, &cobra.Command{
		Use:   "incidents [POD]",
		Short: "List past and ongoing incidents",
		Long: "incidents lists each episode of a warning or critical finding, also of pods that have moved or were\n" +
			"deleted. For one pod, -o wide adds the evidence and the blocker chains.",
		Example: "  " + c.Name + " incidents -n shop\n  " + c.Name + " incidents -n shop orders-0 --since 7d -o wide",
	}, func(ctx context.Context, r *request) error {
		if err := w.apply(r); err != nil {
			return err
		}
		return show(ctx, r, query.KindIncidents, r.spec, r.incidents)
	})
	w.addFlags(cmd, day)
	return cmd
}

func (r *request) incidents(reply *query.Reply) []string {
	byName := map[string]*agentpb.Incidents{}
	for _, in := range reply.Instances {
		if found := in.Diagnosis.Value.GetIncidents(); found != nil {
			found.Items = append(found.Items, byName[in.Name].GetItems()...) // servers in one container share a name
			byName[in.Name] = found
		}
	}
	if len(byName) == 0 {
		return nil
	}

	view := screen.Diagnosis{Columns: screen.Columns(r.Out, 110), Zone: time.Local, Brief: r.Format != "wide" || r.spec.Pod == ""}
	return []string{view.Incidents(byName), verdict.Basis{NotChecked: unread(reply)}.Omissions()}
}

// unread names the servers whose incidents the list lacks.
func unread(reply *query.Reply) (names []string) {
	for _, in := range reply.Instances {
		if in.Error != "" {
			names = append(names, screen.Clean(in.Name))
		}
	}
	for _, node := range reply.MissingNodes {
		names = append(names, "node "+screen.Clean(node))
	}
	return names
}
