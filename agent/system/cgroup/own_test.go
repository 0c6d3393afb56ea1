package cgroup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLowestMemoryLimitIncludesAncestors(t *testing.T) {
	v1 := tree1()
	v2 := tree2()
	v1["memory/pod/memory.limit_in_bytes"] = "4096\n"
	v1["memory/pod/db/memory.limit_in_bytes"] = "8192\n"
	v2["pod/db/memory.max"] = "8192\n"
	for want, tr := range map[int64]tree{4096: v1, 8192: v2, 0: tree1()} {
		f, err := New(tr.make(t, t.TempDir()))
		require.NoError(t, err)
		got, err := f.lowestMemoryLimit("/pod/db")
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
