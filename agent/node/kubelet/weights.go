package kubelet

// Weight is the CPU weight of a container or of a pod's cgroup.
type Weight int

// The weights that a kubelet can read.
const (
	ContainerWeight Weight = iota
	PodWeight
)

// reportsPodWeightFrom is the first minor version that reports the weight of a pod's cgroup.
const reportsPodWeightFrom = 36

// MayReport reports whether the kubelet may turn a CPU weight into a request in the pod's status. Every writer of
// weights asks it, and then leaves that weight at the pod's request. The scheduler counts the larger of spec and status.
// So does a restarted kubelet, which fails the pods that no longer fit.
//
// A kubelet that resizes pods reports the container's shares in the runtime, and a newer one also the pod's cgroup
// (convertContainerStatusResources and convertToAPIPodLevelResourcesStatus in pkg/kubelet). An unknown one may do both.
func (mo *Monitor) MayReport(w Weight) bool {
	if mo.api == nil {
		return false
	}

	minor := mo.MinorVersion()
	if minor >= reportsPodWeightFrom {
		return true
	}
	if w == PodWeight && minor != 0 {
		return false
	}
	return mo.LimitsWriter() != WriterAgent
}
