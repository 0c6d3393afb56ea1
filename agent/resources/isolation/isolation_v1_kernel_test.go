//go:build kernelv1

package isolation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const readLimit = "blkio.throttle.read_iops_device"

func TestV1DiskLimits(t *testing.T)  { testDiskLimits(t, dbPod+"/main", readLimit) }
func TestV1EgressLimit(t *testing.T) { testEgress(t) }
func TestV1DiskCap(t *testing.T)     { testLoop(t, state.SharedDisk, noisyPod+"/main", readLimit) }
func TestV1CPUCap(t *testing.T)      { testLoop(t, state.SharedCPU, noisyPod+"/main", "cpu.cfs_quota_us") }

func TestV1Protection(t *testing.T) {
	f := onKernel(t)
	f.rules.Protect = []string{"CPU", "Memory", "Disk"}
	require.Equal(t, "memory protection: it requires cgroup v2\ndisk protection: it requires cgroup v2", f.apply())
	require.Equal(t, "262144", f.read(dbPod, "cpu.shares"))
	f.rules.Protect = nil
	f.apply()
	require.Equal(t, "1024", f.read(dbPod, "cpu.shares"))
}
