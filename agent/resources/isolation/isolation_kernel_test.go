//go:build kernel

package isolation

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestDiskLimits(t *testing.T)  { testDiskLimits(t, dbPod, "io.max") }
func TestEgressLimit(t *testing.T) { testEgress(t) }
func TestDiskCap(t *testing.T)     { testLoop(t, state.SharedDisk, noisyPod, "io.max") }
func TestCPUCap(t *testing.T)      { testLoop(t, state.SharedCPU, noisyPod, "cpu.max") }

func TestProtection(t *testing.T) {
	f := onKernel(t)
	f.onVolume()
	f.rules.Protect = []string{"CPU", "Memory", "Disk"}
	f.rules.DiskIOPS = 1000
	f.rules.DiskBandwidth = 1e8
	require.Contains(t, f.apply(), "nothing else on the node uses its disk")
	f.users[f.db.DataDevice] = "the node's logs"
	require.Empty(t, f.apply())
	disk := f.enforcer.node.Stack(f.db.DataDevice.String())[1]
	values := func() []string {
		return []string{f.read(dbPod, "cpu.weight"), f.read(podsRoot, "memory.low"), f.read(dbPod, "io.weight")}
	}
	require.Equal(t, []string{"10000", "67108864", "default 100\n" + disk + " 10000"}, values())
	require.Contains(t, f.read("", "io.cost.qos"), disk+" enable=1")

	f.db.MainPID = os.Getpid()
	require.True(t, f.enforcer.node.SharesFileSystem("noisy", disk))
	require.False(t, f.enforcer.node.SharesFileSystem("db", disk))

	f.restart()
	f.rules.Protect = nil
	f.apply()
	require.Equal(t, []string{"100", "0", "default 100"}, values())
	require.Contains(t, f.read("", "io.cost.qos"), disk+" enable=0 ctrl=auto")
	require.Contains(t, f.read("", "io.cost.model"), disk+" ctrl=auto")

	f.write("", "io.cost.qos", disk+" enable=1")
	defer f.write("", "io.cost.qos", disk+" enable=0")
	f.rules.Protect = []string{"Disk"}
	require.Contains(t, f.apply(), "another program")
	require.Contains(t, f.read("", "io.cost.model"), disk+" ctrl=auto")
}

// BenchmarkHundredPods measures the CPU time per tick with 100 pods, of which 50 are busy, protected databases.
func BenchmarkHundredPods(b *testing.B) {
	f := onKernel(b)
	for i := 1; i < 100; i++ {
		name := fmt.Sprint("pod", i)
		dir := podsRoot + "/" + name
		f.create(dir, dir+"/main")
		f.addPod(name, dir)

		f.start(dir, "exec sleep 600")
		if i < 50 {
			in := *f.db
			in.ID = name
			in.PodUID = name
			in.Cgroup.Path = dir + "/main"
			in.Statements = &state.Statements{}
			f.snap.Instances = append(f.snap.Instances, in)
			f.declared = append(f.declared, state.Declared{PodUID: name})
			f.rules.Grades[name] = state.GradeCore
		}
	}
	f.db = &f.snap.Instances[0]
	f.rules.Protect = []string{"CPU", "Memory"}
	f.db.PeerTraffic.Peers = []state.Peer{{RoundTripSum: time.Millisecond, Samples: 1}}
	f.apply()
	cpu := func() float64 {
		var usage syscall.Rusage
		require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
	}
	before := cpu()
	for b.Loop() {
		f.tick(state.TimeSplit{})
		f.enforce(b.Context(), &f.snap)
	}
	percent := 100 * (cpu() - before) / float64(b.N)
	fmt.Printf(`{"name":"added CPU time with 100 pods","value":%.3f,"unit":"%% of a core","goal":"< 0.5","ok":%t}`+"\n",
		percent, percent < 0.5)
}
