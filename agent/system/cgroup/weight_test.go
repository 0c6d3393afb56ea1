package cgroup

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAPodsWeightGoesWithItsLimit has a container whose request was as large as its limit of
// two CPUs.
func TestAPodsWeightGoesWithItsLimit(t *testing.T) {
	limited := func(weight string) tree {
		return tree{
			"pod/cpu.max":       "200000 100000\n",
			"pod/db/cpu.max":    "200000 100000\n",
			"pod/cpu.weight":    weight,
			"pod/db/cpu.weight": weight,
		}
	}
	beside := limited("79\n")
	beside["pod/cpu.max"] = "250000 100000\n"
	beside["pod/cpu.weight"] = "98\n"
	for name, c := range map[string]struct {
		tree tree
		size Size
		want []string
	}{
		"twice the limit, twice the weight": {limited("79\n"), want(4000, -1, true),
			[]string{"pod/cpu.max=400000 100000", "cpu.max=400000 100000", "cpu.weight=157", "pod/cpu.weight=157"}},
		"as newer runtimes reckon": {limited("174\n"), want(1000, -1, true),
			[]string{"cpu.max=100000 100000", "pod/cpu.max=100000 100000", "cpu.weight=100", "pod/cpu.weight=100"}},
		"others in the pod keep their part": {beside, want(4000, -1, true),
			[]string{"pod/cpu.max=450000 100000", "cpu.max=400000 100000", "cpu.weight=157"}},
		"a request of its own": {limited("20\n"), want(1000, -1, true), []string{"cpu.max=100000 100000", "pod/cpu.max=100000 100000"}},
		"no pod":               {limited("79\n"), want(1000, -1, false), []string{"cpu.max=100000 100000"}},
		"memory alone":         {limited("79\n"), want(-1, 512, true), []string{"memory.max=536870912"}},
	} {
		t.Run(name, func(t *testing.T) {
			tr := tree2()
			for file, content := range c.tree {
				tr[file] = content
			}
			g := open(t, tr.make(t, t.TempDir()), 2)
			s, err := g.Stat()
			require.NoError(t, err)
			plan, err := g.PlanResize(s, c.size)
			require.NoError(t, err)
			require.Equal(t, c.want, listed(plan))
		})
	}
}

func TestSharesAreToldToTheRuntimeWhereTheyGoWithTheLimit(t *testing.T) {
	tr := tree1()
	tr["cpu/pod/db/cpu.cfs_quota_us"] = "50000\n"
	tr["cpu/pod/db/cpu.shares"] = "512\n"
	root := tr.make(t, t.TempDir())
	g := open(t, root, 1)
	own, err := g.OwnLimits()
	require.NoError(t, err)
	require.Equal(t, Own{QuotaMicros: 50_000, PeriodMicros: 100_000, Shares: 512}, own)
	s, err := g.Stat()
	require.NoError(t, err)
	plan, err := g.PlanResize(s, want(2000, -1, true))
	require.NoError(t, err)
	require.Equal(t, []string{"cpu.cfs_quota_us=200000", "cpu.shares=2048"}, listed(plan))

	at := location{path: "/kubepods/burstable/pod1/db", dir: root + "/cpu/pod/db"}
	weight, err := g.fs.weightFormula(at, 500)
	require.NoError(t, err)
	require.Nil(t, weight, "its requests are smaller than its limits, whatever they come to")
	tree{"cpu/pod/db/cpu.shares": "1024\n"}.make(t, root)
	own, err = g.OwnLimits()
	require.NoError(t, err)
	require.Zero(t, own.Shares)
}

func TestRuntimeUpdateIncludesUnsetLimits(t *testing.T) {
	tr := tree2()
	for swap, memory := range map[string]int64{"0\n": math.MaxInt64, "max\n": 0} {
		tr["pod/db/memory.swap.max"] = swap
		own, err := open(t, tr.make(t, t.TempDir()), 2).OwnLimits()
		require.NoError(t, err)
		require.Equal(t, Own{QuotaMicros: -1, PeriodMicros: 100_000, MemoryBytes: memory}, own)
	}
}
