package profile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
)

// The thresholds of advice. Each has its reason.
const (
	// WholeWeek is how many hours make a week: a node that was away for some hours does
	// not hold advice back for another week.
	WholeWeek = Hours - 8
	// cpuMargin and memoryMargin are put on top of a peak. A minute hides bursts of CPU,
	// so that it needs more; memory moves slowly.
	cpuMargin    = 0.25
	memoryMargin = 0.15
	// lowerFrom is the share of the limit below which the size that is proposed is worth
	// a change, raiseFrom that of the peak above which the limit is in the way.
	lowerFrom = 0.7
	raiseFrom = 0.85
	// complement is the share of both peaks that two instances save together from which
	// they are called partners, and partnerFrom the least peak, in millicores, that
	// counts: what needs nothing goes with everybody.
	complement  = 0.25
	partnerFrom = 100
	// Sizes that are proposed are multiples of these.
	cpuStep    = 100
	memoryStep = 64 << 20
)

// Kind is what a piece of advice is about.
type Kind string

// The kinds of advice.
const (
	Raise   Kind = "raise"
	Lower   Kind = "lower"
	Partner Kind = "partner"
)

// Subject is an instance as it is now. Limits are 0 where there are none.
type Subject struct {
	ID                         string
	CPUMillicores, MemoryBytes int64
	// Cluster is the database cluster, empty where that is not known.
	Cluster string
	// Bursty is one whose size goes by its busiest minute: what is enough for most minutes of
	// an hour would cut its bursts.
	Bursty bool
}

// Advice is one proposal with the figures that lead to it. Nothing acts upon it.
type Advice struct {
	Instance string
	Kind     Kind
	// Resource is CPU or Memory; CPU for a partner.
	Resource Resource
	// Limit and Proposed are sizes in millicores or bytes, 0 for a partner.
	Limit, Proposed int64
	// Partner is the ID of the other instance, and Complement the share of both
	// peaks, 0 to 1, that the two of them do not need together.
	Partner    string
	Complement float64
	Evidence   []string
}

// Advise returns what the profiles of the subjects say of the one of that ID, or of all
// where it is empty; others are partners. What is known for less than a week is left
// out unless early is set. Order is that of the subjects, sizes first.
func (b *Book) Advise(subjects []Subject, id string, early bool) []Advice {
	b.mu.Lock()
	defer b.mu.Unlock()
	known := func(p peak) bool { return p.known >= WholeWeek || early && p.known > 0 }
	curves := make([]named, 0, len(subjects))
	for _, s := range subjects {
		if e := b.entries[s.ID]; e != nil && !s.Bursty && !e.follower() && known(e.cpu.peak) && e.cpu.p95 >= partnerFrom {
			curves = append(curves, named{s.ID, s.Cluster, &e.cpu})
		}
	}
	var out []Advice
	for _, s := range subjects {
		e := b.entries[s.ID]
		if e == nil || id != "" && id != s.ID {
			continue
		}
		if known(e.cpu.peak) {
			out = append(out, adviseCPU(s, e.cpu.peak, !e.follower())...)
		}
		if p, w := e.peak(Memory), e.peak(WorkingSet); known(p) {
			out = append(out, adviseMemory(s, p, w, !e.follower())...)
		}
		if i := slices.IndexFunc(curves, func(c named) bool { return c.id == s.ID }); i >= 0 {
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
		busiest = fmt.Sprintf("the load is bursty: the busiest minute of recent weeks used %s of %s", cores(need), cores(float64(s.CPUMillicores)))
	}
	a.Proposed = up(need*(1+cpuMargin), cpuStep)
	sum := fmt.Sprintf("%s plus a %.0f%% margin is %s", cores(need), 100*cpuMargin, cores(float64(a.Proposed)))
	switch {
	case need >= raiseFrom*float64(s.CPUMillicores) && a.Proposed > a.Limit:
		a.Kind = Raise
		a.Evidence = []string{busiest, sum, "the current limit may hide a higher demand"}
	case mayLower && max(p.max, float64(a.Proposed)) <= lowerFrom*float64(s.CPUMillicores):
		a.Kind = Lower
		a.Evidence = []string{busiest, sum}
		if p.max > float64(a.Proposed) {
			a.Proposed = up(p.max, cpuStep)
			a.Evidence = append(a.Evidence, fmt.Sprintf("the busiest minute of recent weeks used %s", cores(p.max)))
		}
	default:
		return nil
	}
	a.Evidence = append(a.Evidence, days(p.known))
	return []Advice{a}
}

// adviseMemory raises by what cannot be reclaimed, and lowers by the working set: file
// pages fill any limit, but those in use are missed when they are gone.
func adviseMemory(s Subject, p, set peak, mayLower bool) []Advice {
	if s.MemoryBytes <= 0 {
		return nil
	}
	a := Advice{Instance: s.ID, Resource: Memory, Limit: s.MemoryBytes, Proposed: up(p.max*(1+memoryMargin), memoryStep)}
	if p.max >= raiseFrom*float64(s.MemoryBytes) && a.Proposed > a.Limit {
		a.Kind = Raise
		a.Evidence = []string{
			fmt.Sprintf("up to %s of %s could not be reclaimed", sizeText(p.max), sizeText(float64(s.MemoryBytes))),
			fmt.Sprintf("%s plus a %.0f%% margin is %s", sizeText(p.max), 100*memoryMargin, sizeText(float64(a.Proposed))),
			days(p.known),
		}
		return []Advice{a}
	}
	if !mayLower || set.known < p.known {
		return nil
	}
	most := max(p.max, set.max)
	a.Kind, a.Proposed = Lower, up(most*(1+memoryMargin), memoryStep)
	if float64(a.Proposed) > lowerFrom*float64(s.MemoryBytes) {
		return nil
	}
	a.Evidence = []string{
		fmt.Sprintf("the working set, including file pages, never exceeded %s of %s", sizeText(most), sizeText(float64(s.MemoryBytes))),
		fmt.Sprintf("%s plus a %.0f%% margin is %s", sizeText(most), 100*memoryMargin, sizeText(float64(a.Proposed))),
		days(p.known),
	}
	return []Advice{a}
}

// curve is the CPU that an instance needs at each hour, by the 95th percentile; 0 where
// that is not known.
type curve struct {
	peak
	hours [Hours]float32
}

// named is an instance's curve.
type named struct {
	id, cluster string
	*curve
}

func (w *week) curve() curve {
	c := curve{peak: w.peak(CPU)}
	for h := range Hours {
		if s := &w.Sketches[CPU][h]; s.minutes() >= enough {
			c.hours[h] = float32(resources[CPU].one * valueOf(s.quantile(0.95)))
		}
	}
	return c
}

// together is the highest hour of both.
func (c *curve) together(o *curve) (peak float64, hour int) {
	var most float32
	for h := range Hours {
		if sum := c.hours[h] + o.hours[h]; sum > most {
			most, hour = sum, h
		}
	}
	return float64(most), hour
}

// advisePartner finds the instance whose peaks complement those of curves[i] best:
// 1 - peak of the sum / sum of the peaks.
func advisePartner(curves []named, i int) []Advice {
	c := curves[i]
	best, at := complement, -1
	for j := range curves {
		o := curves[j]
		// Members of one cluster belong on different nodes.
		if j == i || c.cluster != "" && c.cluster == o.cluster {
			continue
		}
		sum := c.p95 + o.p95
		// What the two need at each other's busiest hour is a bound that costs nothing.
		if 1-float64(max(c.hours[c.hour]+o.hours[c.hour], c.hours[o.hour]+o.hours[o.hour]))/sum < best {
			continue
		}
		if high, _ := c.together(o.curve); 1-high/sum > best || at < 0 && 1-high/sum >= best {
			best, at = 1-high/sum, j
		}
	}
	if at < 0 {
		return nil
	}
	o := curves[at]
	high, hour := c.together(o.curve)
	return []Advice{{
		Instance: c.id, Kind: Partner, Resource: CPU, Partner: o.id, Complement: best,
		Evidence: []string{
			fmt.Sprintf("its peak is %s (%s); the peak of %s is %s (%s)", HourName(c.hour), cores(c.p95), o.id, HourName(o.hour), cores(o.p95)),
			fmt.Sprintf("their combined peak is %s, on %s, instead of %s: %.0f%% less", cores(high), HourName(hour), cores(c.p95+o.p95), 100*best),
			days(min(c.known, o.known)),
		},
	}}
}

// Sum is what several instances need together.
type Sum struct {
	// Instances is how many are known.
	Instances int
	// Peak is what they need at the busiest hour of all, in millicores, and Hour which that
	// is; Peaks is what their own busiest hours add up to.
	Peak, Peaks int64
	Hour        int
}

// Together adds up the CPU that the subjects need at each hour. Of whom less than a week
// is known counts with the hours that are.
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
	s.Peak, s.Peaks = int64(hours[s.Hour]), int64(peaks)
	return s
}

// HourName writes an hour of the week, such as "Monday 14:00 UTC".
func HourName(hour int) string {
	return fmt.Sprintf("%s %02d:00 UTC", time.Weekday((hour/24+1)%7), hour%24)
}

func days(known int) string {
	return fmt.Sprintf("%d of the %d hours of a week have data", known, Hours)
}

// up rounds to the next multiple of a step.
func up(v float64, step int64) int64 {
	n := int64(v)
	if float64(n) < v {
		n++
	}
	return max(1, (n+step-1)/step) * step
}

func cores(millicores float64) string {
	s := strings.TrimRight(strings.TrimRight(fmt.Sprintf("%.2f", millicores/1000), "0"), ".")
	return s + " CPUs"
}

// sizeText rounds to whole Mi, or to one decimal from 10Gi up.
func sizeText(b float64) string {
	if b >= 10<<30 {
		return state.FormatBytes(b, func(v float64) string { return fmt.Sprintf("%.1f", v) })
	}
	return state.FormatBytes(math.Round(b/(1<<20))*(1<<20), nil)
}

// Sort puts what saves or hurts most first: raises, then lowers, then partners, the
// larger part of the limit before the smaller.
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
