package state

import "fmt"

// RuntimeSpec contains settings from the OCI spec that the runtime stores for an instance's container.
type RuntimeSpec struct {
	// Cgroup is the container's cgroup path, or empty if the spec has none.
	Cgroup string `json:"cgroup,omitempty"`
	// CPUMillicores and MemoryLimitBytes are 0 without a limit.
	CPUMillicores    int64 `json:"cpuMillicores"`
	MemoryLimitBytes int64 `json:"memoryLimitBytes"`
	// CPUs and MemoryNodes are empty if the runtime sets no cpuset.
	CPUs        string `json:"cpus,omitempty"`
	MemoryNodes string `json:"memoryNodes,omitempty"`
	// DataVolume is the host path of the mount that holds the data directory, or empty if that is on no volume.
	DataVolume string `json:"dataVolume,omitempty"`
	// Drift lists the settings that have a different value in the kernel.
	Drift []Drift `json:"drift,omitempty"`
}

// Drift is one setting in which the kernel differs from a container's OCI spec.
type Drift struct {
	// Field is "cgroup", "cpu", "memory", "cpus", "mems" or "mount".
	Field string `json:"field"`
	// Runtime and Kernel are the two values, formatted for display.
	Runtime string `json:"runtime"`
	Kernel  string `json:"kernel"`
}

func (d Drift) String() string {
	return fmt.Sprintf("%s is %s in the kernel but %s in the container runtime", d.Field, d.Kernel, d.Runtime)
}
