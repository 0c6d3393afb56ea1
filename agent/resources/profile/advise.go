package profile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
)

// Thresholds for recommendations.
const (
	// WholeWeek is how many hours with data count as a full week. The tolerance keeps a short node
	// outage from delaying recommendations by another week.
	WholeWeek = Hours - 8
	// Two instances are partners if their combined peak is below the sum of their peaks by at least the
	// share complement. partnerFrom is the minimum peak in millicores, because an idle instance fits
	// with any other.
	complement  = 0.25
	partnerFrom = 100
	// Proposed sizes are multiples of these steps.
	cpuStep    = 100
	memoryStep = 64 << 20
)

// Kind is the type of a recommendation.
type Kind string

// The kinds of advice.
const (
	Raise   Kind = "raise"
	Lower   Kind = "lower"
	Partner Kind = "partner"
)

// Subject is the current configuration of an instance. A limit of 0 means unlimited.
type Subject struct {
	ID                         string
	CPUMillicores, MemoryBytes int64
	// Cluster is the database cluster, or empty if unknown.
	Cluster string
	// Bursty sizes the instance by its busiest minute, because a limit based on p95 would throttle its
	// bursts.
	Bursty bool
}

// Advice is one recommendation with its evidence. It is never applied automatically.
type Advice struct {
	Instance string
	Kind     Kind
	// Resource is CPU or Memory; CPU for a partner.
	Resource Resource
	// Limit and Proposed are sizes in millicores or bytes, 0 for a partner.
	Limit, Proposed int64
	// Partner is the ID of the other instance. Complement, from 0 to 1, is how far their combined peak
	// is below the sum of their peaks.
	Partner    string
	Complement float64
	Evidence   []string
}

// Advise returns recommendations for the subject with the given ID, or for all subjects if id is empty.
// The other subjects are candidate partners. Profiles with less than a week of data are skipped unless
// early is set. Results are in subject order, with sizes before partners.
func (b *Book) Advise(subjects []Subject, id string, early bool) []Advice {
	b.mu.Lock()
	defer b.mu.Unlock()
	known := func(p peak) bool { return p.known >= WholeWeek || early && p.known > 0 }
	curves := make([]instanceCurve, 0, len(subjects))
	for _, s := range subjects {
		if e := b.entries[s.ID]; e != nil && !s.Bursty && !e.recentlyReplica() && known(e.cpu.peak) && e.cpu.p95 >= partnerFrom {
			curves = append(curves, instanceCurve{s.ID, s.Cluster, &e.cpu})
		}
	}

	var out []Advice
	for _, s := range subjects {
		e := b.entries[s.ID]
		if e == nil || id != "" && id != s.ID {
			continue
		}
		if known(e.cpu.peak) {
			out = append(out, adviseCPU(s, e.cpu.peak, !e.recentlyReplica())...)
		}
		if p, w := e.peak(Memory), e.peak(WorkingSet); known(p) {
			out = append(out, adviseMemory(s, p, w, e.cache, !e.recentlyReplica())...)
		}

		if i := slices.IndexFunc(curves, func(c instanceCurve) bool { return c.id == s.ID }); i >= 0 {
			out = append(out, advisePartner(curves, i)...)
		}
	}
	return out
}

func adviseCPU(s Subject, p peak, mayLower bool) []Advice {
	if s.CPUMillicores <= 0 {
		return nil
	}
	a := Advice{Instance: s.ID, Resource: CPU, Limit: s.CPUMillicores}
	need := p.p95
	busiest := fmt.Sprintf("the busiest hour is %s, with a p95 usage of %s of %s",
		HourName(p.hour), cores(need), cores(float64(s.CPUMillicores)))
	if s.Bursty {
		need = p.max
		busiest = fmt.Sprintf("the load is bursty: the busiest minute of recent weeks used %s of %s", cores(need),
			cores(float64(s.CPUMillicores)))
	}
	propose := func(used float64) string {
		a.Proposed = roundUp(float64(sizing.CPULimit(int64(used), s.Bursty)), cpuStep)
		return fmt.Sprintf("%s plus headroom is %s", cores(used), cores(float64(a.Proposed)))
	}
	a.Evidence = []string{busiest}
	switch {
	case sizing.CPUFull(int64(need), a.Limit):
		a.Kind = Raise
		a.Evidence = append(a.Evidence, propose(need), "the current limit may hide a higher demand")
	case mayLower:
		a.Kind = Lower
		if p.max > need {
			a.Evidence = append(a.Evidence, fmt.Sprintf("the busiest minute of recent weeks used %s", cores(p.max)))
		}

		a.Evidence = append(a.Evidence, propose(p.max))
		if a.Proposed > sizing.Smaller(a.Limit) {
			return nil
		}
	default:
		return nil
	}
	a.Evidence = append(a.Evidence, coverageText(p.known))
	return []Advice{a}
}

// adviseMemory recommends a higher limit based on unreclaimable memory, because page cache fills any
// limit. It recommends a lower limit based on the working set, because the database needs its active
// file pages.
func adviseMemory(s Subject, p, set peak, cache int64, mayLower bool) []Advice {
	if s.MemoryBytes <= 0 {
		return nil
	}

	m := sizing.Memory{Unreclaimable: int64(p.max), WorkingSet: int64(set.max), Cache: cache}
	a := Advice{Instance: s.ID, Resource: Memory, Limit: s.MemoryBytes, Proposed: roundUp(float64(m.Grown()), memoryStep)}
	if m.Least() > a.Limit {
		a.Kind = Raise
		a.Evidence = []string{
			fmt.Sprintf("up to %s of %s could not be reclaimed", sizeText(p.max), sizeText(float64(s.MemoryBytes))),
			fmt.Sprintf("%s plus headroom is %s", sizeText(p.max), sizeText(float64(a.Proposed))),
			coverageText(p.known),
		}
		return []Advice{a}
	}

	if !mayLower || set.known < p.known {
		return nil
	}

	most := max(p.max, set.max)
	a.Kind = Lower
	a.Proposed = roundUp(float64(m.Enough()), memoryStep)
	if a.Proposed > sizing.Smaller(a.Limit) {
		return nil
	}

	a.Evidence = []string{
		fmt.Sprintf("the working set, including file pages, never exceeded %s of %s", sizeText(most), sizeText(float64(s.MemoryBytes))),
		fmt.Sprintf("%s plus headroom is %s", sizeText(most), sizeText(float64(a.Proposed))),
		coverageText(p.known),
	}
	return []Advice{a}
}

// curve is an instance's p95 CPU usage for each hour of the week. Hours without data are 0.
type curve struct {
	peak
	hours [Hours]float32
}

// instanceCurve is a curve with the ID and cluster of its instance.
type instanceCurve struct {
	id, cluster string
	*curve
}

func (w *week) curve() curve {
	c := curve{peak: w.peak(CPU)}
	for h := range Hours {
		if s := &w.Sketches[CPU][h]; s.minutes() >= minMinutes {
			c.hours[h] = float32(resources[CPU].one * valueOf(s.quantile(0.95)))
		}
	}
	return c
}

// combinedPeak returns the peak of the sum of two curves, and its hour.
func (c *curve) combinedPeak(o *curve) (peak float64, hour int) {
	var most float32
	for h := range Hours {
		if sum := c.hours[h] + o.hours[h]; sum > most {
			most = sum
			hour = h
		}
	}
	return float64(most), hour
}

// advisePartner finds the instance whose peaks complement those of curves[i] best:
// 1 - peak of the sum / sum of the peaks.
func advisePartner(curves []instanceCurve, i int) []Advice {
	c := curves[i]
	best := complement
	at := -1
	for j := range curves {
		o := curves[j]
		// Members of one cluster belong on different nodes.
		if j == i || c.cluster != "" && c.cluster == o.cluster {
			continue
		}

		sum := c.p95 + o.p95
		// The combined usage at the two peak hours is a cheap lower bound for the combined peak.
		if 1-float64(max(c.hours[c.hour]+o.hours[c.hour], c.hours[o.hour]+o.hours[o.hour]))/sum < best {
			continue
		}
		if high, _ := c.combinedPeak(o.curve); 1-high/sum > best || at < 0 && 1-high/sum >= best {
			best = 1 - high/sum
			at = j
		}
	}

	if at < 0 {
		return nil
	}

	o := curves[at]
	high, hour := c.combinedPeak(o.curve)
	return []Advice{{
		Instance: c.id, Kind: Partner, Resource: CPU, Partner: o.id, Complement: best,
		Evidence: []string{
			fmt.Sprintf("its peak is %s (%s); the peak of %s is %s (%s)", HourName(c.hour), cores(c.p95), o.id, HourName(o.hour),
				cores(o.p95)),
			fmt.Sprintf("their combined peak is %s, on %s, instead of %s: %.0f%% less", cores(high), HourName(hour), cores(c.p95+o.p95),
				100*best),
			coverageText(min(c.known, o.known)),
		},
	}}
}

// Sum is the combined CPU demand of several instances.
type Sum struct {
	// Instances is the number of instances that have data.
	Instances int
	// Peak is the highest combined demand in millicores, and Hour is when it occurs. Peaks is the sum of
	// the individual peaks.
	Peak, Peaks int64
	Hour        int
}

// Together sums the subjects' CPU demand for each hour. A subject with less than a week of data
// contributes the hours that it has.
func (b *Book) Together(subjects []Subject) Sum {
	b.mu.Lock()
	defer b.mu.Unlock()
	var s Sum
	var hours [Hours]float64
	peaks := 0.0
	for _, x := range subjects {
		e := b.entries[x.ID]
		if e == nil || e.cpu.known == 0 {
			continue
		}
		s.Instances++
		peaks += e.cpu.p95
		for h, v := range e.cpu.hours {
			hours[h] += float64(v)
		}
	}

	for h, v := range hours {
		if v > hours[s.Hour] {
			s.Hour = h
		}
	}

	s.Peak = int64(hours[s.Hour])
	s.Peaks = int64(peaks)
	return s
}

// HourName formats an hour of the week, such as "Monday 14:00 UTC".
func HourName(hour int) string {
	return fmt.Sprintf("%s %02d:00 UTC", time.Weekday((hour/24+1)%7), hour%24)
}

func coverageText(known int) string {
	return fmt.Sprintf("%d of the %d hours of a week have data", known, Hours)
}

// roundUp rounds to the next multiple of a step.
func roundUp(v float64, step int64) int64 {
	n := int64(v)
	if float64(n) < v {
		n++
	}
	return max(1, (n+step-1)/step) * step
}

func cores(millicores float64) string { return units.Decimal(millicores/1000, 2) + " CPUs" }

// sizeText rounds to whole Mi, or to one decimal from 10Gi up.
func sizeText(b float64) string {
	if b >= 10<<30 {
		return units.FormatBytes(b, func(v float64) string { return fmt.Sprintf("%.1f", v) })
	}
	return units.FormatBytes(math.Round(b/(1<<20))*(1<<20), nil)
}

// Sort orders recommendations by kind: Raise, Lower, Partner. Within a kind, the largest relative change
// comes first.
func Sort(all []Advice) {
	order := []Kind{Raise, Lower, Partner}
	gain := func(a Advice) float64 {
		if a.Kind == Partner {
			return a.Complement
		}
		return max(float64(a.Proposed-a.Limit), float64(a.Limit-a.Proposed)) / float64(a.Limit)
	}
	slices.SortStableFunc(all, func(x, y Advice) int {
		return cmp.Or(cmp.Compare(slices.Index(order, x.Kind), slices.Index(order, y.Kind)), cmp.Compare(gain(y), gain(x)))
	})
}
