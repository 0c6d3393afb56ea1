package state

import "time"

// AutoscalePolicy configures how an instance's wanted size is computed.
type AutoscalePolicy struct {
	// ShrinkAfter is how long CPU usage must stay low before a decrease.
	ShrinkAfter time.Duration `json:"shrinkAfter"`
	// CacheFollows is true if the server's cache grows with the memory limit.
	CacheFollows bool `json:"cacheFollows,omitempty"`
}

// Autoscale is the size that an instance's measurements call for, regardless of the policy's bounds.
type Autoscale struct {
	CPU    Demand `json:"cpu"`
	Memory Demand `json:"memory"`
	Volume Demand `json:"volume"`
	// VolumeBytes is the size of the data directory's file system, or 0 if it is unknown.
	VolumeBytes int64 `json:"volumeBytes,omitempty"`
	// VolumeFullAt is when that file system will be full. It is zero without a forecast.
	VolumeFullAt time.Time `json:"volumeFullAt,omitzero"`
}

// Demand is the wanted size of one resource.
type Demand struct {
	// Wanted is in millicores or bytes. 0 keeps the current size.
	Wanted   int64        `json:"wanted,omitempty"`
	Reason   DemandReason `json:"reason"`
	Evidence string       `json:"evidence"`
	// Need is the smallest limit that the current usage tolerates, or 0 if it is unknown.
	Need int64 `json:"need,omitempty"`
}

// DemandReason classifies the evidence for a Demand.
type DemandReason string

// Reasons to grow.
const (
	DemandThrottled     DemandReason = "Throttled"
	DemandNearLimit     DemandReason = "NearLimit"
	DemandCacheTooSmall DemandReason = "CacheTooSmall"
	DemandFillingUp     DemandReason = "FillingUp"
	DemandOOMKilled     DemandReason = "OOMKilled"
	DemandCacheFull     DemandReason = "CacheFull"
	DemandReplicaLag    DemandReason = "ReplicaLag"
)

// Reasons to shrink. DemandCacheIneffective has no size, because only the controller knows whether the growth was
// automatic.
const (
	DemandLowUsage         DemandReason = "LowUsage"
	DemandCacheIneffective DemandReason = "CacheIneffective"
)

// Reasons to keep the size.
const (
	DemandSteady        DemandReason = "Steady"
	DemandLockWaits     DemandReason = "LockWaits"
	DemandSlowClients   DemandReason = "SlowClients"
	DemandNoisyNeighbor DemandReason = "NoisyNeighbor"
	DemandIOLimit       DemandReason = "IOLimit"
	DemandServerLimit   DemandReason = "ServerLimit"
	DemandIsolationCap  DemandReason = "IsolationCap"
	DemandExperiment    DemandReason = "Experiment"
	DemandResizing      DemandReason = "Resizing"
	DemandNotMeasured   DemandReason = "NotMeasured"
	DemandNoLimit       DemandReason = "NoLimit"
)

// Grows reports whether r is a reason to grow.
func (r DemandReason) Grows() bool {
	return r == DemandThrottled || r == DemandNearLimit || r == DemandCacheTooSmall || r == DemandFillingUp ||
		r == DemandOOMKilled || r == DemandCacheFull || r == DemandReplicaLag
}

// HidesSize reports whether the cgroup's limit may differ from the instance's size, which prevents every change.
func (r DemandReason) HidesSize() bool {
	return r == DemandIsolationCap || r == DemandExperiment || r == DemandResizing || r == DemandNotMeasured ||
		r == DemandNoLimit
}
