package main

import (
	"context"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// podSlice returns the cgroup of a pod under the systemd driver, relative to the root of the hierarchy.
func podSlice(p *corev1.Pod) string {
	dir := "kubepods.slice"
	prefix := "kubepods"
	if p.Status.QOSClass != corev1.PodQOSGuaranteed {
		prefix += "-" + strings.ToLower(string(p.Status.QOSClass))
		dir = path.Join(dir, prefix+".slice")
	}
	return path.Join(dir, prefix+"-pod"+strings.ReplaceAll(string(p.UID), "-", "_")+".slice")
}

// containerScope returns the systemd scope of a pod's only container.
func (s *stage) containerScope(p *corev1.Pod) string {
	if s.Profile.Docker {
		return path.Join(podSlice(p), "docker-"+containerOf(p)+".scope")
	}
	return path.Join(podSlice(p), "cri-containerd-"+containerOf(p)+".scope")
}

// containerCgroup returns the cgroup that holds the processes of a pod's only container.
func (s *stage) containerCgroup(p *corev1.Pod) string {
	if s.Profile.Runtime == "crun" {
		return path.Join(s.containerScope(p), "container")
	}
	return s.containerScope(p)
}

// v1Files gives the files of cgroup v1 that hold what a file of v2 does, each as CONTROLLER/NAME.
var v1Files = map[string][]string{
	"cgroup.events":         {"freezer/freezer.state"},
	"cgroup.procs":          {"memory/cgroup.procs"},
	"cpu.max":               {"cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"},
	"cpuset.cpus":           {"cpuset/cpuset.cpus"},
	"cpuset.cpus.effective": {"cpuset/cpuset.effective_cpus"},
	"cpuset.mems":           {"cpuset/cpuset.mems"},
	"cpuset.mems.effective": {"cpuset/cpuset.effective_mems"},
	"memory.current":        {"memory/memory.usage_in_bytes"},
	"memory.max":            {"memory/memory.limit_in_bytes"},
	"memory.numa_stat":      {"memory/memory.numa_stat"},
}

// cgroupFiles returns the paths on the node of a cgroup's file, which is named as in cgroup v2.
func (s *stage) cgroupFiles(cgroup, file string) []string {
	const root = "/sys/fs/cgroup"
	if s.Profile.Cgroup == 2 {
		return []string{path.Join(root, cgroup, file)}
	}
	var paths []string
	for _, f := range v1Files[file] {
		controller, name := path.Split(f)
		paths = append(paths, path.Join(root, controller, cgroup, name))
	}
	return paths
}

// containerFile returns the path on the node of one cgroup file of a pod's container.
func (s *stage) containerFile(p *corev1.Pod, file string) string {
	return s.cgroupFiles(s.containerCgroup(p), file)[0]
}

// readCgroup reads files of a cgroup. Their names are those of cgroup v2.
func (s *stage) readCgroup(ctx context.Context, cgroup string, files ...string) ([]string, error) {
	var values []string
	for _, file := range files {
		var parts []string
		for _, name := range s.cgroupFiles(cgroup, file) {
			b, err := s.Node.ReadFile(ctx, name)
			if err != nil {
				return nil, err
			}
			parts = append(parts, strings.TrimSpace(string(b)))
		}
		if parts == nil {
			return nil, fmt.Errorf("cgroup v1 has no equivalent of %s", file)
		}
		values = append(values, strings.Join(parts, " "))
	}
	return values, nil
}

// control reads cgroup files of a pod's container.
func (s *stage) control(ctx context.Context, pod string, files ...string) ([]string, error) {
	p, err := s.Pod(ctx, pod)
	if err != nil {
		return nil, err
	}
	return s.readCgroup(ctx, s.containerCgroup(p), files...)
}

// frozen interprets cgroup.events, or its equivalent in cgroup v1.
func frozen(events string) bool {
	return strings.Contains(events, "frozen 1") || strings.Contains(events, "FROZEN")
}
