package cgroup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSwappedMemoryCountsAsUsed(t *testing.T) {
	v2 := tree2()
	v1 := tree1()
	v2["pod/db/memory.swap.current"] = "104857600\n"
	v1["memory/pod/db/memory.stat"] += "total_swap 104857600\n"
	for version, tr := range map[int]tree{1: v1, 2: v2} {
		s, err := open(t, tr.make(t, t.TempDir()), version).Stat()
		require.NoError(t, err)
		require.EqualValues(t, 100<<20, s.SwappedBytes)
		require.Equal(t, s.MemoryInUseBytes+100<<20+minHeadroom, MemoryFloor(s))
	}
}

func TestWhoMaySwap(t *testing.T) {
	for name, c := range map[string]struct {
		version int
		set     tree
		swaps   bool
	}{
		"without a word":           {2, tree{}, true},
		"up to a limit":            {2, tree{"pod/db/memory.swap.max": "1048576\n"}, true},
		"not itself":               {2, tree{"pod/db/memory.swap.max": "0\n"}, false},
		"not with those above":     {2, tree{"pod/memory.swap.max": "0\n", "pod/db/memory.swap.max": "max\n"}, false},
		"version 1":                {1, tree{"memory/pod/db/memory.swappiness": "60\n"}, true},
		"version 1, where it is 0": {1, tree{"memory/pod/db/memory.swappiness": "0\n"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			tr := map[int]tree{1: tree1(), 2: tree2()}[c.version]
			root := tr.make(t, t.TempDir())
			c.set.make(t, root)
			swaps, err := open(t, root, c.version).MaySwap()
			require.NoError(t, err)
			require.Equal(t, c.swaps, swaps)
		})
	}
}
