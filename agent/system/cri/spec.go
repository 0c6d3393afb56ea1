package cri

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// Spec is the part of a container's OCI runtime spec that the agent uses. The runtime writes these limits again
// whenever it updates the container.
type Spec struct {
	// CgroupPath is the container's cgroup, relative to the root of the hierarchy. It is empty if
	// unknown.
	CgroupPath string
	// CPUMillicores and MemoryBytes are 0 without a limit.
	CPUMillicores, MemoryBytes int64
	// SwapBytes is the swap allowed in addition to MemoryBytes, or -1 for any amount.
	SwapBytes int64
	// CPUs and Mems are lists such as "0-3,8". They are empty if the runtime does not set them.
	CPUs, Mems string
	// Mounts are the bind mounts, in the order in which they are made.
	Mounts []Mount
}

// Mount is a bind mount from the host into a container.
type Mount struct {
	Source, Destination string
	ReadOnly            bool
}

var errNoSpec = errors.New("the container runtime does not report an OCI spec")

// Spec asks the runtime for the spec of a container. It blocks for ten seconds at most, and returns ErrAway while
// no runtime is connected.
func (r *Runtime) Spec(ctx context.Context, id string) (*Spec, error) {
	r.mu.Lock()
	b := r.updater
	r.mu.Unlock()
	if b == nil {
		return nil, ErrAway
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return b.spec(ctx, id)
}

func (c client) spec(ctx context.Context, id string) (*Spec, error) {
	reply, err := c.ContainerStatus(ctx, &runtime.ContainerStatusRequest{ContainerId: id, Verbose: true})
	if err != nil {
		return nil, fmt.Errorf("get the status of container %.12s: %w", id, err)
	}
	return parseSpec(reply.GetInfo()["info"])
}

// parseSpec reads the verbose status of containerd and CRI-O. It skips the process, whose environment holds secrets.
func parseSpec(info string) (*Spec, error) {
	if info == "" {
		return nil, errNoSpec
	}

	var status struct {
		RuntimeSpec struct {
			Mounts []specs.Mount `json:"mounts"`
			Linux  *specs.Linux  `json:"linux"`
		} `json:"runtimeSpec"`
	}
	if err := json.Unmarshal([]byte(info), &status); err != nil {
		return nil, fmt.Errorf("decode the container's OCI spec: %w", err)
	}

	linux := status.RuntimeSpec.Linux
	if linux == nil {
		return nil, errNoSpec
	}

	s := &Spec{CgroupPath: cgroupPath(linux.CgroupsPath)}
	if r := linux.Resources; r != nil {
		s.setCPU(r.CPU)
		s.setMemory(r.Memory)
	}

	for _, m := range status.RuntimeSpec.Mounts {
		if m.Type == "bind" || slices.Contains(m.Options, "bind") || slices.Contains(m.Options, "rbind") {
			readOnly := slices.Contains(m.Options, "ro") || slices.Contains(m.Options, "rro")
			s.Mounts = append(s.Mounts, Mount{Source: m.Source, Destination: path.Join("/", m.Destination), ReadOnly: readOnly})
		}
	}
	return s, nil
}

func (s *Spec) setCPU(cpu *specs.LinuxCPU) {
	if cpu == nil {
		return
	}
	const defaultPeriod = 100_000
	s.CPUs = cpu.Cpus
	s.Mems = cpu.Mems
	s.CPUMillicores = max(valueOf(cpu.Quota), 0) * 1000 / int64(cmp.Or(valueOf(cpu.Period), defaultPeriod))
}

func (s *Spec) setMemory(memory *specs.LinuxMemory) {
	// The kernel treats values near the largest integer as no limit.
	const unlimited = 1 << 62
	if memory == nil {
		return
	}
	if limit := valueOf(memory.Limit); limit > 0 && limit < unlimited {
		s.MemoryBytes = limit
	}

	switch both := valueOf(memory.Swap); {
	case both < 0:
		s.SwapBytes = -1
	case s.MemoryBytes > 0:
		s.SwapBytes = max(both-s.MemoryBytes, 0)
	}
}

func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// cgroupPath resolves linux.cgroupsPath, which is an absolute path or, for systemd, "slice:prefix:name".
func cgroupPath(cgroupsPath string) string {
	parts := strings.Split(cgroupsPath, ":")
	if len(parts) != 3 {
		if !path.IsAbs(cgroupsPath) {
			return "" // relative to the runtime's own cgroup
		}
		return path.Clean(cgroupsPath)
	}

	// Each dash in the name of a slice is one level: a-b.slice is in a.slice.
	dir := "/"
	if slice := strings.TrimSuffix(path.Base(cmp.Or(parts[0], "system.slice")), ".slice"); slice != "-" {
		names := strings.Split(slice, "-")
		for i := range names {
			dir = path.Join(dir, strings.Join(names[:i+1], "-")+".slice")
		}
	}
	return path.Join(dir, parts[1]+"-"+parts[2]+".scope")
}
