package kube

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

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// agentsAtOnce limits how many agents are queried concurrently.
const agentsAtOnce = 16

// advised is the recommended size of an instance, based on a week of usage.
type advised struct {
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

// saves is negative if the instance needs a higher limit.
func (s size) saves() float64 { return s.Limit - s.Advised }

// adviceList is the output of advise, with the largest savings first.
type adviceList struct {
	Items []*advised `json:"items"`
	// Silent maps each node whose agent could not be read to the error.
	Silent map[string]string `json:"silent"`
}

func (c *command) adviseCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "advise",
		Short: "Recommend CPU and memory limits for instances on all nodes",
		Long: "advise collects sizing recommendations from the agents on all nodes, based on a week of usage. The\n" +
			"largest savings, as a share of all listed limits, come first. Instances that need more resources\n" +
			"come last.\n\n" +
			"PARTNER is an instance on the same node that is busy at different hours, so the two can share CPUs.\n" +
			"Recommendations are not applied automatically. To see the calculation, run `mooringctl advise` on\n" +
			"the node.",
		Example: "  " + c.name + " advise -A\n  " + c.name + " advise -n shop -o json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.advise(cmd.Context()) },
	}
}

func (c *command) advise(ctx context.Context) error {
	s, err := c.open()
	if err != nil {
		return err
	}
	once, cancel := c.within(ctx)
	defer cancel()
	agents, err := c.systemPods(once, s, agentName)
	if err != nil {
		return c.explain("list pods of "+c.system, err)
	}
	if len(agents) == 0 {
		return failed("no agents found in namespace %q: check that Mooring is installed there, or set --system-namespace", c.system)
	}
	all := &adviceList{Items: []*advised{}, Silent: map[string]string{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	var first error
	turns := make(chan struct{}, agentsAtOnce)
	for i := range agents {
		wg.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			found, err := c.adviceOf(ctx, s, &agents[i])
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
	if !c.allNamespaces {
		all.Items = slices.DeleteFunc(all.Items, func(a *advised) bool { return a.Namespace != s.namespace })
	}
	all.sort()
	return c.show(all, func() error { return c.printAdvice(all) })
}

// adviceOf reads only the sizing metrics of an agent. Its full metrics are about a thousand times
// larger.
func (c *command) adviceOf(ctx context.Context, s *session, agent *corev1.Pod) ([]*advised, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	f, err := c.metricsAt(ctx, s, agent, "metrics/advice")
	if err != nil {
		return nil, err
	}
	of := map[string]*advised{}
	for name, note := range map[string]func(a *advised, v float64, partner string){
		"mooring_instance_advised_cpu_cores":    func(a *advised, v float64, _ string) { a.CPU.Advised, a.CPU.Limit = v, a.CPU.Limit+v },
		"mooring_instance_spare_cpu_cores":      func(a *advised, v float64, _ string) { a.CPU.Limit += v },
		"mooring_instance_advised_memory_bytes": func(a *advised, v float64, _ string) { a.Memory.Advised, a.Memory.Limit = v, a.Memory.Limit+v },
		"mooring_instance_spare_memory_bytes":   func(a *advised, v float64, _ string) { a.Memory.Limit += v },
		"mooring_instance_partner_ratio":        func(a *advised, v float64, partner string) { a.Partner, a.PartnerShare = partner, v },
	} {
		for _, m := range f[name].GetMetric() {
			id := label(m, "instance")
			if of[id] == nil {
				of[id] = &advised{Namespace: label(m, "namespace"), Pod: cmp.Or(label(m, "pod"), id), Node: agent.Spec.NodeName}
			}
			note(of[id], m.GetGauge().GetValue(), label(m, "partner"))
		}
	}
	return slices.Collect(maps.Values(of)), nil
}

// sort puts the largest savings first. CPU and memory savings each count as a fraction of all listed
// limits.
func (l *adviceList) sort() {
	var cpu, memory float64
	for _, a := range l.Items {
		cpu, memory = cpu+a.CPU.Limit, memory+a.Memory.Limit
	}
	share := func(a *advised) float64 { return a.CPU.saves()/max(cpu, 1e-3) + a.Memory.saves()/max(memory, 1) }
	slices.SortFunc(l.Items, func(a, b *advised) int {
		return cmp.Or(cmp.Compare(share(b), share(a)), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})
}

func (c *command) printAdvice(l *adviceList) error {
	t := table(c.out, "NAMESPACE", "POD", "NODE", "CPU", "ADVISED", "MEMORY", "ADVISED", "PARTNER")
	var cpu, memory float64
	more := 0
	for _, a := range l.Items {
		partner := a.Partner
		if partner != "" {
			partner += fmt.Sprintf(" (%.0f%%)", 100*a.PartnerShare)
		}
		row(t, a.Namespace, a.Pod, a.Node, coresText(a.CPU.Limit), coresText(a.CPU.Advised), memoryText(a.Memory.Limit), memoryText(a.Memory.Advised), partner)
		cpu, memory = cpu+max(0, a.CPU.saves()), memory+max(0, a.Memory.saves())
		if a.CPU.saves() < 0 || a.Memory.saves() < 0 {
			more++
		}
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	fmt.Fprintf(c.out, "\npossible savings: CPU %s, memory %s; instances that need more: %d\n", cmp.Or(coresText(cpu), "0"), cmp.Or(memoryText(memory), "0"), more)
	if len(l.Silent) > 0 {
		nodes := slices.Sorted(maps.Keys(l.Silent))
		fmt.Fprintf(c.errOut, "no data from %d nodes whose agents are outdated or not responding: %s; run `%s doctor NODE` for details\n", len(nodes), strings.Join(nodes[:min(8, len(nodes))], ", "), c.name)
	}
	return nil
}

// coresText and memoryText return "" for 0, which means that there is no recommendation.
func coresText(v float64) string {
	if v == 0 {
		return ""
	}
	return cores(&v)
}

func memoryText(v float64) string {
	if v == 0 {
		return ""
	}
	return screen.Size(int64(v))
}
