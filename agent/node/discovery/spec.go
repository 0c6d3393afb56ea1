package discovery

// Spec contains the fields of a container's OCI runtime spec that discovery uses. The zero value means
// unknown.
type Spec struct {
	// CgroupPath is the container's cgroup below the root of the hierarchy.
	CgroupPath string
	// MountSources are the host paths of its bind mounts.
	MountSources []string
}

// SpecLookup returns the spec of a container, by its ID without the runtime's name. It must not block.
type SpecLookup func(containerID string) Spec

// UseSpecs makes discovery prefer what the runtime reports to what it derives itself. Call it before Instances.
func (k *Kubernetes) UseSpecs(lookup SpecLookup) { k.specs = lookup }

// specOf accepts a container ID with or without the runtime's name.
func (k *Kubernetes) specOf(containerID string) Spec {
	if k.specs == nil {
		return Spec{}
	}
	_, id := splitID(containerID)
	return k.specs(id)
}
