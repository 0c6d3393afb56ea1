// Package advise implements the advise command, which collects sizing recommendations from all agents.
package advise

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// recommendation is the recommended size of an instance, based on a week of usage.
type recommendation struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Node      string `json:"node"`
	CPU       size   `json:"cpu,omitzero"`
	Memory    size   `json:"memory,omitzero"`
	// Partner is the instance on the same node whose busy hours overlap least with this one's.
	// PartnerShare is the fraction of their summed CPU peaks that they save by sharing CPUs.
	Partner      string  `json:"partner,omitempty"`
	PartnerShare float64 `json:"partnerShare,omitempty"`
}

// size is a current limit and the recommended limit, in cores or bytes.
type size struct {
	Limit   float64 `json:"limit"`
	Advised float64 `json:"advised"`
}

// savings is negative if the instance needs a higher limit.
func (s size) savings() float64 { return s.Limit - s.Advised }

// Result is the output of advise, with the largest savings first.
type Result struct {
	Items []*recommendation `json:"items"`
	// Silent maps each node whose agent could not be read to the error.
	Silent map[string]string `json:"silent"`
}

// NewCommand returns the advise command.
func NewCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "advise",
		Short: "Recommend CPU and memory limits for instances on all nodes",
		Long: "advise collects sizing recommendations from the agents on all nodes, based on a week of usage. The\n" +
			"largest savings, as a share of all listed limits, come first. Instances that need more resources\n" +
			"come last.\n\n" +
			"PARTNER is an instance on the same node that is busy at different hours, so the two can share CPUs.\n" +
			"Recommendations are not applied automatically. To see the calculation, run `mooringctl advise` on\n" +
			"the node.",
		Example: "  " + c.Name + " advise -A\n  " + c.Name + " advise -n shop -o json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), c) },
	}
}

func run(ctx context.Context, c *plugin.Client) error {
	s, err := c.Open()
	if err != nil {
		return err
	}
	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()
	agents, err := system.Pods(requestCtx, c, s, system.AgentName)
	if err != nil {
		return c.APIError("list pods of "+c.SystemNamespace, err)
	}
	if len(agents) == 0 {
		return plugin.Failf("no agents found in namespace %q: check that Mooring is installed there, or set --system-namespace", c.SystemNamespace)
	}
	all := &Result{Items: []*recommendation{}, Silent: map[string]string{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	var first error
	slots := make(chan struct{}, system.MaxConcurrentQueries)
	for i := range agents {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			found, err := adviceOf(ctx, c, s, &agents[i])
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				first = cmp.Or(first, err)
				all.Silent[agents[i].Spec.NodeName] = err.Error()
			}
			all.Items = append(all.Items, found...)
		})
	}
	wg.Wait()
	if len(all.Silent) == len(agents) {
		return first
	}
	if !c.AllNamespaces {
		all.Items = slices.DeleteFunc(all.Items, func(a *recommendation) bool { return a.Namespace != s.Namespace })
	}
	all.sort()
	return c.Print(all, func() error { return printAdvice(c, all) })
}

// adviceOf reads only the sizing metrics of an agent. Its full metrics are about a thousand times
// larger.
func adviceOf(ctx context.Context, c *plugin.Client, s *plugin.Session, agent *corev1.Pod) ([]*recommendation, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	f, err := system.ReadMetricsAt(ctx, c, s, agent, "metrics/advice",
		"mooring_instance_advised_", "mooring_instance_spare_", "mooring_instance_partner_")
	if err != nil {
		return nil, err
	}
	of := map[string]*recommendation{}
	for name, note := range map[string]func(a *recommendation, v float64, partner string){
		"mooring_instance_advised_cpu_cores":    func(a *recommendation, v float64, _ string) { a.CPU.Advised, a.CPU.Limit = v, a.CPU.Limit+v },
		"mooring_instance_spare_cpu_cores":      func(a *recommendation, v float64, _ string) { a.CPU.Limit += v },
		"mooring_instance_advised_memory_bytes": func(a *recommendation, v float64, _ string) { a.Memory.Advised, a.Memory.Limit = v, a.Memory.Limit+v },
		"mooring_instance_spare_memory_bytes":   func(a *recommendation, v float64, _ string) { a.Memory.Limit += v },
		"mooring_instance_partner_ratio":        func(a *recommendation, v float64, partner string) { a.Partner, a.PartnerShare = partner, v },
	} {
		for _, m := range f[name].GetMetric() {
			id := system.Label(m, "instance")
			if of[id] == nil {
				of[id] = &recommendation{Namespace: system.Label(m, "namespace"), Pod: cmp.Or(system.Label(m, "pod"), id), Node: agent.Spec.NodeName}
			}
			note(of[id], m.GetGauge().GetValue(), system.Label(m, "partner"))
		}
	}
	return slices.Collect(maps.Values(of)), nil
}

// sort puts the largest savings first. CPU and memory savings each count as a fraction of all listed
// limits.
func (l *Result) sort() {
	var cpu, memory float64
	for _, a := range l.Items {
		cpu, memory = cpu+a.CPU.Limit, memory+a.Memory.Limit
	}
	share := func(a *recommendation) float64 {
		return a.CPU.savings()/max(cpu, 1e-3) + a.Memory.savings()/max(memory, 1)
	}
	slices.SortFunc(l.Items, func(a, b *recommendation) int {
		return cmp.Or(cmp.Compare(share(b), share(a)), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})
}

func printAdvice(c *plugin.Client, l *Result) error {
	t := screen.Table(c.Out, "NAMESPACE", "POD", "NODE", "CPU", "ADVISED", "MEMORY", "ADVISED", "PARTNER")
	var cpu, memory float64
	more := 0
	for _, a := range l.Items {
		partner := a.Partner
		if partner != "" {
			partner += fmt.Sprintf(" (%.0f%%)", 100*a.PartnerShare)
		}
		screen.Row(t, a.Namespace, a.Pod, a.Node, coresText(a.CPU.Limit), coresText(a.CPU.Advised), memoryText(a.Memory.Limit), memoryText(a.Memory.Advised), partner)
		cpu, memory = cpu+max(0, a.CPU.savings()), memory+max(0, a.Memory.savings())
		if a.CPU.savings() < 0 || a.Memory.savings() < 0 {
			more++
		}
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	fmt.Fprintf(c.Out, "\npossible savings: CPU %s, memory %s; instances that need more: %d\n", cmp.Or(coresText(cpu), "0"), cmp.Or(memoryText(memory), "0"), more)
	if len(l.Silent) > 0 {
		nodes := slices.Sorted(maps.Keys(l.Silent))
		fmt.Fprintf(c.ErrOut, "no data from %d nodes whose agents are outdated or not responding: %s; run `%s doctor NODE` for details\n", len(nodes), strings.Join(nodes[:min(8, len(nodes))], ", "), c.Name)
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
