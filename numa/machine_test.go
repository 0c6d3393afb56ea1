package numa

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// machine writes the files of /sys for a machine described by one line a node,
//
//	node ID socket= cpus= threads= caches= memory= free= distance=
//	disk NAME NUMBERS node=
//	net NAME node= state=
//
// and returns their root. cpus lists the first threads of all cores, then the
// second; caches is how many last-level caches share them evenly; memory and
// free are in GiB. A node with memory alone has neither socket nor CPUs.
func machine(t testing.TB, text string) string {
	root := t.TempDir()
	write := func(file, content string) {
		path := filepath.Join(root, "devices/system", file)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content+"\n"), 0o644))
	}
	var online CPUSet
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		words := strings.Fields(line)
		if words[0] != "node" {
			attach(t, root, words)
			continue
		}

		values := map[string]string{"threads": "1", "caches": "1"}
		for _, w := range words[2:] {
			key, value, _ := strings.Cut(w, "=")
			values[key] = value
		}

		number := func(key string) int {
			n, err := strconv.Atoi(values[key])
			require.NoError(t, err, "%s in %q", key, line)
			return n
		}
		cpus, err := ParseCPUSet(values["cpus"])
		require.NoError(t, err)
		online = online.Union(cpus)
		node := "node/node" + words[1]
		write(node+"/cpulist", cpus.String())
		write(node+"/distance", strings.ReplaceAll(values["distance"], ",", " "))
		write(node+"/meminfo", fmt.Sprintf("Node %[1]s MemTotal: %[2]d kB\nNode %[1]s MemFree: %[3]d kB",
			words[1], number("memory")<<20, number("free")<<20))
		cores := cpus.Len() / number("threads")
		for i, cpu := range cpus.List() {
			core := i % cores
			cache := core * number("caches") / cores
			var siblings, sharers []int
			for j, other := range cpus.List() {
				if j%cores == core {
					siblings = append(siblings, other)
				}
				if j%cores*number("caches")/cores == cache {
					sharers = append(sharers, other)
				}
			}

			dir := fmt.Sprintf("cpu/cpu%d/", cpu)
			write(dir+"topology/thread_siblings_list", NewCPUSet(siblings...).String())
			write(dir+"topology/physical_package_id", values["socket"])
			// The last level comes first, as no index is sure to be its own.
			writeCache(write, dir+"cache/index0/", "3", "Unified", NewCPUSet(sharers...))
			writeCache(write, dir+"cache/index1/", "1", "Data", NewCPUSet(siblings...))
			writeCache(write, dir+"cache/index2/", "4", "Instruction", NewCPUSet(cpu))
		}
	}

	write("cpu/online", online.String())
	return root
}

// attach adds a device of its own bus to the files of a machine.
func attach(t testing.TB, root string, words []string) {
	name := words[1]
	values := map[string]string{"node": "-1", "state": "up"}
	for _, w := range words[2:] {
		if key, value, ok := strings.Cut(w, "="); ok {
			values[key] = value
		}
	}

	bus := filepath.Join(root, "devices/pci0000:00", name)
	require.NoError(t, os.MkdirAll(bus, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(bus, "numa_node"), []byte(values["node"]+"\n"), 0o644))
	if words[0] == "disk" {
		link(t, root, filepath.Join("dev/block", words[2]), filepath.Join("devices/pci0000:00", name, "nvme/nvme0", name))
		return
	}

	link(t, root, filepath.Join("class/net", name), filepath.Join("devices/pci0000:00", name, "net", name))
	require.NoError(t, os.WriteFile(filepath.Join(bus, "net", name, "operstate"), []byte(values["state"]+"\n"), 0o644))
}

// link makes a directory below a root and a link to it, as sysfs has them.
func link(t testing.TB, root, from, to string) {
	require.NoError(t, os.MkdirAll(filepath.Join(root, to), 0o755))
	require.NoError(t, os.MkdirAll(filepath.Join(root, filepath.Dir(from)), 0o755))
	relative, err := filepath.Rel(filepath.Dir(from), to)
	require.NoError(t, err)
	require.NoError(t, os.Symlink(relative, filepath.Join(root, from)))
}

func writeCache(write func(file, content string), dir, level, kind string, sharers CPUSet) {
	write(dir+"level", level)
	write(dir+"type", kind)
	write(dir+"shared_cpu_list", sharers.String())
}

func TestReadRealShapes(t *testing.T) {
	for _, m := range []struct {
		name            string
		nodes, sockets  int
		cores, threads  int // of each node with CPUs
		caches          int
		lastNodesCaches string
	}{
		{"intel-2s", 2, 2, 16, 2, 1, "16-31,48-63"},
		{"kunpeng-920", 4, 2, 24, 1, 1, "72-95"},
		{"hygon-nps4", 8, 2, 8, 2, 2, "56-59,120-123 60-63,124-127"},
		{"ring", 4, 4, 8, 1, 1, "24-31"},
		{"cxl-expander", 3, 2, 8, 2, 1, ""},
	} {
		t.Run(m.name, func(t *testing.T) {
			topology := fixture(t, m.name)
			require.Len(t, topology.Nodes, m.nodes)
			var sockets CPUSet
			for _, n := range topology.Nodes {
				sockets = sockets.Union(NewCPUSet(n.Sockets...))
				if n.CPUs.Len() == 0 {
					require.Empty(t, n.Caches)
					require.Empty(t, n.Sockets)
					continue
				}
				require.Len(t, n.Sockets, 1)
				require.Len(t, n.Cores, m.cores)
				require.Len(t, n.Cores[0], m.threads)
				require.Len(t, n.Caches, m.caches)
			}

			require.Equal(t, m.sockets, sockets.Len())
			var caches []string
			for _, c := range topology.Nodes[m.nodes-1].Caches {
				caches = append(caches, c.String())
			}
			require.Equal(t, m.lastNodesCaches, strings.Join(caches, " "))
		})
	}
}

func TestReadTakesTheHighestCacheThatIsPublished(t *testing.T) {
	root := machine(t, "node 0 socket=-1 cpus=0-3 threads=1 caches=2 memory=4 free=4 distance=10\n")
	cpu := filepath.Join(root, "devices/system/cpu")
	read := func() Node {
		topology, err := Read(root, root)
		require.NoError(t, err)
		return topology.Nodes[0]
	}
	require.Equal(t, []CPUSet{NewCPUSet(0, 1), NewCPUSet(2, 3)}, read().Caches)
	require.Empty(t, read().Sockets, "-1 is no socket")

	require.NoError(t, os.Remove(filepath.Join(cpu, "cpu0/cache/index0/shared_cpu_list")))
	require.NoError(t, os.Remove(filepath.Join(cpu, "cpu1/cache/index0/level")))
	require.NoError(t, os.RemoveAll(filepath.Join(cpu, "cpu2/cache")))
	require.Equal(t, []CPUSet{NewCPUSet(0), NewCPUSet(1), NewCPUSet(2, 3)}, read().Caches)

	for file, want := range map[string]string{
		"cpu0/cache/index1/level":           "not a number",
		"cpu0/cache/index1/shared_cpu_list": "parse CPU list",
		"cpu0/topology/physical_package_id": "not a number",
	} {
		good, err := os.ReadFile(filepath.Join(cpu, file))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(cpu, file), []byte("x\n"), 0o644))
		_, err = Read(root, root)
		require.ErrorContains(t, err, want)
		require.NoError(t, os.WriteFile(filepath.Join(cpu, file), good, 0o644))
	}
}
