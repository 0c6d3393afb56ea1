package capacity

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// A peak has at least minPeak millicores, and peakFactor times the mean. A steady load has none.
	minPeak    = 100
	peakFactor = 1.5
	// Peaks collide if together they save less than collideShare of their sum. They complement each other from
	// complementShare, as for the agents' partners.
	collideShare    = 0.1
	complementShare = 0.25
	// maxCandidates bounds the search in a node or a pool to the largest peaks.
	maxCandidates = 100
	maxPairs      = 50
)

// week is the p95 CPU usage in millicores, by hour from Monday 00:00 UTC.
type week [7 * 24]float64

func weekOf(in *agentpb.Instance) *week {
	hours := in.GetWeeklyMillicores()

	var w week
	if len(hours) != len(w) {
		return nil
	}

	for hour, millicores := range hours {
		w[hour] = float64(millicores)
	}

	return &w
}

func (w *week) peak() float64 {
	return slices.Max(w[:])
}

// candidate is an instance that has a peak.
type candidate struct {
	*instance
	peak float64
}

// candidatesOf returns the instances with the largest peaks, in that order.
func candidatesOf(instances []*instance) []candidate {
	var all []candidate

	for _, in := range instances {
		if in.week == nil {
			continue
		}

		var sum float64
		for _, millicores := range in.week {
			sum += millicores
		}

		peak := in.week.peak()
		if peak >= minPeak && peak >= peakFactor*sum/float64(len(in.week)) {
			all = append(all, candidate{
				instance: in,
				peak:     peak,
			})
		}
	}

	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.peak, a.peak) })

	return all[:min(len(all), maxCandidates)]
}

func (c candidate) weeklyPeak() query.WeeklyPeak {
	return query.WeeklyPeak{
		Instance:   c.row.Name(),
		Node:       c.row.Node,
		Load:       c.row.Load,
		Millicores: int64(c.peak),
		Hour:       slices.Index(c.week[:], c.peak),
	}
}

// sameCluster is true for servers that belong on different nodes anyway.
func (c candidate) sameCluster(other candidate) bool {
	a := c.status
	b := other.status

	return a.GetCluster() != "" && a.GetCluster() == b.GetCluster() && a.GetNamespace() == b.GetNamespace()
}

// pair is two candidates with the peak of their sum.
type pair struct {
	a        candidate
	b        candidate
	combined float64
}

func pairsOf(candidates []candidate) []pair {
	var pairs []pair

	for i, a := range candidates {
		for _, b := range candidates[i+1:] {
			p := pair{
				a: a,
				b: b,
			}

			for hour := range a.week {
				p.combined = max(p.combined, a.week[hour]+b.week[hour])
			}

			pairs = append(pairs, p)
		}
	}

	return pairs
}

// saved returns the millicores that the two do not need at the same time.
func (p pair) saved() float64 {
	return p.a.peak + p.b.peak - p.combined
}

// overlap returns the millicores of the smaller peak that coincide with the larger one.
func (p pair) overlap() float64 {
	return p.b.peak - p.saved()
}

// pairSearch keeps the instances of the nodes so far that can be part of the result.
type pairSearch struct {
	// colliding has neighbors that are busiest at the same hour, starting with the largest overlap.
	colliding []pair
	// byPool has the instances with the largest peaks.
	byPool map[string][]*instance
}

func newPairSearch() *pairSearch {
	return &pairSearch{byPool: map[string][]*instance{}}
}

func (s *pairSearch) addHost(h *host) {
	for _, p := range pairsOf(candidatesOf(h.instances)) {
		// A small peak saves little beside a large one at any hour, so it must also be close to its own maximum.
		if p.saved() < collideShare*(p.a.peak+p.b.peak) && p.saved() < complementShare*p.b.peak {
			s.colliding = append(s.colliding, p)
		}
	}

	s.colliding = best(s.colliding, pair.overlap)

	// A replica must be able to take the load of its primary, which its own profile does not show.
	pool := h.node.PoolName()
	instances := slices.DeleteFunc(slices.Concat(s.byPool[pool], h.instances), (*instance).isReplica)

	s.byPool[pool] = nil
	for _, c := range candidatesOf(instances) {
		s.byPool[pool] = append(s.byPool[pool], c.instance)
	}
}

// complementary returns instances of one pool that are busy at different hours, starting with the largest saving.
func (s *pairSearch) complementary() []pair {
	var found []pair

	for _, instances := range s.byPool {
		for _, p := range pairsOf(candidatesOf(instances)) {
			if p.saved() >= complementShare*(p.a.peak+p.b.peak) && !p.a.sameCluster(p.b) {
				found = append(found, p)
			}
		}

		found = best(found, pair.saved)
	}

	return found
}

// best keeps the pairs with the highest score, and each instance once.
func best(pairs []pair, score func(pair) float64) []pair {
	slices.SortStableFunc(pairs, func(x, y pair) int {
		return cmp.Or(cmp.Compare(score(y), score(x)), cmp.Compare(x.a.row.Pod, y.a.row.Pod))
	})

	kept := pairs[:0]
	listed := map[*instance]bool{}

	for _, p := range pairs {
		if listed[p.a.instance] || listed[p.b.instance] || len(kept) == maxPairs {
			continue
		}

		listed[p.a.instance] = true
		listed[p.b.instance] = true
		kept = append(kept, p)
	}

	return kept
}

func pairRows(pairs []pair) []query.PeakPair {
	var rows []query.PeakPair

	for _, p := range pairs {
		rows = append(rows, query.PeakPair{
			Peaks:              [2]query.WeeklyPeak{p.a.weeklyPeak(), p.b.weeklyPeak()},
			CombinedMillicores: int64(p.combined),
		})
	}

	return rows
}
