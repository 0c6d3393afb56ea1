package kubelet

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/numa"
)

// State describes the kubelet and the other components that write pod limits and cpusets. In the zero value everything
// is unknown.
type State struct {
	// minor is the kubelet's minor version, or 0 if unknown.
	minor int
	// resizes reports whether the API server serves pods/resize.
	resizes *bool
	// Static reports whether the kubelet uses the static CPU manager policy.
	Static *bool
	// staticMemory is the same for the memory manager.
	staticMemory bool
	// Since is when Static last changed. It is zero if Static has not changed since the agent started.
	Since time.Time
	// Reserved holds the CPUs that the kubelet reserves for the system. Pods can still run on them.
	Reserved numa.CPUSet
	// PinDetail describes how the kubelet restricts pins, for `mooringctl doctor`.
	PinDetail string
	// runtimeMode is how updates reach the container runtime: one of cri.Modes, or empty if unknown.
	runtimeMode string
	// driver is the kubelet's cgroup driver, or empty if unknown.
	driver string
}

// The kubelet's cgroup drivers.
const (
	driverSystemd  = "systemd"
	driverCgroupfs = "cgroupfs"
)

// Kubernetes minor versions that changed the kubelet's behavior.
const (
	// rewritesChangesOnly is the first version whose CPU manager writes a cpuset only when it changes,
	// instead of every ten seconds (reconcileState in pkg/kubelet/cm/cpumanager).
	rewritesChangesOnly = 22
	// resizesPods is the first version that enables in-place pod resizing by default.
	resizesPods = 33
)

// tooOldToResize reports whether a kubelet is known to predate in-place resizing. It can be older than its API server.
func tooOldToResize(minor int) bool { return minor > 0 && minor < resizesPods }

// owner names the component that manages a pod setting ("" if unknown), with an optional warning for the
// user.
type owner struct{ component, warning string }

// runtimeOffWarning is the warning for a node on which container runtime updates are disabled.
const runtimeOffWarning = "the container runtime is not notified and might revert them at its next container update"

// limitsOwner returns the component that manages pod limits.
func (k State) limitsOwner() owner {
	switch {
	case k.resizes == nil && k.minor == 0:
		return owner{}
	case k.resizes == nil && k.minor >= resizesPods, k.resizes != nil && *k.resizes && !tooOldToResize(k.minor):
		return owner{component: "the kubelet"}
	case k.runtimeMode == cri.Off:
		return owner{"the agent", runtimeOffWarning}
	}
	return owner{component: "the agent"}
}

// cpusetOwner returns the component that manages the CPUs and memory nodes of pods.
func (k State) cpusetOwner() owner {
	o := owner{component: "the agent"}
	switch {
	case k.Static == nil:
		return owner{}
	case *k.Static && k.minor > 0 && k.minor < rewritesChangesOnly:
		return owner{
			"the kubelet", "its static CPU manager reverts pins within 10s: set the CPU manager policy to none, or set numa: None in the DatabasePolicies",
		}
	case *k.Static:
		o.component = "the agent, except for pods with exclusive CPUs from the static CPU manager"
		if k.minor == 0 {
			o.warning = "a kubelet before 1.22 reverts pins within 10s"
		}
	}

	if k.runtimeMode == cri.Off {
		o.warning = runtimeOffWarning
	}
	return o
}

// capability converts o to a capability, which is not OK if the owner is unknown or there is a warning.
func (o owner) capability(name, about string) state.Capability {
	c := state.Capability{Name: name, OK: o.component != "" && o.warning == "", Detail: "the managing component is unknown"}
	if o.component != "" {
		c.Detail = "managed by " + o.component
	}
	if o.warning != "" {
		c.Detail += "; " + o.warning
	}
	c.Detail += " (" + about + ")"
	return c
}
