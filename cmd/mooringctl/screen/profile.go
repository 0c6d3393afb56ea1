package screen

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/resources/profile"
)

// shades show an hour's usage relative to the peak. They differ in height, so the chart needs no color.
var shades = []rune("▁▂▃▄▅▆▇█")

// unknownHour marks an hour with too little data.
const unknownHour = '·'

var weekdays = []string{"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"}

// WriteWeek charts the weekly usage of one resource with one line per day, followed by the peaks of all
// resources.
func WriteWeek(w io.Writer, r *agentpb.ProfileReply, resource string) error {
	i := slices.IndexFunc(r.GetResources(), func(x *agentpb.ProfiledResource) bool { return x.GetName() == resource })
	if i < 0 {
		return fmt.Errorf("the agent has no profile of %q", resource)
	}

	drawn := r.GetResources()[i]
	var b strings.Builder
	fmt.Fprintf(&b, "%s (%s)  %s by hour of the week (UTC), 95th percentile\n\n", Clean(r.GetInstance()), r.GetEngine(), resource)
	b.WriteString("   ")
	for h := 0; h < 24; h += 3 {
		fmt.Fprintf(&b, "%4d  ", h)
	}

	b.WriteString("\n")
	top := highest(drawn)
	for day, name := range weekdays {
		b.WriteString(name + "  ")
		for h := range 24 {
			cell := string(shadeOf(drawn, day*24+h, top))
			b.WriteString(cell + cell)
		}
		b.WriteString("\n")
	}

	fmt.Fprintf(&b, "\n%c unknown  %c up to %s  %c up to %s\n\n",
		unknownHour, shades[0], amount(resource, top/float64(len(shades))), shades[len(shades)-1], amount(resource, top))
	t := table{head: []string{"RESOURCE", "LIMIT", "BUSIEST HOUR", "P95", "MAX", "COVERAGE"}, left: map[int]bool{0: true, 2: true}}
	for _, x := range r.GetResources() {
		t.add(weekRow(r, x)...)
	}

	b.WriteString(strings.Join(t.lines(), "\n") + "\n")
	_, err := io.WriteString(w, b.String())
	return err
}

// highest returns the p95 usage of the busiest hour.
func highest(x *agentpb.ProfiledResource) float64 {
	top := 0.0
	for _, h := range x.GetHours() {
		if h.GetKnown() {
			top = max(top, h.GetP95())
		}
	}
	return top
}

func shadeOf(x *agentpb.ProfiledResource, hour int, top float64) rune {
	if hour >= len(x.GetHours()) || !x.GetHours()[hour].GetKnown() {
		return unknownHour
	}
	if top <= 0 {
		return shades[0]
	}
	n := int(math.Ceil(x.GetHours()[hour].GetP95() / top * float64(len(shades))))
	return shades[min(max(n, 1), len(shades))-1]
}

func weekRow(r *agentpb.ProfileReply, x *agentpb.ProfiledResource) []string {
	busiest := -1
	largest := 0.0
	for h, v := range x.GetHours() {
		if !v.GetKnown() {
			continue
		}
		largest = max(largest, v.GetMax())
		if busiest < 0 || v.GetP95() > x.GetHours()[busiest].GetP95() {
			busiest = h
		}
	}

	limit := 0.0
	switch x.GetName() {
	case profile.CPU.String():
		limit = float64(r.GetCpuMillicores())
	case profile.Memory.String(), profile.WorkingSet.String():
		limit = float64(r.GetMemoryLimitBytes())
	}

	known := fmt.Sprintf("%d of %d hours", x.GetKnownHours(), profile.Hours)
	if busiest < 0 {
		return []string{x.GetName(), dash(limit > 0, amount(x.GetName(), limit)), "-", "-", "-", known}
	}

	return []string{
		x.GetName(), dash(limit > 0, amount(x.GetName(), limit)), profile.HourName(busiest),
		amount(x.GetName(), x.GetHours()[busiest].GetP95()), amount(x.GetName(), largest), known,
	}
}

// amount formats a value in the unit of its resource.
func amount(resource string, v float64) string {
	switch resource {
	case profile.CPU.String():
		return units.CompactNumber(v/1000) + " CPUs"
	case profile.Memory.String(), profile.WorkingSet.String():
		if v >= 10<<30 {
			return units.CompactNumber(v/(1<<30)) + " GiB"
		}
		return units.CompactNumber(v/(1<<20)) + " MiB"
	case profile.IO.String():
		return units.CompactNumber(v/(1<<20)) + " MiB/s"
	}
	return units.CompactNumber(v) + "/s"
}

// WriteAdvice prints the reply of the Advise RPC, wrapped to the given width.
func WriteAdvice(w io.Writer, r *agentpb.AdviseReply, columns int) error {
	var b strings.Builder
	line := func(indent, first, text string) { writeLine(&b, columns, indent, first, text) }
	for _, a := range r.GetAdvice() {
		text := fmt.Sprintf("%s  %s of %s from %s to %s", strings.ToUpper(a.GetKind()), a.GetResource(), a.GetInstance(),
			amount(a.GetResource(), float64(a.GetLimit())), amount(a.GetResource(), float64(a.GetProposed())))
		if a.GetPartner() != "" {
			text = fmt.Sprintf("%s  %s can share CPUs with %s: the combined peak is %s lower", strings.ToUpper(a.GetKind()),
				a.GetInstance(), a.GetPartner(), units.FixedPercent(a.GetComplement()))
		}
		line("", "", text)
		for _, e := range a.GetEvidence() {
			line("  ", "- ", e)
		}
		fmt.Fprintln(&b)
	}

	if len(r.GetAdvice()) == 0 {
		line("", "", "No recommendations: limits match the observed usage, and no instances have complementary peaks.")
		fmt.Fprintln(&b)
	}
	if s := r.GetTogether(); s.GetInstances() > 1 {
		line("", "", fmt.Sprintf("The combined peak of %d instances is %s, on %s. Their individual peaks add up to %s.", s.GetInstances(),
			amount("cpu", float64(s.GetCpuMillicores())), profile.HourName(int(s.GetHour())),
			amount("cpu", float64(s.GetPeaksMillicores()))))
		fmt.Fprintln(&b)
	}

	for _, y := range r.GetYoung() {
		line("", "", fmt.Sprintf("%s: only %d of %d hours of the week have data; use --early for preliminary recommendations",
			y.GetInstance(), y.GetKnownHours(), profile.Hours))
	}
	if len(r.GetYoung()) > 0 {
		fmt.Fprintln(&b)
	}

	line("", "", "Recommendations are not applied automatically. Use mooringctl resize, or kubectl mooring resize for pods.")
	_, err := io.WriteString(w, b.String())
	return err
}
