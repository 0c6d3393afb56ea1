package state

// Node describes a NUMA node.
type Node struct {
	ID         int    `json:"id"`
	CPUs       string `json:"cpus"`
	TotalBytes int64  `json:"totalBytes"`
	FreeBytes  int64  `json:"freeBytes"`
	Distances  []int  `json:"distances"`
	// Cores is the number of physical cores. Caches lists the CPUs of each last-level cache.
	Cores  int      `json:"cores"`
	Caches []string `json:"caches,omitempty"`
	// Interfaces lists the active network devices that are attached to the node.
	Interfaces []string `json:"interfaces,omitempty"`
	// Reserved lists the CPUs that the kubelet reserves for the system. No pod is pinned to them.
	Reserved string `json:"reserved,omitempty"`
	// RoomMillicores and RoomBytes are the capacity available to a new instance. They exclude
	// reservations for instances and memory that other processes use.
	RoomMillicores int64 `json:"roomMillicores"`
	RoomBytes      int64 `json:"roomBytes"`
	// HugePages are its pools of reserved huge pages, by size.
	HugePages []HugePages `json:"hugePages,omitempty"`
}

// HugePages are the reserved huge pages of one size on a NUMA node.
type HugePages struct {
	PageBytes  int64 `json:"pageBytes"`
	TotalBytes int64 `json:"totalBytes"`
	// FreeBytes is the size of the pages that no process has allocated.
	FreeBytes int64 `json:"freeBytes"`
}
