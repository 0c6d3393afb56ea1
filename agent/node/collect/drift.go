package collect

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
)

// kernelLimits are the values of a cgroup that an OCI spec also has.
type kernelLimits struct {
	cpuMillicores, memoryBytes int64
	cpus, mems                 string
}

func limitsOf(r state.Resources) kernelLimits {
	return kernelLimits{r.CPUMillicores, r.MemoryLimitBytes, r.CPUs, r.MemoryNodes}
}

// compareSpec describes a spec and its differences from the kernel.
func compareSpec(spec *cri.Spec, in *state.InstanceStatus, procRoot string) *state.RuntimeSpec {
	status := &state.RuntimeSpec{
		Cgroup: spec.CgroupPath, CPUMillicores: spec.CPUMillicores, MemoryLimitBytes: spec.MemoryBytes,
		CPUs: spec.CPUs, MemoryNodes: spec.Mems,
	}
	differs := func(field, runtime, kernel string) {
		status.Drift = append(status.Drift, state.Drift{Field: field, Runtime: runtime, Kernel: kernel})
	}
	r := &in.Resources
	if path := cgroup.ContainerPath(in.Cgroup.Path); spec.CgroupPath != "" && spec.CgroupPath != path {
		differs("cgroup", spec.CgroupPath, path)
	}

	if !host.SameCPU(spec.CPUMillicores, r.CPUMillicores) {
		differs("cpu", limitText(spec.CPUMillicores, units.CPU), limitText(r.CPUMillicores, units.CPU))
	}
	if !host.SameMemory(spec.MemoryBytes, r.MemoryLimitBytes) {
		differs("memory", limitText(spec.MemoryBytes, units.Memory), limitText(r.MemoryLimitBytes, units.Memory))
	}
	if spec.CPUs != "" && r.CPUs != "" && !host.SameList(spec.CPUs, r.CPUs) {
		differs("cpus", spec.CPUs, r.CPUs)
	}

	if spec.Mems != "" && r.MemoryNodes != "" && !host.SameList(spec.Mems, r.MemoryNodes) {
		differs("mems", spec.Mems, r.MemoryNodes)
	}
	if volume, ok := dataVolume(spec.Mounts, in.DataDir); ok {
		status.DataVolume = volume.Source
		want := mountMode(volume.ReadOnly)
		if has, known := mountState(procRoot, in.MainPID, volume.Destination); known && has != want {
			differs("mount", want, has)
		}
	}
	return status
}

func limitText(limit int64, text func(int64) string) string {
	if limit == 0 {
		return "unlimited"
	}
	return text(limit)
}

// dataVolume returns the innermost mount that contains dir.
func dataVolume(mounts []cri.Mount, dir string) (volume cri.Mount, ok bool) {
	for _, m := range mounts {
		if strings.HasPrefix(dir+"/", m.Destination+"/") && len(m.Destination) >= len(volume.Destination) {
			volume = m
			ok = true
		}
	}
	return volume, ok
}

func mountMode(readOnly bool) string {
	if readOnly {
		return "read-only"
	}
	return "read-write"
}

// mountState describes a mount point of a process from its mountinfo, see proc(5). Unlike statfs, reading that does
// not wait for the file system. A file system that went read-only after an error shows it in the last field.
func mountState(procRoot string, pid int, destination string) (mode string, known bool) {
	data, err := os.ReadFile(filepath.Join(procRoot, strconv.Itoa(pid), "mountinfo"))
	if err != nil || len(data) == 0 {
		return "", false
	}

	escaped := strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`).Replace(destination)
	mode = "not mounted"
	for line := range strings.Lines(string(data)) {
		if f := strings.Fields(line); len(f) > 6 && f[4] == escaped {
			options := strings.Split(f[5]+","+f[len(f)-1], ",")
			mode = mountMode(slices.Contains(options, "ro") || slices.Contains(options, "emergency_ro"))
		}
	}
	return mode, true
}
