package cgroup

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// below are the directories of groups, as seen from a root.
func below(t *testing.T, root string, groups ...change.Group) []string {
	t.Helper()
	var all []string
	for _, g := range groups {
		id, err := inode(g.Path)
		require.NoError(t, err)
		require.Equal(t, id, g.ID)
		rel, err := filepath.Rel(root, g.Path)
		require.NoError(t, err)
		all = append(all, rel)
	}
	return all
}

func TestWhereProcessorTimeIsCharged(t *testing.T) {
	for version, want := range map[int][]string{
		1: {"cpu/pod/db", "cpuacct/pod/db", "cpuset/pod/db"},
		2: {"pod/db"},
	} {
		tr := tree2()
		if version == 1 {
			tr = tree1()
		}
		root := tr.make(t, t.TempDir())
		groups, err := open(t, root, version).Processor()
		require.NoError(t, err)
		require.Equal(t, want, below(t, root, groups...))
	}

	tr := tree1()
	tr["cpu/pod/db/cgroup.procs"] = "100\n101\n999\n"
	_, err := open(t, tr.make(t, t.TempDir()), 1).Processor()
	require.ErrorContains(t, err, "pid 999")
}

func TestThePodIsAboveAndHasItsOwnMemory(t *testing.T) {
	for version, tr := range map[int]tree{1: tree1(), 2: tree2()} {
		for _, file := range []string{"pod/memory.max", "memory/pod/memory.limit_in_bytes"} {
			if _, ok := tr[file]; ok {
				tr[file] = "2147483648\n"
			}
		}

		root := tr.make(t, t.TempDir())
		pod, err := open(t, root, version).Above()
		require.NoError(t, err)
		require.Equal(t, []string{map[int]string{1: "memory/pod", 2: "pod"}[version]}, below(t, root, pod))
		limit, used, err := MemoryOf(pod.Path)
		require.NoError(t, err)
		require.EqualValues(t, 2<<30, limit)
		// Page cache and what the kernel can drop of its own are not in use.
		require.EqualValues(t,
			map[int]int64{1: 419430400 + 104857600 + 20971520, 2: 419430400 + 104857600 + 4096 + 20971520 - 10485760}[version], used)
		_, _, err = MemoryOf(filepath.Join(root, "nothing"))
		require.Error(t, err)
	}
}
