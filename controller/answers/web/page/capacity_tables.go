package page

import (
	"cmp"
	"math"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

func amountCell(resource query.Resource, amount int64) cell {
	return cell{
		content: text(resource.Format(amount)),
		numeric: true,
		value:   float64(amount),
	}
}

// shareOfCapacityCell is sorted by the share, which compares across resources.
func shareOfCapacityCell(resource query.Resource, usage query.Usage, amount int64) cell {
	return cell{
		content: text(usage.Describe(resource, amount)),
		numeric: true,
		value:   float64(amount) / float64(cmp.Or(usage.Capacity, math.MaxInt64)),
	}
}

// usageBarCell draws the peak, then the requests of other pods, and a mark for all requests.
func usageBarCell(usage query.Usage) cell {
	c := cell{
		numeric: true,
		value:   usage.Share(),
	}

	if usage.Capacity == 0 {
		return c
	}

	capacity := float64(usage.Capacity)
	peak := float64(usage.Peak) / capacity

	c.content = bar(percentage(usage.Share())+" taken at the peak",
		segment("peak", 0, peak),
		g.If(usage.Others > 0, segment("used", peak, usage.Share())),
		g.If(usage.Requested > 0, mark("requested", float64(usage.Requested)/capacity)),
	)

	return c
}

// outlookCell is sorted by the date. What does not fill comes last.
func outlookCell(outlook query.Outlook) cell {
	c := cell{
		content: text(outlook.String()),
		numeric: true,
		value:   math.MaxInt64,
	}

	switch outlook.State {
	case query.OutlookFull:
		c.content = h.B(h.Class("bad"), c.content)
		c.value = 0
	case query.OutlookFills:
		c.value = float64(outlook.Expected.Unix())
	default:
		c.content = h.Span(h.Class("soft"), c.content)
	}

	return c
}

func fillingTable(all []query.Exhaustion) dataTable {
	t := dataTable{
		title:   "What fills first",
		columns: []string{"Kind", "Name", "Resource", "Peak", "Capacity", "Growth a day", "Full", "Based on"},
	}

	for _, e := range all {
		usage := e.Usage

		t.add(textCell(capitalized(e.Kind)), textCell(e.Name), textCell(string(e.Resource)),
			shareOfCapacityCell(e.Resource, usage, usage.Peak+usage.Others), amountCell(e.Resource, usage.Capacity),
			amountCell(e.Resource, usage.Outlook.PerDay), outlookCell(usage.Outlook), textCell(usage.Outlook.Basis()))
	}

	return t
}

func placeTable(title, kind string, places []query.PlaceCapacity, nameCell func(query.PlaceCapacity) cell) dataTable {
	t := dataTable{
		title:   title,
		columns: []string{kind, "Resource", "Capacity", "Requested", "Limited", "Peak", "Taken", "Full"},
		note:    "A bar has the databases' peak, then the requests of other pods. Its mark is the sum of all requests.",
	}

	for _, place := range places {
		add := func(resource query.Resource, usage query.Usage) {
			t.add(nameCell(place), textCell(string(resource)), amountCell(resource, usage.Capacity),
				shareOfCapacityCell(resource, usage, usage.Requested), shareOfCapacityCell(resource, usage, usage.Limited),
				shareOfCapacityCell(resource, usage, usage.Peak), usageBarCell(usage), outlookCell(usage.Outlook))
		}

		add(query.ResourceCPU, place.CPU)
		add(query.ResourceMemory, place.Memory)

		if place.Storage.Capacity > 0 {
			add(query.ResourceStorage, place.Storage)
		}
	}

	return t
}

func instanceCapacityTable(instances []query.InstanceCapacity) dataTable {
	t := dataTable{
		title:   "Instances",
		columns: []string{"Instance", "Type of load", "Resource", "Requested", "Limited", "Peak", "Taken", "Full"},
	}

	for _, in := range instances {
		add := func(resource query.Resource, usage query.Usage) {
			t.add(instanceNameCell(in), textCell(cmp.Or(in.Load, "unknown")), textCell(string(resource)),
				amountCell(resource, usage.Requested), amountCell(resource, usage.Limited),
				shareOfCapacityCell(resource, usage, usage.Peak), usageBarCell(usage), outlookCell(usage.Outlook))
		}

		add(query.ResourceCPU, in.CPU)
		add(query.ResourceMemory, in.Memory)
	}

	return t
}

func volumeTable(volumes []query.VolumeCapacity) dataTable {
	const storage = query.ResourceStorage

	t := dataTable{
		title:   "Volumes",
		columns: []string{"Volume", "Node", "Claim", "Requested", "Size", "Peak", "Taken", "Full"},
	}

	for _, volume := range volumes {
		usage := volume.Storage

		t.add(textCell(volume.Name()), textCell(volume.Node), textCell(volume.Claim),
			amountCell(storage, usage.Requested), amountCell(storage, usage.Limited),
			shareOfCapacityCell(storage, usage, usage.Peak), usageBarCell(usage), outlookCell(usage.Outlook))
	}

	return t
}

func adviceTable(instances []query.InstanceCapacity) dataTable {
	t := dataTable{
		title:   "Recommended limits",
		columns: []string{"Instance", "CPU limit", "Advised CPU", "Memory limit", "Advised memory"},
	}

	for _, in := range instances {
		if in.Advised() {
			t.add(instanceNameCell(in),
				amountCell(query.ResourceCPU, in.CPU.Limited), amountCell(query.ResourceCPU, in.AdvisedMillicores),
				amountCell(query.ResourceMemory, in.Memory.Limited), amountCell(query.ResourceMemory, in.AdvisedMemoryBytes))
		}
	}

	return t
}

func pairTable(title string, pairs []query.PeakPair) dataTable {
	t := dataTable{
		title:   title,
		columns: []string{"Instance", "Peak (UTC)", "Other instance", "Its peak (UTC)", "Together"},
	}

	for _, pair := range pairs {
		first := pair.Peaks[0]
		second := pair.Peaks[1]

		t.add(textCell(first.Instance+" on "+first.Node), textCell(first.String()),
			textCell(second.Instance+" on "+second.Node), textCell(second.String()), textCell(pair.String()))
	}

	return t
}
