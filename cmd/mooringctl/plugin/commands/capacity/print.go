package capacity

import (
	"cmp"
	"fmt"
	"io"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// firstEntries is the length of a table without -o wide.
const firstEntries = 10

// printer writes the sections of a result, and keeps the first error.
type printer struct {
	out     io.Writer
	wide    bool
	started bool
	err     error
}

func newPrinter(c *plugin.Client) *printer {
	return &printer{
		out:  c.Out,
		wide: c.Format == "wide",
	}
}

// section prints a table under a title, unless it is empty. rows prints the rows of one entry.
func section[T any](p *printer, title string, head []string, entries []T, rows func(io.Writer, T)) {
	if len(entries) == 0 || p.err != nil {
		return
	}

	p.paragraph(title + ":")

	shown := entries
	if !p.wide {
		shown = entries[:min(len(entries), firstEntries)]
	}

	table := screen.Table(p.out, head...)
	for _, entry := range shown {
		rows(table, entry)
	}

	err := table.Flush()
	if err != nil {
		p.err = fmt.Errorf("print: %w", err)
	}

	if len(shown) < len(entries) {
		fmt.Fprintf(p.out, "and %d more; -o wide lists all\n", len(entries)-len(shown))
	}
}

func (p *printer) paragraph(text string) {
	if p.started {
		fmt.Fprintln(p.out)
	}

	p.started = true
	fmt.Fprintln(p.out, screen.OneLine(text))
}

func printCapacity(c *plugin.Client, result *query.Capacity) error {
	p := newPrinter(c)
	p.paragraph(result.Summary())

	section(p, "What fills first", []string{"KIND", "NAME", "RESOURCE", "PEAK", "CAPACITY", "PER DAY", "FULL", "BASED ON"},
		result.Filling(), fillingRow)
	section(p, "Pools", usageHead("POOL"), result.Pools, placeRows)
	section(p, "Nodes", usageHead("NODE"), result.Nodes, placeRows)
	section(p, "NUMA nodes", usageHead("NUMA NODE"), result.NUMANodes, placeRows)
	section(p, "Instances", []string{"INSTANCE", "RESOURCE", "REQUESTED", "LIMITED", "PEAK", "FULL", "LOAD"}, result.Instances,
		instanceRows)
	section(p, "Volumes", []string{"VOLUME", "NODE", "CLAIM", "REQUESTED", "SIZE", "PEAK", "FULL"}, result.Volumes, volumeRow)
	section(p, "Recommended limits", adviceHead, result.Advice(), adviceRow)

	pairHead := []string{"INSTANCE", "NODE", "PEAK (UTC)", "TOGETHER"}
	section(p, "Peaks that collide", pairHead, result.Colliding, pairRows)
	section(p, "Peaks that complement each other", pairHead, result.Complementary, pairRows)

	for _, gap := range result.Gaps() {
		p.paragraph(gap)
	}

	return p.err
}

func fillingRow(table io.Writer, e query.Exhaustion) {
	usage := e.Usage

	screen.Row(table, e.Kind, e.Name, e.Resource,
		e.Resource.Format(usage.Peak+usage.Others), e.Resource.Format(usage.Capacity), e.Resource.Format(usage.Outlook.PerDay),
		usage.Outlook, usage.Outlook.Basis())
}

func usageHead(name string) []string {
	return []string{name, "RESOURCE", "CAPACITY", "REQUESTED", "LIMITED", "PEAK", "FULL"}
}

func placeRows(table io.Writer, place query.PlaceCapacity) {
	row := func(resource query.Resource, usage query.Usage) {
		screen.Row(table, place.Title(), resource, resource.Format(usage.Capacity),
			usage.Describe(resource, usage.Requested), usage.Describe(resource, usage.Limited), usage.Describe(resource, usage.Peak),
			usage.Outlook)
	}

	row(query.ResourceCPU, place.CPU)
	row(query.ResourceMemory, place.Memory)

	if place.Storage.Capacity > 0 {
		row(query.ResourceStorage, place.Storage)
	}
}

func instanceRows(table io.Writer, in query.InstanceCapacity) {
	row := func(resource query.Resource, usage query.Usage) {
		screen.Row(table, in.Name(), resource, resource.Format(usage.Requested), resource.Format(usage.Limited),
			usage.Describe(resource, usage.Peak), usage.Outlook, cmp.Or(in.Load, "unknown"))
	}

	row(query.ResourceCPU, in.CPU)
	row(query.ResourceMemory, in.Memory)
}

func volumeRow(table io.Writer, volume query.VolumeCapacity) {
	const storage = query.ResourceStorage

	usage := volume.Storage

	screen.Row(table, volume.Name(), volume.Node, volume.Claim,
		storage.Format(usage.Requested), storage.Format(usage.Limited), usage.Describe(storage, usage.Peak), usage.Outlook)
}

func pairRows(table io.Writer, pair query.PeakPair) {
	first := pair.Peaks[0]
	second := pair.Peaks[1]

	screen.Row(table, first.Instance, first.Node, first, pair)
	screen.Row(table, "+ "+second.Instance, second.Node, second, "")
}
