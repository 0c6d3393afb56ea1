//go:build kernelv1

package iolatency

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestV1BlockLatencyOfALogicalVolume(t *testing.T) {
	timer, err := OpenIOLatency("/scratch")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, timer.Close()) })
	require.NoError(t, timer.Block())
	target := kerneltest.NewCgroup(t, "latency")
	child := kerneltest.NewCgroup(t, "latency/child")
	neighbor := kerneltest.NewCgroup(t, "latency-neighbor")
	file := filepath.Join(dbserver.NewVolume(t, "latency").Mount, "file")
	require.NoError(t, os.WriteFile(file, make([]byte, 20*4096), 0o600))
	run := func(cgroup string, args ...string) {
		cmd := exec.Command("dd", append(args, "bs=4k", "count=20", "conv=notrunc")...)
		require.NoError(t, kerneltest.StartInCgroup(cgroup, cmd))
		require.NoError(t, cmd.Wait())
	}
	read := []string{"if=" + file, "of=/dev/null", "iflag=direct"}
	write := []string{"if=/dev/zero", "of=" + file, "oflag=direct"}
	run(neighbor, read...) // flushes the file and caches the program

	id := dbserver.CgroupID(t, filepath.Dir(kerneltest.CgroupFile(target, "blkio.reset_stats")))
	require.NoError(t, timer.Set(map[uint64]IOWatch{id: {Block: true}}))
	counts := func() map[string]uint64 {
		ops, err := timer.Read(id)
		require.NoError(t, err)
		all := map[string]uint64{}
		for _, op := range ops {
			all[op.Name] = op.Count
		}
		return all
	}
	run(neighbor, read...)
	run(neighbor, write...)
	require.Equal(t, map[string]uint64{"read": 0, "write": 0}, counts())
	run(target, read...)
	run(child, read...)
	run(target, write...)
	require.Equal(t, map[string]uint64{"read": 40, "write": 20}, counts())
}
