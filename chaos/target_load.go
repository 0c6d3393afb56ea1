package chaos

import (
	"fmt"
	"net/netip"
	"path"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// Charge contains the facts about a target that load faults need.
type Charge struct {
	// Processor lists the cgroups that a helper joins to consume the instance's CPU time. It is empty if
	// other workloads share them.
	Processor []change.Group
	// CPUMillicores is the instance's own CPU limit, or 0 if unlimited. CPUs is the number of CPUs that
	// it may run on.
	CPUMillicores int64
	CPUs          int
	// Pod is the parent of the instance's cgroup. PodMemoryBytes is its memory limit, or 0 if unlimited.
	Pod            change.Group
	PodMemoryBytes int64
	// PodProcess is a process that lives as long as the instance's pod. Outside pods, it is the server's
	// process.
	PodProcess int
	// Address is the server's address inside its network namespace, or the zero value if it has none.
	Address netip.AddrPort
	// Login is true if the instance has an active probe whose credentials a fault can use.
	Login bool
	// Taken describes what else the node stores on each device. It is nil if that is unknown.
	Taken map[state.Device]string
}

// checkCPULimit requires a dedicated CPU cgroup with a limit, so that the load cannot starve other workloads.
func checkCPULimit(t Target) error {
	if len(t.Processor) == 0 {
		return fmt.Errorf("instance %q shares its CPU cgroup, so the load would take CPU time from other processes: run it in a container",
			t.Instance.ID)
	}
	if t.CPUMillicores == 0 {
		return fmt.Errorf("instance %q has no CPU limit, so the load would take CPU time from the rest of the node: set a CPU limit",
			t.Instance.ID)
	}
	if t.CPUs == 0 {
		return fmt.Errorf("the allowed CPUs of instance %q are unknown: retry after the next discovery scan", t.Instance.ID)
	}
	return nil
}

// checkMemoryLimit requires a pod memory limit, so that the load cannot exhaust the node's memory.
func checkMemoryLimit(t Target) error {
	if err := checkPodCgroup(t); err != nil {
		return err
	}
	if t.PodMemoryBytes == 0 {
		return fmt.Errorf("the pod of instance %q has no memory limit, so the load would exhaust the node's memory: set a memory limit on all its containers", t.Instance.ID)
	}
	return nil
}

// checkPodCgroup requires an instance whose parent cgroup is that of its pod.
func checkPodCgroup(t Target) error {
	in := t.Instance
	if in.PodUID == "" {
		return fmt.Errorf("instance %q is not in a Kubernetes pod, and this fault needs a pod cgroup to protect the rest of the node: choose an instance in a pod", in.ID)
	}
	// The systemd driver writes underscores for dashes.
	if base := strings.ReplaceAll(path.Base(t.Pod.Path), "_", "-"); t.Pod.ID == 0 || !strings.Contains(base, "pod"+in.PodUID) {
		return fmt.Errorf("the parent cgroup %q of instance %q is not recognized as its pod's cgroup: static pods and custom kubelet cgroup names are not supported", t.Pod.Path, in.ID)
	}
	return nil
}

// checkLogin requires a supported protocol and credentials for the server.
func checkLogin(t Target) error {
	if in := t.Instance; in.Engine.Wire() == "" {
		return fmt.Errorf("this fault needs a database session, but instance %q runs %s, whose protocol Mooring does not support: choose a network, disk or process fault", in.ID, in.Engine)
	}
	if in := t.Instance; !in.Engine.Traits().Workloads {
		return fmt.Errorf("instance %q runs %s, on which the statements of this fault are not tested: "+
			"use statement-delay, or a network, disk or process fault", in.ID, in.Engine)
	}
	if !t.Login {
		return fmt.Errorf("this fault needs a database session, but Mooring has no credentials for instance %q: set spec.probe with a secret in its policy, "+
			"or pass --probe-logins to the agent outside Kubernetes", t.Instance.ID)
	}
	return nil
}

// separateDataDir returns the data directory if it is not the server's working directory, and otherwise
// "".
func separateDataDir(in state.Instance) string {
	if in.Engine.DataLock() == "" {
		return ""
	}
	return in.DataDir
}
