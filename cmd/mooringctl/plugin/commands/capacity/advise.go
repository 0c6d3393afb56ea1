package capacity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const adviseHelp = `advise shows the recommended limits of capacity, which are based on a week of usage. The largest
savings, as a share of all listed limits, come first. Instances that need more resources come last.
The command also says which instances have too little data.

PARTNER is an instance on the same node that is busy at different hours, so the two can share CPUs.
Recommendations are not applied automatically. To see the calculation, run ` + "`mooringctl advise`" + ` on
the node.`

var adviceHead = []string{"NAMESPACE", "POD", "NODE", "CPU", "ADVISED", "MEMORY", "ADVISED", "PARTNER"}

// Advice is the output of advise, with the largest savings first.
type Advice struct {
	Items []recommendation `json:"items"`
	// Young has the hours of data that each instance still needs, by "namespace/pod".
	Young map[string]int `json:"young,omitempty"`
	// Silent maps each node whose agent could not be read to the error.
	Silent map[string]string `json:"silent"`
}

// recommendation is the recommended size of an instance.
type recommendation struct {
	Namespace    string  `json:"namespace"`
	Pod          string  `json:"pod"`
	Node         string  `json:"node"`
	CPU          size    `json:"cpu,omitzero"`
	Memory       size    `json:"memory,omitzero"`
	Partner      string  `json:"partner,omitempty"`
	PartnerShare float64 `json:"partnerShare,omitempty"`
}

// size is a current limit and the recommended limit, in cores or bytes.
type size struct {
	Limit   float64 `json:"limit"`
	Advised float64 `json:"advised"`
}

// NewAdviseCommand returns the advise command.
func NewAdviseCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:     "advise",
		Short:   "Recommend CPU and memory limits for instances on all nodes",
		Long:    adviseHelp,
		Example: "  " + c.Name + " advise -A\n  " + c.Name + " advise -n shop -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return advise(cmd.Context(), c)
		},
	}
}

func advise(ctx context.Context, c *plugin.Client) error {
	s, err := c.Open()
	if err != nil {
		return err
	}

	result, err := fetch(ctx, c, s, "", c.AllNamespaces)
	if errors.Is(err, query.ErrForbidden) && !c.AllNamespaces {
		result, err = fetchAsAdministrator(ctx, c, s, err)
	}

	if err != nil {
		return queryError(c, err)
	}

	err = c.Print(adviceOf(result), func() error { return printAdvice(c, result) })
	if err == nil && len(result.Instances) == 0 && len(result.Silent) > 0 {
		return plugin.Failf("no agent reported an instance: run `%s status` to check them", c.Name)
	}

	return err
}

// fetchAsAdministrator serves a user who has the role mooring-doctor, but none in the namespace itself.
func fetchAsAdministrator(ctx context.Context, c *plugin.Client, s *plugin.Session, forbidden error) (*query.Capacity, error) {
	all, err := fetch(ctx, c, s, "", true)
	if err != nil {
		return nil, forbidden
	}

	foreign := func(in query.InstanceCapacity) bool { return in.Namespace != s.Namespace }
	all.Instances = slices.DeleteFunc(all.Instances, foreign)

	return all, nil
}

func adviceOf(result *query.Capacity) Advice {
	advice := Advice{
		Items:  []recommendation{},
		Young:  map[string]int{},
		Silent: map[string]string{},
	}

	maps.Copy(advice.Silent, result.Silent)

	for _, in := range result.Young() {
		advice.Young[in.Name()] = in.MissingHours
	}

	for _, in := range result.Advice() {
		advice.Items = append(advice.Items, recommendationOf(in))
	}

	return advice
}

func recommendationOf(in query.InstanceCapacity) recommendation {
	r := recommendation{
		Namespace:    in.Namespace,
		Pod:          in.Pod,
		Node:         in.Node,
		Partner:      in.Partner,
		PartnerShare: in.PartnerShare,
	}

	if in.AdvisedMillicores > 0 {
		r.CPU.Limit = float64(in.CPU.Limited) / 1000
		r.CPU.Advised = float64(in.AdvisedMillicores) / 1000
	}

	if in.AdvisedMemoryBytes > 0 {
		r.Memory.Limit = float64(in.Memory.Limited)
		r.Memory.Advised = float64(in.AdvisedMemoryBytes)
	}

	return r
}

func adviceRow(table io.Writer, in query.InstanceCapacity) {
	r := recommendationOf(in)

	partner := r.Partner
	if partner != "" {
		partner += fmt.Sprintf(" (%.0f%%)", 100*r.PartnerShare)
	}

	screen.Row(table, r.Namespace, r.Pod, r.Node,
		coresText(r.CPU.Limit), coresText(r.CPU.Advised), memoryText(r.Memory.Limit), memoryText(r.Memory.Advised), partner)
}

func printAdvice(c *plugin.Client, result *query.Capacity) error {
	var millicores, bytes int64
	var more int

	advised := result.Advice()
	if len(advised) > 0 {
		table := screen.Table(c.Out, adviceHead...)

		for _, in := range advised {
			adviceRow(table, in)

			cpu, memory := in.Savings()
			millicores += max(0, cpu)
			bytes += max(0, memory)

			if cpu < 0 || memory < 0 {
				more++
			}
		}

		err := table.Flush()
		if err != nil {
			return fmt.Errorf("print: %w", err)
		}

		fmt.Fprintln(c.Out)
	}

	switch {
	case len(result.Instances) == 0:
		fmt.Fprintln(c.Out, "No database was found.")
	case len(advised) == 0 && len(result.Young()) == len(result.Instances):
		fmt.Fprintln(c.Out, "No advice yet.")
	default:
		fmt.Fprintf(c.Out, "possible savings: CPU %s, memory %s; instances that need more: %d\n",
			cmp.Or(coresText(float64(millicores)/1000), "0"), cmp.Or(memoryText(float64(bytes)), "0"), more)
	}

	for _, gap := range result.UsageGaps() {
		fmt.Fprintln(c.ErrOut, screen.OneLine(gap))
	}

	return nil
}

// coresText and memoryText return "" for 0, which means that there is no recommendation.
func coresText(v float64) string {
	if v == 0 {
		return ""
	}

	return screen.Cores(&v)
}

func memoryText(v float64) string {
	if v == 0 {
		return ""
	}

	return units.Size(int64(v))
}
