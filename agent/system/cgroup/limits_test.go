package cgroup

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLimitsSayTheSameAsStat(t *testing.T) {
	for version, tr := range map[int]tree{1: tree1(), 2: tree2()} {
		root := tr.make(t, t.TempDir())
		g := open(t, root, version)
		l, err := g.OpenLimits()
		require.NoError(t, err)
		require.LessOrEqual(t, len(l.files), LimitFiles)
		for _, changed := range []tree{
			{},
			{
				"pod/db/cpu.max":                      "75000 50000\n",
				"pod/db/memory.max":                   "2147483648\n",
				"pod/db/cpuset.cpus.effective":        "0,4-5\n",
				"pod/db/cpuset.mems.effective":        "1\n",
				"cpu/pod/db/cpu.cfs_quota_us":         "150000\n",
				"memory/pod/db/memory.limit_in_bytes": "2147483648\n",
				"cpuset/pod/db/cpuset.effective_cpus": "0,4-5\n",
				"cpuset/pod/db/cpuset.effective_mems": "1\n",
			},
			{"pod/db/cpu.max": "max 100000\n", "cpu/pod/db/cpu.cfs_quota_us": "-1\n"},
		} {
			changed.make(t, root)
			want, err := g.Stat()
			require.NoError(t, err)
			cpu, err := l.CPUMillicores()
			require.NoError(t, err)
			memory, err := l.MemoryBytes()
			require.NoError(t, err)
			cpus, err := l.CPUs()
			require.NoError(t, err)
			nodes, err := l.MemoryNodes()
			require.NoError(t, err)
			require.Equal(t, []any{want.CPUMillicores, want.MemoryLimitBytes, want.CPUs, want.MemoryNodes}, []any{cpu, memory, cpus, nodes},
				"version %d", version)
		}
		require.NoError(t, l.Close())
	}
}

func TestLimitsOfAMissingCgroup(t *testing.T) {
	tr := tree2()
	delete(tr, "pod/db/cpuset.cpus.effective")
	root := tr.make(t, t.TempDir())
	g := open(t, root, 2)
	l, err := g.OpenLimits()
	require.NoError(t, err)
	_, err = l.CPUs()
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, l.Close())

	require.NoError(t, os.Rename(filepath.Join(root, "pod/db"), filepath.Join(root, "pod/old")))
	tr.make(t, root)
	_, err = g.OpenLimits()
	require.ErrorIs(t, err, ErrGone, "another cgroup has its name")
}
