package cgroup

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// tree is a cgroup file system made of plain files, for tests without
// privilege: contents by path below its root.
type tree map[string]string

// tree2 is a unified hierarchy with a pod of one container.
func tree2() tree {
	t := tree{
		"cgroup.controllers":     "cpuset cpu io memory hugetlb pids\n",
		"cgroup.subtree_control": "cpuset cpu memory\n",
		"cpuset.cpus.effective":  "0-7\n",
		"cpuset.mems.effective":  "0-1\n",
		"cgroup.procs":           "1\n",
	}
	for _, dir := range []string{"pod", "pod/db"} {
		for file, content := range map[string]string{
			"cgroup.procs":          "",
			"cgroup.events":         "populated 1\nfrozen 0\n",
			"cgroup.freeze":         "0\n",
			"cpu.max":               "max 100000\n",
			"cpu.weight":            "100\n",
			"cpu.stat":              "usage_usec 5000000\nuser_usec 4000000\nsystem_usec 1000000\nnr_periods 3\nnr_throttled 1\nthrottled_usec 250000\n",
			"memory.max":            "max\n",
			"memory.high":           "max\n",
			"memory.current":        "1073741824\n",
			"memory.events":         "low 0\nhigh 0\nmax 12\noom 2\noom_kill 1\n",
			"memory.stat":           "anon 419430400\nfile 524288000\nkernel 20971520\nkernel_stack 1048576\npagetables 2097152\nsock 4096\nshmem 104857600\nslab_reclaimable 10485760\nslab_unreclaimable 5242880\n",
			"memory.numa_stat":      "anon N0=419430400 N1=0\nfile N0=104857600 N1=419430400\nshmem N0=104857600 N1=0\n",
			"cpuset.cpus":           "\n",
			"cpuset.mems":           "\n",
			"cpuset.cpus.effective": "0-7\n",
			"cpuset.mems.effective": "0-1\n",
		} {
			t[dir+"/"+file] = content
		}
	}

	t["pod/db/cgroup.procs"] = "101\n100\n"
	return t
}

// tree1 is a version 1 mount with the same pod in every hierarchy.
func tree1() tree {
	const none = "9223372036854771712\n"
	t := tree{}
	for controller, files := range map[string]map[string]string{
		"cpu": {
			"cpu.cfs_quota_us": "-1\n", "cpu.cfs_period_us": "100000\n",
			"cpu.stat": "nr_periods 3\nnr_throttled 1\nthrottled_time 250000000\n",
		},
		"cpuacct": {
			"cpuacct.usage": "5000000000\n", "cpuacct.usage_percpu": "5000000000 0\n", "cpuacct.stat": "user 400\nsystem 100\n",
		},
		"cpuset": {
			"cpuset.cpus": "0-7\n", "cpuset.mems": "0-1\n", "cpuset.memory_migrate": "0\n",
			"cpuset.effective_cpus": "0-7\n", "cpuset.effective_mems": "0-1\n",
		},
		"memory": {
			"memory.limit_in_bytes": none, "memory.usage_in_bytes": "1073741824\n",
			"memory.max_usage_in_bytes": "1073741824\n", "memory.failcnt": "0\n",
			"memory.memsw.limit_in_bytes": none, "memory.kmem.usage_in_bytes": "20971520\n",
			"memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 1\n",
			"memory.stat":        "rss 1\ntotal_rss 419430400\ntotal_shmem 104857600\ntotal_cache 524288000\n",
			"memory.numa_stat":   "total=3 N0=1 N1=2\nhierarchical_total=30 N0=10 N1=20\n",
		},
		"freezer": {"freezer.state": "THAWED\n"},
	} {
		for _, dir := range []string{"", "/pod", "/pod/db"} {
			for file, content := range files {
				t[controller+dir+"/"+file] = content
			}
			t[controller+dir+"/cgroup.procs"] = ""
		}
		t[controller+"/pod/db/cgroup.procs"] = "101\n100\n"
	}

	delete(t, "freezer/freezer.state") // the root cannot be frozen
	return t
}

// make writes the tree below a new directory.
func (tr tree) make(t require.TestingT, root string) string {
	for name, content := range tr {
		file := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(content), 0o644))
	}
	return root
}

// open opens the pod's container in a tree made of the given version.
func open(t require.TestingT, root string, version int) *Group {
	f, err := New(root)
	require.NoError(t, err)
	require.Equal(t, version, f.Version())
	paths := map[string]string{"": "/pod/db"}
	if version == 1 {
		paths = map[string]string{"cpu": "/pod/db", "cpuset": "/pod/db", "memory": "/pod/db", "freezer": "/pod/db"}
	}
	g, err := f.Open(paths)
	require.NoError(t, err)
	return g
}

// snapshot reads the whole tree back.
func snapshot(t require.TestingT, root string) tree {
	now := tree{}
	require.NoError(t, filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		rel, _ := filepath.Rel(root, name)
		now[rel] = string(content)
		return err
	}))
	return now
}

// plain turns planned file writes into changes.
func plain(files []change.FileChange) []change.Change {
	changes := make([]change.Change, len(files))
	for i := range files {
		changes[i] = change.Change{Class: change.File, File: &files[i]}
	}
	return changes
}

// listed shows a plan as "file=value", with the directory for the parent.
func listed(files []change.FileChange) []string {
	var l []string
	for _, f := range files {
		name := filepath.Base(f.Path)
		if filepath.Base(filepath.Dir(f.Path)) == "pod" {
			name = "pod/" + name
		}
		l = append(l, fmt.Sprintf("%s=%s", name, f.New))
	}
	return l
}
