// Package kubelet owns what the agent knows about the node's kubelet: its version, its cgroup driver, the CPUs that
// it has assigned, and whether it manages pod limits. Placement and resizing use it to avoid conflicting writes.
package kubelet
