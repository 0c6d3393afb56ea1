//go:build kernel

package iofault

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

func TestRulesOfACgroup(t *testing.T) {
	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	r := change.IORule{CgroupID: 42, Major: 253, Minor: 1, Write: true, Errno: 5, PPM: 1000, Deadline: kernel.BootTime() + time.Minute}
	rules := func(cgroup uint64) []change.IORule {
		t.Helper()
		all, err := f.Rules(cgroup)
		require.NoError(t, err)
		return all
	}
	require.Empty(t, rules(42))
	require.NoError(t, f.Set("a", r))
	require.Equal(t, []change.IORule{r}, rules(42))
	require.Empty(t, rules(43))
	require.NoError(t, f.Clear("a"))
	require.Empty(t, rules(42))
}
