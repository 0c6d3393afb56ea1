package profile

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// weekOf is a week of which each hour is known, by the CPU that it needs.
func weekOf(hours int, cpu func(hour int) float64, inUse, working float64) *entry {
	e := new(entry)
	for h := range hours {
		for range 60 {
			e.add(monday.Add(time.Duration(h)*time.Hour),
				&[ResourceCount]float64{CPU: cpu(h), Memory: inUse, WorkingSet: working, IO: -1, Statements: -1})
		}
	}
	e.cpu = e.curve()
	return e
}

func flat(v float64) func(int) float64 { return func(int) float64 { return v } }

// between needs busy millicores from one hour of the day to another, and idle elsewhere.
func between(from, to int, busy, idle float64) func(int) float64 {
	return func(h int) float64 {
		if h%24 >= from && h%24 < to {
			return busy
		}
		return idle
	}
}

const gib = 1 << 30

func TestSizesAreProposedWithTheArithmetic(t *testing.T) {
	limits := Subject{ID: "a", CPUMillicores: 4000, MemoryBytes: 16 * gib}
	for name, c := range map[string]struct {
		week     *entry
		kind     Kind
		resource Resource
		proposed int64
		says     string
	}{
		"a quarter is used": {
			weekOf(Hours, between(9, 17, 1000, 100), 10*gib, 12*gib), Lower, CPU, 1300, "the busiest hour is Monday 09:00 UTC",
		},
		"the limit is in the way": {
			weekOf(Hours, between(9, 17, 3900, 100), 10*gib, 12*gib), Raise, CPU, 5000, "the current limit may hide",
		},
		"memory is short":           {weekOf(Hours, flat(2800), 15*gib, 16*gib), Raise, Memory, 0, "could not be reclaimed"},
		"memory is there in plenty": {weekOf(Hours, flat(2800), 2*gib, 4*gib), Lower, Memory, 0, "including file pages, never exceeded"},
		"nothing":                   {weekOf(Hours, flat(2800), 10*gib, 12*gib), "", 0, 0, ""},
		"file pages fill the limit": {weekOf(Hours, flat(2800), 2*gib, 16*gib), "", 0, 0, ""},
		"six days and a bit":        {weekOf(150, flat(300), 2*gib, 4*gib), "", 0, 0, ""},
		"a week but for a short gap": {
			weekOf(WholeWeek, flat(800), 10*gib, 12*gib), Lower, CPU, 1100, "160 of the 168 hours of a week have data",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := &Book{entries: map[string]*entry{"a": c.week}}
			got := b.Advise([]Subject{limits}, "", false)
			if c.kind == "" {
				require.Empty(t, got)
				return
			}

			require.Len(t, got, 1)
			require.Equal(t, c.kind, got[0].Kind)
			require.Equal(t, c.resource, got[0].Resource)
			require.Contains(t, strings.Join(got[0].Evidence, "\n"), c.says)
			if c.proposed > 0 {
				require.InDelta(t, c.proposed, got[0].Proposed, cpuStep)
			}
			require.Equal(t, c.kind == Raise, got[0].Proposed > got[0].Limit)
		})
	}

	b := &Book{entries: map[string]*entry{"a": weekOf(30, flat(300), 2*gib, 4*gib)}}
	require.Empty(t, b.Advise([]Subject{limits}, "a", false))
	require.Len(t, b.Advise([]Subject{limits}, "a", true), 2, "who asks for it gets it early")
	require.Empty(t, b.Advise([]Subject{{ID: "a"}}, "a", true), "without limits there is nothing to change")
}

func TestBurstyLoadIsSizedByItsPeaks(t *testing.T) {
	e := weekOf(Hours, flat(500), 10*gib, 12*gib)
	e.add(monday.Add(9*time.Hour), &[ResourceCount]float64{CPU: 3900, Memory: 10 * gib, WorkingSet: 12 * gib, IO: -1, Statements: -1})
	e.cpu = e.curve()
	b := &Book{entries: map[string]*entry{"a": e}}
	s := Subject{ID: "a", CPUMillicores: 4000, MemoryBytes: 16 * gib}
	require.Empty(t, b.Advise([]Subject{s}, "", false), "one minute of a week is no reason")
	s.Bursty = true
	got := b.Advise([]Subject{s}, "", false)
	require.Len(t, got, 1)
	require.Equal(t, Raise, got[0].Kind)
	require.InDelta(t, 5850, got[0].Proposed, 2*cpuStep)
	require.Contains(t, got[0].Evidence[0], "the load is bursty")
}

func TestPartnersAreThoseWhosePeaksLieElsewhere(t *testing.T) {
	b := &Book{entries: map[string]*entry{
		"day":   weekOf(Hours, between(8, 18, 3000, 300), gib, gib),
		"also":  weekOf(Hours, between(9, 17, 2000, 100), gib, gib),
		"night": weekOf(Hours, between(0, 6, 2500, 200), gib, gib),
		"idle":  weekOf(Hours, flat(20), gib, gib),
		"new":   weekOf(100, between(0, 6, 9000, 0), gib, gib),
	}}
	all := []Subject{{ID: "day"}, {ID: "also"}, {ID: "night"}, {ID: "idle"}, {ID: "new"}}
	got := map[string]string{}
	for _, a := range b.Advise(all, "", false) {
		require.Equal(t, Partner, a.Kind)
		got[a.Instance] = a.Partner
		if a.Instance == "day" {
			// 1 - (3000+200)/(3000+2500)
			require.InDelta(t, 0.418, a.Complement, 0.03)
			require.Contains(t, a.Evidence[1], "42% less")
		}
	}
	require.Equal(t, map[string]string{"day": "night", "also": "night", "night": "day"}, got)
	require.Len(t, b.Advise(all, "night", false), 1)

	sum := b.Together(all[:3])
	require.Equal(t, 3, sum.Instances)
	require.InEpsilon(t, 5000, sum.Peak, 0.05, "both that work by day")
	require.InEpsilon(t, 7500, sum.Peaks, 0.05)
	require.Equal(t, "Monday 09:00 UTC", HourName(sum.Hour))
	require.Equal(t, Sum{}, b.Together([]Subject{{ID: "nobody"}}))

	all[0].Cluster = "orders"
	all[2].Cluster = "orders"
	require.Equal(t, "also", b.Advise(all, "night", false)[0].Partner, "not with its own kind")
	b.entries["also"].followed = monday
	require.Empty(t, b.Advise(all, "night", false), "a replica may have to work as its primary does")
}

func TestAReplicaIsNotToldToShrinkNorSoonAfterItsPromotion(t *testing.T) {
	b := &Book{entries: map[string]*entry{"a": weekOf(Hours, flat(200), gib, 2*gib)}}
	s := Subject{ID: "a", CPUMillicores: 4000, MemoryBytes: 16 * gib}
	require.Len(t, b.Advise([]Subject{s}, "", false), 2)

	in := state.InstanceStatus{Instance: state.Instance{ID: "a", Declared: &state.Declared{Role: state.RoleReplica}}}
	see := func(days int) {
		b.Add(&state.Snapshot{Time: monday.AddDate(0, 0, days), Instances: []state.InstanceStatus{in}})
	}
	see(0)
	require.Empty(t, b.Advise([]Subject{s}, "", false))
	require.Equal(t, Raise, b.Advise([]Subject{{ID: "a", CPUMillicores: 200}}, "", false)[0].Kind)

	in.Declared = &state.Declared{Role: state.RolePrimary}
	data, err := b.Encode()
	require.NoError(t, err)
	b, err = Decode(data)
	require.NoError(t, err)
	see(6)
	require.Empty(t, b.Advise([]Subject{s}, "", false), "its weeks are those of a replica")
	see(7)
	require.Len(t, b.Advise([]Subject{s}, "", false), 2)
}

func TestAdvisedIncreaseExceedsTheLimit(t *testing.T) {
	e := weekOf(Hours, flat(100), 10*gib, 10*gib)
	b := &Book{entries: map[string]*entry{"a": e}}
	limit := e.peak(Memory).max / 0.84
	require.Empty(t, b.Advise([]Subject{{ID: "a", MemoryBytes: int64(limit)}}, "", false), "with its margin it fits")
	require.Len(t, b.Advise([]Subject{{ID: "a", MemoryBytes: int64(0.9 * limit)}}, "", false), 1)
	e.cache = 9 * gib
	require.Empty(t, b.Advise([]Subject{{ID: "a", MemoryBytes: int64(0.9 * limit)}}, "", false), "the buffer pool is full")
}

func TestSparseHourIsNotThePeak(t *testing.T) {
	e := weekOf(Hours-1, flat(500), gib, gib)
	for range minMinutes - 1 {
		e.add(monday.Add(-time.Hour), &[ResourceCount]float64{CPU: 9000, Memory: -1, WorkingSet: -1, IO: -1, Statements: -1})
	}
	e.cpu = e.curve()
	sum := (&Book{entries: map[string]*entry{"a": e}}).Together([]Subject{{ID: "a"}})
	require.Equal(t, sum.Peaks, sum.Peak)
	require.InEpsilon(t, 500, sum.Peak, 0.05)
}

func TestTheBusiestMinuteStillFitsAfterwards(t *testing.T) {
	e := weekOf(Hours, flat(400), gib, gib)
	e.add(monday, &[ResourceCount]float64{CPU: 2400, Memory: -1, WorkingSet: -1, IO: -1, Statements: -1})
	e.cpu = e.curve()
	b := &Book{entries: map[string]*entry{"a": e}}
	got := b.Advise([]Subject{{ID: "a", CPUMillicores: 4000}}, "", false)
	require.Len(t, got, 1)
	require.GreaterOrEqual(t, got[0].Proposed, int64(2400))
	require.Contains(t, strings.Join(got[0].Evidence, "\n"), "the busiest minute")
	require.Empty(t, b.Advise([]Subject{{ID: "a", CPUMillicores: 3000}}, "", false), "that is hardly less")
}

// TestBestPartnerIsChosen compares with the whole table of pairs.
func TestBestPartnerIsChosen(t *testing.T) {
	b, subjects := crowded(30)
	var curves []instanceCurve
	for _, s := range subjects {
		curves = append(curves, instanceCurve{s.ID, "", &b.entries[s.ID].cpu})
	}

	for i := range curves {
		best := 0.0
		for j := range curves {
			if high, _ := curves[i].combinedPeak(curves[j].curve); i != j {
				best = max(best, 1-high/(curves[i].p95+curves[j].p95))
			}
		}

		got := advisePartner(curves, i)
		if best < complement {
			require.Empty(t, got)
			continue
		}

		require.Len(t, got, 1)
		require.InDelta(t, best, got[0].Complement, 1e-9)
	}
}

func TestAdviceIsSortedByWhatItIsWorth(t *testing.T) {
	all := []Advice{
		{Instance: "p", Kind: Partner, Complement: 0.9}, {Instance: "l1", Kind: Lower, Limit: 100, Proposed: 60},
		{Instance: "l2", Kind: Lower, Limit: 100, Proposed: 10}, {Instance: "r", Kind: Raise, Limit: 100, Proposed: 110},
	}
	Sort(all)
	var order []string
	for _, a := range all {
		order = append(order, a.Instance)
	}
	require.Equal(t, []string{"r", "l2", "l1", "p"}, order)
}

// crowded is a node of so many instances that have worked for a week, each with another
// day and other nights.
func crowded(n int) (*Book, []Subject) {
	random := rand.New(rand.NewPCG(1, 2))
	b := NewBook()
	var subjects []Subject
	for i := range n {
		from := random.IntN(20)
		busy := 500 + 4000*random.Float64()
		id := fmt.Sprintf("shop/db-%d/pg", i)
		b.entries[id] = weekOf(Hours, func(h int) float64 {
			return between(from, from+6, busy, 100)(h) * (0.7 + 0.3*random.Float64())
		}, gib, 2*gib)
		subjects = append(subjects, Subject{ID: id, CPUMillicores: 8000, MemoryBytes: 8 * gib})
	}
	return b, subjects
}

// BenchmarkAdviseOne is one decision among 200 instances; it is to take less than 1 ms.
func BenchmarkAdviseOne(b *testing.B) {
	book, subjects := crowded(200)
	for b.Loop() {
		book.Advise(subjects, subjects[0].ID, false)
	}
}

// BenchmarkAdviseAll is 200 decisions.
func BenchmarkAdviseAll(b *testing.B) {
	book, subjects := crowded(200)
	for b.Loop() {
		book.Advise(subjects, "", false)
	}
}

func TestAReplicaWithoutALabelIsNotToldToShrink(t *testing.T) {
	for _, in := range []state.InstanceStatus{
		{Active: &state.Active{Role: state.RoleReplica}},
		{Configured: &state.Configured{Role: state.RoleReplica}},
	} {
		in.ID = "a"
		b := &Book{entries: map[string]*entry{"a": weekOf(Hours, flat(200), gib, 2*gib)}}
		b.Add(&state.Snapshot{Time: monday, Instances: []state.InstanceStatus{in}})
		require.Empty(t, b.Advise([]Subject{{ID: "a", CPUMillicores: 4000, MemoryBytes: 16 * gib}}, "", false))
	}
}
