//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const imitatedSysfs = "/var/lib/mooring/sys"

// The second NUMA node is imitated, so no pod can move there. The machine itself must have only one.
// TestPinsNeverKill has two real ones in a VM.
func TestNUMALedger(t *testing.T) {
	testbed.Run(t, testbed.Options{NoInstall: true, AgentFlags: []string{"--sys-root=" + imitatedSysfs}}, func(b *testbed.Bed) {
		imitateTwoNUMANodes(b)
		b.Install()
		b.Together(map[string]func(*testbed.Bed){
			"growth-overfills-numa-node": growthOverfillsNUMANode,
			"huge-pages-not-touched":     hugePagesNotTouched,
		})
	})
}

// imitateTwoNUMANodes gives each node 2Gi of memory and 4Gi of huge pages. All real CPUs are on node 0.
func imitateTwoNUMANodes(b *testbed.Bed) {
	const absentCPU = "1023"
	online, err := os.ReadFile("/sys/devices/system/cpu/online")
	require.NoError(b.T, err)
	cpus := strings.TrimSpace(string(online))
	files := map[string]string{
		"cpu/online":         cpus + "," + absentCPU,
		"node/node0/cpulist": cpus, "node/node0/distance": "10 21",
		"node/node1/cpulist": absentCPU, "node/node1/distance": "21 10",
	}
	for _, node := range []string{"node/node0/", "node/node1/"} {
		files[node+"meminfo"] = "MemTotal: 6291456 kB\nMemFree: 2000000 kB"
		files[node+"hugepages/hugepages-2048kB/nr_hugepages"] = "2048"
		files[node+"hugepages/hugepages-2048kB/free_hugepages"] = "2048"
	}

	for name, text := range files {
		path := b.HostPath(imitatedSysfs + "/devices/system/" + name)
		require.NoError(b.T, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(b.T, os.WriteFile(path, []byte(text+"\n"), 0o600))
	}
}

// Two pinned databases grow without a NodePool. Each size fits the NUMA node, but their sum does not.
func growthOverfillsNUMANode(b *testbed.Bed) {
	loans := b.Redis("loans-0", testbed.Spec{CPU: "200m"})
	rates := b.Redis("rates-0", testbed.Spec{CPU: "200m"})
	for _, name := range []string{"loans", "rates"} {
		b.Policy(name, "engine: redis, numa: SingleNode")
	}
	b.Kubectl("mooring", "resize", "--policy", "loans", "--memory", "1200Mi", "--watch")
	require.EqualValues(b.T, 1200, loans.MemoryMiB())

	out, err := b.Admin().Try("mooring", "resize", "--policy", "rates", "--memory", "1200Mi", "--watch")
	require.Error(b.T, err, out)
	require.Contains(b.T, out, "other pinned instances and huge pages leave on NUMA node 0")
	require.EqualValues(b.T, 512, rates.MemoryMiB())
	b.T.Log(out)
}

// Like PostgreSQL after its start, a stand-in has mapped huge pages without touching them. With MAP_NORESERVE, that
// needs no real pool.
func hugePagesNotTouched(b *testbed.Bed) {
	const server = `cp /usr/bin/perl /data/postgres; exec /data/postgres -MIO::Socket::INET -e '
		syscall(%d, 0, %d << 30, %d, %d, -1, 0) != -1 or die $!;
		$s = IO::Socket::INET->new(LocalPort => 5432, Listen => 9); 1 while $s->accept'`
	const flags = unix.MAP_SHARED | unix.MAP_ANONYMOUS | unix.MAP_HUGETLB | unix.MAP_NORESERVE
	start := func(name string, gib int) *testbed.Pod {
		script := fmt.Sprintf(server, unix.SYS_MMAP, gib, unix.PROT_READ|unix.PROT_WRITE, flags)
		pod := b.StartPod(name+"-0", script, testbed.Spec{CPU: "100m", Memory: "32Mi"})
		b.Policy(name, "engine: postgresql")
		return pod
	}
	small := start("small", 3)
	b.Eventually("3Gi of huge pages fit", func(c *assert.CollectT) {
		out, err := b.Ctl("pin", "default/small-0/main", "--dry-run")
		assert.NoError(c, err, out)
	})
	small.Delete()
	start("large", 6)
	b.Eventually("6Gi are rejected", func(c *assert.CollectT) {
		out, err := b.Ctl("pin", "default/large-0/main", "--dry-run")
		assert.Error(c, err)
		assert.Contains(c, fmt.Sprint(out, err), "node 0 lacks 2Gi of free huge pages")
	})
}
