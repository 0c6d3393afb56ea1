package templates

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxPerQuery is the limit of a query's spec.templates.
const maxPerQuery = 128

// ForPolicy lists the templates with what a policy's database can run first, and then by category.
type ForPolicy struct {
	Policy    string  `json:"policy"`
	Templates []Entry `json:"templates"`
}

// Entry is one template.
type Entry struct {
	query.TemplateCheck
	Category string   `json:"category"`
	Fault    string   `json:"fault"`
	Proves   string   `json:"proves"`
	Ask      []string `json:"ask,omitempty"`
}

var categories = map[chaos.Family]string{
	chaos.Process:     "failover",
	chaos.Start:       "failover",
	chaos.Node:        "failover",
	chaos.Net:         "network",
	chaos.IO:          "storage",
	chaos.Disk:        "storage",
	chaos.CPU:         "resources",
	chaos.Memory:      "resources",
	chaos.Threads:     "resources",
	chaos.Connections: "workload",
	chaos.Locks:       "workload",
	chaos.Clock:       "clock",
}

// categoryOf differs from the family where that only says how the fault is injected.
func categoryOf(k chaos.Kind) string {
	switch {
	case strings.HasPrefix(k.Name, "statement-"):
		return "workload"
	case k.Name == "descriptor-exhaustion", k.Name == "scheduling-delay":
		return "resources"
	}
	return cmp.Or(categories[k.Family], "other")
}

// Check asks the controller which templates a policy's database can run.
func Check(ctx context.Context, c *plugin.Client, s *plugin.Session, policy string) (*ForPolicy, error) {
	all, err := List(ctx, c, s)
	if err != nil {
		return nil, err
	}

	result := &ForPolicy{Policy: policy}
	for _, o := range all {
		t := o.(*v1alpha1.ChaosTemplate)
		k, _ := specflags.KindOf(t.Spec.Experiment.Fault) // the controller reports an unknown fault
		result.Templates = append(result.Templates, Entry{
			TemplateCheck: query.TemplateCheck{Name: t.Name, Runnable: query.NotChecked},
			Category:      categoryOf(k),
			Fault:         k.Name,
			Proves:        t.Spec.Proves,
			Ask:           t.Spec.Ask,
		})
	}

	for entries := range slices.Chunk(result.Templates, maxPerQuery) {
		if err := checkEntries(ctx, c, s, policy, entries); err != nil {
			return nil, err
		}
	}

	order := []query.Readiness{query.Runnable, query.NotNow, query.NotChecked, query.NotRunnable}
	slices.SortFunc(result.Templates, func(a, b Entry) int {
		byReadiness := cmp.Compare(slices.Index(order, a.Runnable), slices.Index(order, b.Runnable))
		return cmp.Or(byReadiness, cmp.Compare(a.Category, b.Category), cmp.Compare(a.Name, b.Name))
	})
	return result, nil
}

func checkEntries(ctx context.Context, c *plugin.Client, s *plugin.Session, policy string, entries []Entry) error {
	spec := query.TemplatesRequest{Policy: policy}
	for _, entry := range entries {
		spec.Templates = append(spec.Templates, entry.Name)
	}

	checks, err := query.KindTemplates.Ask(ctx, c.Queries(s), s.Namespace, spec)
	if err != nil {
		return c.APIError("check the templates", err)
	}

	for i := range min(len(checks), len(entries)) {
		entries[i].TemplateCheck = checks[i]
	}
	return nil
}

// Print shows the hypothesis of a template that can run, and the obstacle of any other.
func (f *ForPolicy) Print(c *plugin.Client) error {
	table := screen.Table(c.Out, "CAN RUN", "CATEGORY", "TEMPLATE", "FAULT", "NEEDS --set", "HYPOTHESIS OR OBSTACLE")
	for _, entry := range f.Templates {
		screen.Row(table, entry.Runnable, entry.Category, entry.Name, entry.Fault, strings.Join(entry.Ask, ","),
			cmp.Or(entry.Reason, entry.Proves))
	}
	if err := table.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}
