// Package cri keeps the container runtime's record of database cpusets and limits in sync with their
// cgroups.
//
// A cpuset that is written only to the cgroup is lost at the runtime's next update, such as a resize by
// the kubelet, because the runtime rewrites all values that it knows. A restarted container also starts
// with the runtime's cpuset, and may allocate memory on the wrong NUMA node. The agent therefore sends
// its changes to the runtime.
//
// Every update that the agent initiates is an UpdateContainerResources call of the Container
// Runtime Interface (CRI). It lasts until the container restarts.
//
// If the runtime has the Node Resource Interface (containerd 1.7, CRI-O 1.26 and later), the agent is
// also a plug-in, so that a restarted container is pinned before it starts. The plug-in only answers
// events. For an unsolicited update, CRI-O and containerd before 2.4 take two locks in the opposite
// order from a container event, and can then neither start nor stop any container.
//
// The sockets of containerd, k3s, RKE2, k0s, CRI-O, iSulad, dockershim and cri-dockerd are detected
// automatically. Other paths require --runtime-socket. With Docker, the Engine API provides what the shims lack.
//
// The runtime is updated both before and after a memory migration. Otherwise an update during the
// migration would restore the old memory nodes, and the kernel would move all pages back. Updates are
// postponed while a container has a fault, because the runtime would make the fault's limits permanent.
// The agent retries failed updates.
//
// Runtime.Spec reads back what the runtime has on record: the OCI spec in the verbose container status.
//
// # Effect on other containers
//
// The runtime calls its plug-ins for every new container in any pod. This plug-in answers from memory
// and never returns an error. It skips a container whose cpuset was set by the kubelet or another
// plug-in, because a conflict would make the creation fail. If the agent does not respond, the runtime
// waits two seconds once and then continues without the plug-in.
package cri
