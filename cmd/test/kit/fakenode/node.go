package fakenode

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Node is a node made of plain files: two NUMA nodes of two CPUs and 4 GiB,
// and instances in cgroups of version 2 with 400 MiB in use each.
type Node struct {
	// Root contains the directories cgroup, proc, sys and state.
	Root string
	// Files is how agents write control files.
	Files cgroup.Files
	// Result and Err are what discovery returns.
	Result discovery.Result
	Err    error
	// Pods and API are nil outside Kubernetes.
	Pods *Pods
	API  *APIServer
}

// Instances makes the fixture a pods.Source.
func (f *Node) Instances(context.Context) (discovery.Result, error) { return f.Result, f.Err }

// AddInstance adds one with a cgroup of its own.
func (f *Node) AddInstance(t testing.TB, path, name string) *state.Instance {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup", path)
	for file, text := range map[string]string{
		"cgroup.procs":          "4242\n",
		"cgroup.controllers":    "cpuset cpu memory\n",
		"cgroup.events":         "populated 1\nfrozen 0\n",
		"cgroup.freeze":         "0\n",
		"cpu.max":               "50000 100000\n",
		"cpu.stat":              "usage_usec 1000\nthrottled_usec 0\n",
		"cpuset.cpus":           "\n",
		"cpuset.mems":           "\n",
		"cpuset.cpus.effective": "0-3\n",
		"cpuset.mems.effective": "0-1\n",
		"memory.max":            "1073741824\n",
		"memory.current":        "500000000\n",
		"memory.events":         "oom_kill 0\n",
		"memory.stat":           "anon 419430400\nfile 1048576\nshmem 0\nkernel_stack 0\npagetables 0\nslab_unreclaimable 0\nsock 0\n",
		"memory.numa_stat":      "anon N0=209715200 N1=209715200\nfile N0=1048576 N1=0\nshmem N0=0 N1=0\n",
	} {
		Write(t, filepath.Join(dir, file), text)
	}

	fi, err := os.Stat(dir)
	require.NoError(t, err)
	f.Result.Instances = append(f.Result.Instances, state.Instance{
		ID: path, Name: name, Engine: state.PostgreSQL, Source: "standalone", MainPID: 4242, PIDs: []int{4242}, Ports: []uint16{5432},
		Cgroup:     state.Cgroup{Version: 2, Path: path, ID: fi.Sys().(*syscall.Stat_t).Ino},
		DataDevice: state.Device{Major: 253, Minor: 1}, HostNetwork: true,
	})
	return &f.Result.Instances[len(f.Result.Instances)-1]
}

// NewNode makes the node's own files.
func NewNode(t testing.TB) *Node {
	t.Helper()
	// t.TempDir is too long for the sockets below the root.
	root, err := os.MkdirTemp(os.Getenv("GOTMPDIR"), "node")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(root)) })
	f := &Node{Root: root}
	Write(t, filepath.Join(f.Root, "cgroup/cgroup.controllers"), "cpuset cpu memory\n")
	for _, dir := range []string{"", "db", "a", "b"} {
		Write(t, filepath.Join(f.Root, "cgroup", dir, "cpuset.cpus.effective"), "0-3\n")
		Write(t, filepath.Join(f.Root, "cgroup", dir, "cpuset.mems.effective"), "0-1\n")
	}

	Write(t, filepath.Join(f.Root, "proc/sys/kernel/random/boot_id"), "boot-1\n")
	for n, cpus := range map[string]string{"0": "0-1", "1": "2-3"} {
		node := filepath.Join(f.Root, "sys/devices/system/node/node"+n)
		Write(t, filepath.Join(node, "cpulist"), cpus+"\n")
		Write(t, filepath.Join(node, "distance"), map[string]string{"0": "10 21\n", "1": "21 10\n"}[n])
		Write(t, filepath.Join(node, "meminfo"),
			strings.ReplaceAll("Node N MemTotal: 4194304 kB\nNode N MemFree: 4000000 kB\nNode N FilePages: 1000 kB\nNode N Active(file): 500 kB\nNode N Inactive(file): 500 kB\n", "Node N", "Node "+n))
	}

	Write(t, filepath.Join(f.Root, "sys/devices/system/node/online"), "0-1\n")
	Write(t, filepath.Join(f.Root, "sys/devices/system/cpu/online"), "0-3\n")
	for _, c := range []string{"0", "1", "2", "3"} {
		Write(t, filepath.Join(f.Root, "sys/devices/system/cpu/cpu"+c, "topology/thread_siblings_list"), c+"\n")
	}
	return f
}

// Content is every file below the fixture's cgroups.
func (f *Node) Content(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	require.NoError(t, filepath.WalkDir(filepath.Join(f.Root, "cgroup"), func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(p)
		all[p] = string(b)
		return err
	}))
	return all
}

func Write(t testing.TB, path, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
}

func Read(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	return strings.TrimSpace(string(b))
}

func RequireFile(t *testing.T, path, want string) {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want+"\n", string(b))
}

// WaitTimeout bounds waits for something that must happen. It only keeps a broken test from
// hanging, so it is long enough for a heavily loaded machine.
const WaitTimeout = 2 * time.Minute

// FourNodes is a fixture with two sockets of two NUMA nodes each, and an instance that is too
// large for one of them: it has four CPUs, and a node two.
func FourNodes(t *testing.T, wants string) (*Node, *state.Instance) {
	t.Helper()
	f := NewNode(t)
	for n, distances := range []string{"10 12 20 22", "12 10 22 24", "20 22 10 12", "22 24 12 10"} {
		dir := filepath.Join(f.Root, fmt.Sprintf("sys/devices/system/node/node%d", n))
		Write(t, filepath.Join(dir, "cpulist"), fmt.Sprintf("%d-%d\n", 2*n, 2*n+1))
		Write(t, filepath.Join(dir, "distance"), distances+"\n")
		f.SetFree(t, n, 4000)
	}

	Write(t, filepath.Join(f.Root, "sys/devices/system/node/online"), "0-3\n")
	Write(t, filepath.Join(f.Root, "sys/devices/system/cpu/online"), "0-7\n")
	for _, dir := range []string{"", "db"} {
		Write(t, filepath.Join(f.Root, "cgroup", dir, "cpuset.cpus.effective"), "0-7\n")
		Write(t, filepath.Join(f.Root, "cgroup", dir, "cpuset.mems.effective"), "0-3\n")
	}

	in := f.AddInstance(t, "/db/orders", "orders")
	if wants != "" {
		in.Declared = &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: wants}
	}

	f.SetCPULimit(t, 4)
	f.SetCpuset(t, "0-7", "0-3")
	return f, in
}

func (f *Node) SetFree(t *testing.T, node, mib int) {
	t.Helper()
	Write(t, filepath.Join(f.Root, fmt.Sprintf("sys/devices/system/node/node%d/meminfo", node)),
		fmt.Sprintf("Node %d MemTotal: 4194304 kB\nNode %d MemFree: %d kB\n", node, node, mib<<10))
}

func (f *Node) SetCPULimit(t *testing.T, cpus int) {
	t.Helper()
	Write(t, filepath.Join(f.Root, "cgroup/db/orders/cpu.max"), fmt.Sprintf("%d00000 100000\n", cpus))
}

// SetCpuset sets the instance's cpuset. What is written to it is what it has from then on; a list
// that follows must be as long.
func (f *Node) SetCpuset(t *testing.T, cpus, mems string) {
	t.Helper()
	for file, list := range map[string]string{"cpuset.cpus": cpus, "cpuset.mems": mems} {
		path := filepath.Join(f.Root, "cgroup/db/orders", file)
		Write(t, path, list+"\n")
		require.NoError(t, os.RemoveAll(path+".effective"))
		require.NoError(t, os.Symlink(file, path+".effective"))
	}
}

func (f *Node) SetMemoryByNode(t *testing.T, mib ...int) {
	t.Helper()
	text := "anon"
	for n, m := range mib {
		text += fmt.Sprintf(" N%d=%d", n, m<<20)
	}
	Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.numa_stat"), text+"\nshmem N0=0 N1=0\n")
}

// Confine puts an instance on a NUMA node. From then on what is written to its cpuset is what it
// has, and its memory is on node 1 already.
func (f *Node) Confine(t *testing.T, name string, node int) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup/db", name)
	for file, list := range map[string]string{"cpuset.cpus": []string{"0-1", "2-3"}[node], "cpuset.mems": []string{"0", "1"}[node]} {
		Write(t, filepath.Join(dir, file), list+"\n")
		require.NoError(t, os.RemoveAll(filepath.Join(dir, file+".effective")))
		require.NoError(t, os.Symlink(file, filepath.Join(dir, file+".effective")))
	}
	Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=0 N1=41943040\nshmem N0=0 N1=0\n")
}

// AddChild writes a child of the server into an instance's cgroup.
func (f *Node) AddChild(t *testing.T, name, title string) {
	t.Helper()
	for pid, p := range map[int][]string{4242: {"server", "server"}, 4243: {name, title}} {
		dir := filepath.Join(f.Root, "proc", strconv.Itoa(pid))
		Write(t, dir+"/cmdline", p[1]+"\x00")
		Write(t, dir+"/stat", fmt.Sprintf("%d (%s) S %d 1 1 0 -1 0 1 2 3 4 5 6 7 8 20 0 1 0 300 100 200\n", pid, p[0], 4242*(pid-4242)))
	}
	Write(t, f.Root+"/cgroup/db/orders/cgroup.procs", "4242\n4243\n")
}

func LimitOf(text string) int64 {
	first, _, _ := strings.Cut(strings.TrimSpace(text), " ")
	n, err := strconv.ParseInt(first, 10, 64)
	if err != nil || n < 0 || n > 1<<60 {
		return math.MaxInt64
	}
	return n
}

// UseCgroupV1 puts the cgroups of a fixture's only instance, which is in a pod then, on version 1.
func (f *Node) UseCgroupV1(t *testing.T, in *state.Instance) {
	t.Helper()
	root := filepath.Join(f.Root, "cgroup")
	require.NoError(t, os.RemoveAll(root))
	const none = "9223372036854771712\n"
	paths := map[string]string{}
	for controller, files := range map[string]map[string]string{
		"cpu": {
			"cpu.cfs_quota_us":  "100000\n",
			"cpu.cfs_period_us": "100000\n",
			"cpu.stat":          "nr_periods 0\nnr_throttled 0\nthrottled_time 0\n",
		},
		"cpuacct": {"cpuacct.usage": "5000\n", "cpuacct.usage_percpu": "5000\n", "cpuacct.stat": "user 4\nsystem 1\n"},
		"cpuset":  {"cpuset.memory_migrate": "0\n"},
		"memory": {
			"memory.limit_in_bytes":       "1073741824\n",
			"memory.usage_in_bytes":       "500000000\n",
			"memory.max_usage_in_bytes":   "500000000\n",
			"memory.failcnt":              "0\n",
			"memory.memsw.limit_in_bytes": none,
			"memory.oom_control":          "oom_kill_disable 0\nunder_oom 0\noom_kill 0\n",
			"memory.stat":                 "rss 1\ntotal_rss 419430400\ntotal_shmem 0\n",
			"memory.numa_stat":            "total=102400 N0=102400\nhierarchical_total=102400 N0=102400\n",
		},
	} {
		paths[controller] = in.Cgroup.Path
		for _, dir := range []string{"", "db", "db/orders"} {
			for file, text := range files {
				Write(t, filepath.Join(root, controller, dir, file), text)
			}
			Write(t, filepath.Join(root, controller, dir, "cgroup.procs"), "")
		}
	}

	fi, err := os.Stat(filepath.Join(root, "memory/db/orders"))
	require.NoError(t, err)
	in.Source = "kubernetes"
	in.Cgroup = state.Cgroup{Version: 1, Path: in.Cgroup.Path, Paths: paths, ID: fi.Sys().(*syscall.Stat_t).Ino}
}

// The kubelet's state files, relative to the host's root directory.
const (
	CPUManagerState    = "/var/lib/kubelet/cpu_manager_state"
	MemoryManagerState = "/var/lib/kubelet/memory_manager_state"
)

// Host returns the host that an agent on the node would see. It reads the current boot ID.
func (f *Node) Host(t testing.TB, stateDir string, clock func() time.Duration) *host.Host {
	t.Helper()
	root := filepath.Join(f.Root, "cgroup")
	cgroups, err := cgroup.New(root)
	require.NoError(t, err)
	return host.New(host.Config{
		ProcRoot: filepath.Join(f.Root, "proc"), SysRoot: filepath.Join(f.Root, "sys"), CgroupRoot: root, StateDir: stateDir,
		BootID: Read(t, filepath.Join(f.Root, "proc/sys/kernel/random/boot_id")), Cgroups: cgroups, Clock: clock,
	})
}

// Capabilities returns the capabilities of a fake node.
func Capabilities() (all []state.Capability) {
	for _, name := range []string{
		"pin", "resize", "freeze", "io-error", "net-delay", "net-loss", "thread-limit", "disk-throttle", "process-kill", "load",
	} {
		all = append(all, state.Capability{Name: name, OK: true})
	}
	return all
}

// Main is TestMain for packages whose tests start the test binary as a watchdog or load process.
func Main(m *testing.M) {
	if os.Args[0] != "mooring-agent" {
		os.Exit(m.Run())
	}
	main := keeper.Main
	if os.Args[1] == exhaust.Command {
		main = exhaust.Main
	}
	if main(os.Args[2]) != nil {
		os.Exit(1)
	}
	os.Exit(0)
}
