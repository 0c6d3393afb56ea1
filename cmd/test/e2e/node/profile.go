package node

import (
	"fmt"
	"slices"
)

// Profile is one kind of Kubernetes node. All profiles boot systemd and use the systemd cgroup driver.
// The function "profile" in cmd/test/setup.sh fetches what they name.
type Profile struct {
	Name string
	// Kubernetes is an older release, or empty for the newest one, which resizes pods in place.
	Kubernetes string
	Kernel     string
	// Debian names the tree of the node's operating system.
	Debian string
	Cgroup int
	// Containerd is "2", or the version that Debian ships.
	Containerd string
	// Docker makes the kubelet use dockershim. containerd still serves CRI, as it does by default on Debian.
	Docker bool
	// Runtime is the OCI runtime: runc or crun.
	Runtime string
	// Networks gives the pods that are not only on the bridge.
	Networks map[string]Network
	// Volumes lists the pods that keep their data on XFS on a logical volume of their own.
	Volumes []string
	// Services adds a second node, kube-proxy and cluster DNS.
	Services bool
	// KernelParameters are added to the kernel's command line.
	KernelParameters string
	// KernelSettings are values for files in /sys, by their path.
	KernelSettings map[string]string
}

// Network says how a pod is connected. Except for HostNetwork, it is also the name of a runtime handler of
// containerd, which has its own CNI configuration.
type Network string

// The networks of Profile.Networks.
const (
	// MultiHomed is a veth on the bridge as eth0 and a macvlan interface as eth1.
	MultiHomed  Network = "multi-homed"
	Macvlan     Network = "macvlan"
	HostNetwork Network = "host"
)

// Profiles returns all profiles. The first is the default.
func Profiles() []Profile {
	return []Profile{
		{Name: "current", Kernel: "6.12", Debian: "bookworm", Cgroup: 2, Containerd: "2", Runtime: "runc"},
		{
			Name: "middle", Kubernetes: "1.30", Kernel: "6.1", Debian: "trixie", Cgroup: 2,
			Containerd: "1.7", Runtime: "crun",
			Networks: map[string]Network{"orders-1": MultiHomed},
		},
		{
			Name: "legacy", Kubernetes: "1.24", Kernel: "5.10", Debian: "bookworm", Cgroup: 1,
			Containerd: "1.6", Runtime: "runc",
			Networks: map[string]Network{"orders-1": Macvlan, "cache-0": HostNetwork},
			Volumes:  []string{"orders-0", "orders-1"},
		},
		{
			Name: "docker", Kubernetes: "1.20", Kernel: "5.10", Debian: "docker", Cgroup: 1,
			Containerd: "1.6", Docker: true, Runtime: "runc",
			KernelParameters: "apparmor=0", // otherwise Docker needs apparmor_parser, which the tree lacks
		},
	}
}

// Failover returns the profile of the failover test: two nodes like those of the default profile.
func Failover() Profile {
	p := Profiles()[0]
	p.Name = "failover"
	p.Services = true
	// Preemption and hardening cost emulation time that two nodes do not have.
	p.KernelParameters = "preempt=none clearcpuid=smap,pku hardened_usercopy=off"
	// Each switch between processes empties QEMU's TLB and jump cache. Long time slices halve the number of switches.
	p.KernelSettings = map[string]string{
		"/sys/kernel/debug/sched/features":      "NO_WAKEUP_PREEMPTION",
		"/sys/kernel/debug/sched/base_slice_ns": "20000000",
	}
	return p
}

// Members returns the nodes of the cluster.
func (p Profile) Members() []Member {
	if p.Services {
		return []Member{1, 2}
	}
	return []Member{1}
}

// FindProfile returns the profile of a name.
func FindProfile(name string) (Profile, error) {
	all := append(Profiles(), Failover())
	i := slices.IndexFunc(all, func(p Profile) bool { return p.Name == name })
	if i < 0 {
		return Profile{}, fmt.Errorf("no profile %q: use current, middle, legacy, docker or failover", name)
	}
	return all[i], nil
}

// NRI reports whether the runtime accepts NRI plug-ins.
func (p Profile) NRI() bool { return p.Containerd != "1.6" }

// ResizesPods reports whether the API server serves pods/resize.
func (p Profile) ResizesPods() bool { return p.Kubernetes == "" }

// AdmissionPolicies reports whether the API server serves ValidatingAdmissionPolicy.
func (p Profile) AdmissionPolicies() bool { return p.Kubernetes == "" || p.Kubernetes >= "1.30" }

// RuntimeService returns the service that runs containers for the kubelet.
func (p Profile) RuntimeService() string {
	if p.Docker {
		return Docker
	}
	return Containerd
}

// VolumeDir returns the mount point of the logical volume of a pod.
func VolumeDir(pod string) string { return "/mnt/" + pod }
