package trendbook

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

var begin = time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)

func TestAStepIsLongerWhereSomethingCouldNotBeReadOnce(t *testing.T) {
	b := NewBook()
	look := func(at time.Duration, spoil func(*state.Snapshot)) {
		s := snapshot(at, 1, 3)
		s.Instances[0].Resources.OOMKills = 5
		spoil(s)
		b.Add(s)
	}
	whole := func(*state.Snapshot) {}
	look(0, whole)
	look(trend.Step, func(s *state.Snapshot) { s.Instances[0].Statements = nil })
	look(2*trend.Step, whole)
	look(3*trend.Step, func(s *state.Snapshot) { s.Instances[0].Cgroup.Shared = "for a moment" })
	look(4*trend.Step, whole)
	h, err := b.History("i0")
	require.NoError(t, err)
	require.Len(t, h.Points, 2)
	for _, p := range h.Points {
		require.Equal(t, 2*trend.Step, p.Length)
		require.True(t, p.Statements && p.Limits.Known)
		require.Equal(t, uint64(2000), p.Total.Calls)
		require.Zero(t, p.OOMKills, "these were before")
	}

	// What stays unknown does not hold up the rest.
	for i := range time.Duration(6) {
		look((5+i)*trend.Step, func(s *state.Snapshot) { s.Instances[0].Statements = nil })
	}

	h, err = b.History("i0")
	require.NoError(t, err)
	last := h.Points[len(h.Points)-1]
	require.Equal(t, begin.Add(10*trend.Step), last.End())
	require.False(t, last.Statements)
	require.True(t, last.Limits.Known)
}

func TestAnInstanceThatWasAwayLeavesAGap(t *testing.T) {
	b := NewBook()
	for _, at := range []time.Duration{0, trend.Step, 50 * time.Minute, 50*time.Minute + trend.Step, 50*time.Minute + 2*trend.Step} {
		s := snapshot(at, 1, 1)
		s.Instances[0].MainPID = 7
		if at > trend.Step {
			s.Instances[0].MainPID = 8
		}
		b.Add(s)
	}

	h, err := b.History("i0")
	require.NoError(t, err)
	require.Len(t, h.Points, 3)
	require.Equal(t, begin.Add(trend.Step), h.Points[0].End())
	require.Equal(t, begin.Add(50*time.Minute), h.Points[1].Start)
	require.Equal(t, trend.Step, h.Points[1].Length)
	require.Equal(t, []int{0, 1, 0}, []int{h.Points[0].Restarts, h.Points[1].Restarts, h.Points[2].Restarts},
		"another server came in the gap")
}

func TestAKillThatEndsTheContainerIsCountedByItsPod(t *testing.T) {
	for _, away := range []time.Duration{trend.Step, 2 * trend.MaxGap} {
		b := NewBook()
		for i, at := range []time.Duration{0, trend.Step, trend.Step + away, 2*trend.Step + away} {
			s := snapshot(at, 1, 1)
			in := &s.Instances[0]
			// The first kill is of another container.
			in.MainPID = 7 + i/2
			in.Cgroup.ID = uint64(7 + i/2)
			in.Resources.PodOOMKills = new(int64(min(i, 2)))
			b.Add(s)
		}

		h, err := b.History("i0")
		require.NoError(t, err)
		require.Zero(t, h.Points[0].OOMKills)
		require.EqualValues(t, 1, trend.Merge(h.Points, 0).OOMKills, "away for %v", away)
	}
}

func TestPodLimitOwner(t *testing.T) {
	owner := func(writer, source, path string) Owner {
		s := snapshot(0, 1, 1)
		s.LimitsWriter = writer
		in := &s.Instances[0]
		in.Source = source
		in.Cgroup.Path = path
		in.Namespace = "shop"
		in.Pod = "orders-0"
		in.Declared = &state.Declared{Policy: "shop/orders"}
		return ownerOf(s, in)
	}
	want := Owner{Namespace: "shop", Pod: "orders-0", Policy: "shop/orders", Kubelet: true}
	require.Equal(t, want, owner("kubelet", "kubernetes", "/kubepods/x"))
	require.True(t, owner("", "kubernetes", "/kubepods/x").Kubelet, "not known yet")
	require.True(t, owner("kubelet", "standalone", "/kubepods.slice/x").Kubelet)
	require.False(t, owner("agent", "kubernetes", "/kubepods/x").Kubelet)
	require.False(t, owner("", "standalone", "/system.slice/pg").Kubelet)
}

// snapshot makes a node of n instances with so many digests each.
func snapshot(at time.Duration, n, digests int) *state.Snapshot {
	s := &state.Snapshot{Time: begin.Add(at), Probe: state.Probe{Mode: "fentry"}}
	calls := uint64(at/time.Second) + 1
	for i := range n {
		in := state.InstanceStatus{
			Instance:   state.Instance{ID: fmt.Sprint("i", i)},
			Statements: &state.Statements{InFlight: int(at/time.Second) % 10},
		}
		in.Operations = []state.Operation{
			{Name: "select", Count: 100 * calls, Sum: time.Duration(calls) * time.Millisecond, Native: map[int]uint64{-70: 100 * calls}},
		}
		for d := range digests {
			in.Statements.Digests = append(in.Statements.Digests, state.Digest{
				ID:   fmt.Sprintf("%016x", d),
				Text: "SELECT ?",
				Duration: state.Distribution{
					Count:  calls,
					Sum:    time.Duration(calls) * time.Duration(d),
					Native: map[int]uint64{-20: calls},
				},
			})
		}

		for c := range 6 {
			in.Statements.Errors = append(in.Statements.Errors, state.ErrorCount{Code: fmt.Sprint("4000", c), Count: calls})
		}
		s.Instances = append(s.Instances, in)
	}
	return s
}

func TestAHistoryIsFineThenCoarseWithoutOverlap(t *testing.T) {
	b := NewBook()
	const hours = 7
	for at := time.Duration(0); at <= hours*time.Hour; at += trend.Step / 2 {
		b.Add(snapshot(at, 1, 30))
	}

	h, err := b.History("i0")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(h.Points), finePoints+coarse)
	require.Equal(t, 5*time.Minute, h.Points[0].Length)
	for i := 1; i < len(h.Points); i++ {
		require.Equal(t, h.Points[i-1].End(), h.Points[i].Start)
	}

	last := h.Points[len(h.Points)-1]
	require.Equal(t, trend.Step, last.Length)
	require.Equal(t, begin.Add(hours*time.Hour), last.End())
	require.Len(t, last.Digests, trend.StepDigests)
	require.Equal(t, uint64(10), last.Digests[0].Calls)
	require.Equal(t, uint64(300), h.Points[0].Digests[0].Calls)
	require.Len(t, h.Points[0].Codes, trend.MaxCodes)
	require.Len(t, h.Texts, 30)
	_, err = b.History("nobody")
	require.ErrorIs(t, err, ErrUnknown)
}

func TestTheHighestGaugeOfAStepIsKept(t *testing.T) {
	b := NewBook()
	for at := time.Duration(0); at <= trend.Step; at += time.Second {
		b.Add(snapshot(at, 1, 20))
	}
	h, err := b.History("i0")
	require.NoError(t, err)
	require.Equal(t, 9, h.Points[0].InFlight)
}

func TestTheUnfinishedStepHasAbandonedAndRunningStatements(t *testing.T) {
	b := NewBook()
	b.Add(snapshot(0, 1, 1))
	b.Add(snapshot(trend.Step, 1, 1))
	s := snapshot(trend.Step+time.Second, 1, 1)
	st := s.Instances[0].Statements
	st.Abandoned = 3
	st.Running = []state.RunningStatement{{Digest: "r", Text: "select ?", Age: time.Minute}}
	b.Add(s)
	h, err := b.History("i0")
	require.NoError(t, err)
	require.Equal(t, uint64(3), h.Current.Total.Abandoned)
	require.Equal(t, []state.RunningStatement{{Digest: "r", Age: time.Minute}}, h.Current.Running)
	require.Equal(t, "select ?", h.Texts["r"])
}

func TestInstancesThatAreGoneAreForgotten(t *testing.T) {
	b := NewBook()
	for at := range 3 {
		b.Add(snapshot(time.Duration(at)*trend.Step, 5, 1))
	}
	b.Add(snapshot(absentRetention+3*trend.Step, 1, 1))
	require.Len(t, b.rings, 1)
	b.Add(snapshot(absentRetention+4*trend.Step, 2*maxInstances, 1))
	require.Len(t, b.rings, maxInstances)
}

func TestFiftyInstancesStayWithinTheirMemory(t *testing.T) {
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	b := NewBook()
	for at := time.Duration(0); at < 6*time.Hour+30*time.Minute; at += trend.Step {
		b.Add(snapshot(at, 50, trend.StepDigests))
	}

	used := heap() - before
	require.Len(t, b.rings, 50)
	t.Logf("%.1f MB", float64(used)/1e6)
	require.Less(t, used, uint64(6<<20))
	runtime.KeepAlive(b)
}
