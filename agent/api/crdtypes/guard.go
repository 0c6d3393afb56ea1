package crdtypes

import "k8s.io/apimachinery/pkg/util/intstr"

// GuardLimit is a limit on exactly one metric. Agents sample every 10 seconds, so a violation is detected 10
// to 25 seconds after it starts.
//
// +kubebuilder:validation:XValidation:rule="[has(self.maxP99), has(self.maxErrors), has(self.minRate), has(self.maxReplicationDelay), has(self.maxThrottled), has(self.maxMemoryStall), has(self.maxRoundTrip), has(self.maxRetransmissions), has(self.maxResets), has(self.maxFailedConnects)].filter(x, x).size() == 1",message="specify exactly one of maxP99, maxErrors, minRate, maxReplicationDelay, maxThrottled, maxMemoryStall, maxRoundTrip, maxRetransmissions, maxResets or maxFailedConnects"
type GuardLimit struct {
	// maxP99 is the maximum p99 statement latency. It is a duration such as 50ms, or a percentage of the baseline
	// such as 300%. The baseline is measured in the minute before the fault.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.endsWith('%') ? self.matches('^[1-9][0-9]{2,4}%$') : duration(self) >= duration('1us') && duration(self) <= duration('1h')",message="must be a duration such as 50ms, or a percentage of at least 100% such as 300%"
	MaxP99 string `json:"maxP99,omitempty"`
	// maxErrors is the maximum percentage of statements that may fail, such as 1% or 0.5%.
	// +optional
	// +kubebuilder:validation:MaxLength=8
	// +kubebuilder:validation:Pattern=`^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$`
	MaxErrors string `json:"maxErrors,omitempty"`
	// minRate is the minimum number of statements answered per second. It is a number, or a percentage of the
	// baseline such as 50%. The baseline is measured in the minute before the fault.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 && self <= 1000000000 : self.matches('^[1-9][0-9]?%$')",message="must be a number from 1 to 1000000000 or a percentage up to 99% such as 50%"
	MinRate *intstr.IntOrString `json:"minRate,omitempty"`
	// maxReplicationDelay is the maximum replication lag, from 1s to 24h. It applies only to replicas.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	MaxReplicationDelay *Duration `json:"maxReplicationDelay,omitempty"`
	// maxThrottled is the maximum percentage of the instance's CPU demand that its CPU limit may throttle, such as
	// 10%.
	// +optional
	// +kubebuilder:validation:MaxLength=8
	// +kubebuilder:validation:Pattern=`^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$`
	MaxThrottled string `json:"maxThrottled,omitempty"`
	// maxMemoryStall is the maximum percentage of time in which any thread of the instance waits for memory, such
	// as 5%. Requires cgroup v2 with pressure stall information (PSI).
	// +optional
	// +kubebuilder:validation:MaxLength=8
	// +kubebuilder:validation:Pattern=`^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$`
	MaxMemoryStall string `json:"maxMemoryStall,omitempty"`
	// maxRoundTrip is the maximum TCP round-trip time to the slowest client, from 1ms to 1m. It includes up to
	// 40ms for which clients delay acknowledgements. Not available in a soak.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1m')",message="must be from 1ms to 1m"
	MaxRoundTrip *Duration `json:"maxRoundTrip,omitempty"`
	// maxRetransmissions is the maximum number of TCP retransmissions to clients per second. Not available in a soak.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxRetransmissions *int32 `json:"maxRetransmissions,omitempty"`
	// maxResets is the maximum number of the pod's connections that are reset per second. Not available in a soak.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxResets *int32 `json:"maxResets,omitempty"`
	// maxFailedConnects is the maximum number of refused or dropped connects per second. Not available in a soak.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxFailedConnects *int32 `json:"maxFailedConnects,omitempty"`
	// for is how long a violation must last before the guard triggers, from 10s to 5m. Defaults to 10s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('5m')",message="must be from 10s to 5m"
	For *Duration `json:"for,omitempty"`
}

// OnNetwork reports whether the limit is on a network metric.
func (g *GuardLimit) OnNetwork() bool {
	return g.MaxRoundTrip != nil || g.MaxRetransmissions != nil || g.MaxResets != nil || g.MaxFailedConnects != nil
}

// GuardFigure is the metric that a guard monitors.
type GuardFigure string

// Metrics that a guard can monitor.
const (
	GuardP99              GuardFigure = "p99"
	GuardErrors           GuardFigure = "errors"
	GuardRate             GuardFigure = "rate"
	GuardReplicationDelay GuardFigure = "replicationDelay"
	GuardThrottled        GuardFigure = "throttled"
	GuardMemoryStall      GuardFigure = "memoryStall"
	GuardRoundTrip        GuardFigure = "roundTrip"
	GuardRetransmissions  GuardFigure = "retransmissions"
	GuardResets           GuardFigure = "resets"
	GuardFailedConnects   GuardFigure = "failedConnects"
)

// Soak monitors an instance for a period after a change.
type Soak struct {
	// duration is how long the instance is monitored, from 30s to 24h.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('30s') && duration(self) <= duration('24h')",message="must be from 30s to 24h"
	Duration Duration `json:"duration"`
	// limits are the guards that apply during the soak. A violation rolls the change back.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=6
	Limits []GuardLimit `json:"limits"`
}

// GuardStatus is the state of one limit on one instance.
type GuardStatus struct {
	// pod is the name of the instance's pod.
	Pod string `json:"pod"`
	// node is the node that runs the pod.
	Node string `json:"node"`
	// instance is the agent's ID for the instance.
	Instance string `json:"instance"`
	// figure is the monitored metric: p99, errors, rate, replicationDelay, throttled, memoryStall, roundTrip,
	// retransmissions, resets or failedConnects.
	Figure GuardFigure `json:"figure"`
	// limit is the maximum value, or the minimum for rate. It is a duration, a percentage or a number per second.
	Limit string `json:"limit"`
	// for is how long a violation must last before the guard triggers.
	For Duration `json:"for"`
	// busy is true if the instance answered statements continuously before the fault. Answering no statements then
	// counts as a violation.
	// +optional
	Busy bool `json:"busy,omitempty"`
	// worst is the worst value measured while the fault was active.
	// +optional
	Worst string `json:"worst,omitempty"`
	// broken is true if a violation of this limit stopped the fault.
	// +optional
	Broken bool `json:"broken,omitempty"`
}
